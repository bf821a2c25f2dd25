import type { FastifyInstance } from 'fastify';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, extname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
};

/** For the worker that runs a user's condition. A worker has the policy of its own response, not that of its page. */
const CONDITION_POLICY = "default-src 'none'; script-src 'unsafe-eval'";

/** Adds a route for each file of the built page, so no request names a path on disk. */
export function addPage(app: FastifyInstance): void {
  // By the name of the package, because this module may be part of a bundle.
  const folder = dirname(fileURLToPath(import.meta.resolve('@ledgermq/console/page/index.html')));
  for (const name of existsSync(folder) ? readdirSync(folder, { recursive: true, encoding: 'utf8' }) : []) {
    const type = TYPES[extname(name)];
    if (type === undefined) continue;
    const file = join(folder, name);
    const plain = readFileSync(file);
    const compressed = existsSync(`${file}.gz`) ? readFileSync(`${file}.gz`) : null;
    const path = name === 'index.html' ? '/' : `/${name.replaceAll(sep, '/')}`;
    // The name of an asset changes with its content.
    const caching = path.startsWith('/assets/') ? 'public, max-age=31536000, immutable' : 'no-cache';
    app.get(path, (request, reply) => {
      reply.type(type).headers({ 'cache-control': caching, vary: 'accept-encoding' });
      if (path.startsWith('/assets/condition-worker-'))
        reply.header('content-security-policy', CONDITION_POLICY);
      if (compressed === null || !/\bgzip\b/.test(request.headers['accept-encoding'] ?? ''))
        return reply.send(plain);
      return reply.header('content-encoding', 'gzip').send(compressed);
    });
  }
}
