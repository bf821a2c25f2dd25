import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { withPort } from '@ledgermq/protocol';
import { guardHttpServer, type RefusalListener } from '@ledgermq/protocol/tls';
import type { TlsAcceptor } from '@ledgermq/protocol/net';
import { prometheusContentType } from 'prom-client';

const CONNECTIONS_MAX = 100;
const REQUEST_MS_MAX = 10_000;
const HEADER_BYTES_MAX = 16_384;

/** Serves `GET /metrics`. Resolves when it listens; rejects with the system error. */
export async function serveMetrics(
  { host, port }: { readonly host: string; readonly port: number },
  page: () => Promise<string>,
  tls?: TlsAcceptor,
  onRefused: RefusalListener = () => undefined,
): Promise<Server> {
  const limits = { requestTimeout: REQUEST_MS_MAX, maxHeaderSize: HEADER_BYTES_MAX };
  const server = createServer(limits, (request, response) => {
    if (request.method === 'GET' && request.url?.split('?', 1)[0] === '/metrics') {
      page().then(
        (text) => response.writeHead(200, { 'content-type': prometheusContentType }).end(text),
        () => response.writeHead(500).end(),
      );
    } else {
      response.writeHead(404).end();
    }
  });
  server.maxConnections = CONNECTIONS_MAX;
  guardHttpServer(server, tls, onRefused);
  await withPort({ host, port }, () => once(server.listen(port, host), 'listening'));
  return server;
}
