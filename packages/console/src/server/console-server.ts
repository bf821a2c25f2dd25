import { asError } from '@ledgermq/client/internal';
import { joinHostPort } from '@ledgermq/protocol';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { App } from './app.ts';
import type { ConsoleOptions } from './options.ts';
import { Places } from './places.ts';

export interface ConsoleServer {
  /** Such as `http://127.0.0.1:18090`. */
  readonly url: string;
  close(): Promise<void>;
}

const PLACES = { connections: 512, requests: 256 };
const LIMITS = { maxHeaderSize: 16_384, headersTimeout: 10_000, requestTimeout: 30_000 };
/** Also ends the download of a client that has stopped reading. */
const SILENCE_MS = 120_000;
/** Longer than most clients and proxies keep an idle connection. If the server closes it first, a request that is under way is lost. */
const KEEP_ALIVE_MS = 72_000;

/**
 * Opens the port. The application is loaded for the first request, so a console that nobody uses costs neither time nor memory.
 *
 * @throws the error of `listen`, such as EADDRINUSE.
 */
export async function startConsole(options: ConsoleOptions): Promise<ConsoleServer> {
  const { https, listen } = options;
  const { server, close } = createConsole(options);
  await once(server.listen(listen), 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `${https ? 'https' : 'http'}://${joinHostPort({ host: listen.host, port })}`, close };
}

/** A console for connections that another process has accepted at `listen`. */
export function consoleForSockets(options: ConsoleOptions): (socket: Socket) => void {
  const { server } = createConsole(options);
  // Node enforces the time limits of requests only after this event.
  server.emit('listening');
  return (socket) => void server.emit('connection', socket);
}

function createConsole(options: ConsoleOptions): {
  readonly server: Server;
  readonly close: () => Promise<void>;
} {
  let app: Promise<App> | null = null;
  const places = new Places(PLACES);
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    if (!places.arrived(request, response)) return;
    if (request.url === '/livez') return void response.end('ok\n');
    app ??= import('./app.ts').then(({ createApp }) => createApp(options, places));
    app.then(
      (loaded) => loaded.serve(request, response),
      (error: unknown) => {
        options.log(`console: cannot start: ${asError(error).message}`);
        response.writeHead(500).end('the console cannot start; its log says why\n');
      },
    );
  };
  const { https } = options;
  const server: Server = https ? secureServer(https).on('request', serve) : createServer(LIMITS, serve);
  server.on('connection', (socket: Socket) => places.connected(socket));
  server.timeout = options.silenceMs ?? SILENCE_MS;
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  return {
    server,
    async close() {
      server.close().closeAllConnections();
      await app?.then(
        (loaded) => loaded.close(),
        () => undefined,
      );
    },
  };
}

/** Each connection gets the certificate that is current when it opens. */
function secureServer(https: NonNullable<ConsoleOptions['https']>): Server {
  let used = https.certificates;
  const server = createSecureServer({ ...LIMITS, cert: used.cert, key: used.key });
  return server.prependListener('connection', () => {
    if (used === https.certificates) return;
    used = https.certificates;
    server.setSecureContext({ cert: used.cert, key: used.key });
  });
}
