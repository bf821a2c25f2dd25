import type { FastifyReply, FastifyRequest } from 'fastify';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { Call, Download, Route } from '../api/route.ts';
import { Problem } from '../errors.ts';
import { detailsOf } from './problems.ts';
import { readBody, readParameters } from './validation.ts';

interface Context extends Pick<Call, 'caller' | 'display' | 'nodes'> {
  readonly readOnly: boolean;
  readonly log: (line: string) => void;
}

/** Checks a request against the schemas of its route, calls that, and sends its result. */
export async function execute(
  route: Route,
  { caller, display, nodes, readOnly, log }: Context,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<void> {
  const params = readParameters('path', route.params, request.params);
  const query = readParameters('query', route.query, request.query) as
    | { readonly dryRun?: boolean }
    | undefined;
  const body = readBody(route.body, request.body);
  const changes = route.method !== 'GET' && query?.dryRun !== true;
  if (changes && readOnly) throw new Problem('read-only', 'this console was started with --read-only');
  const gone = new AbortController();
  reply.raw.once('close', () => gone.abort());
  const gaps = caller.newGaps();
  // A change, such as a slow resend, may be silent for longer than a client may.
  const { socket } = request;
  const { timeout = 0 } = socket;
  if (changes) socket.setTimeout(0);
  try {
    const result = await route.handle({
      params,
      query,
      body,
      caller,
      display,
      gaps,
      nodes,
      signal: gone.signal,
    });
    if (route.answer === null) return await sendFile(result as Download, reply, log);
    gaps.add(...caller.cluster.gaps());
    reply.send({ ...result, command: safeCommand(result), missing: gaps.list });
  } catch (error) {
    // Nobody is left to tell, and the error is that of the abort.
    if (!gone.signal.aborted) throw error;
    reply.hijack();
  } finally {
    socket.setTimeout(timeout);
    if (changes && route.isTraffic !== true) caller.forgetFigures();
  }
}

/** A terminal may take a pasted control character as a key, which can end the quotes around it. Bidirectional controls hide what is copied. */
function safeCommand({ command = null }: { readonly command?: string | null }): string | null {
  return command !== null && /[\p{Cc}\p{Bidi_Control}]/u.test(command) ? null : command;
}

/** A failure before the first line is a problem response. A later one breaks the connection, so that a part is not taken for all. */
async function sendFile(
  { fileName, lines }: Download,
  reply: FastifyReply,
  log: Context['log'],
): Promise<void> {
  const rest = lines[Symbol.asyncIterator]();
  const first = await rest.next();
  async function* texts(): AsyncGenerator<string> {
    try {
      for (let next = first; next.done !== true; next = await rest.next())
        yield `${JSON.stringify(next.value)}\n`;
    } catch (error) {
      if (detailsOf(error, false).code === 'internal') log(`console: an export failed: ${String(error)}`);
      throw error;
    } finally {
      await rest.return?.();
    }
  }
  const name = fileName.replaceAll(/[^\w.-]/g, '_');
  reply.type('application/x-ndjson').header('content-disposition', `attachment; filename="${name}"`);
  const stream = Readable.from(texts(), { objectMode: false });
  reply.send(stream);
  await finished(stream).catch(() => undefined);
}
