import { jsonPieces } from '@ledgermq/admin';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { noMemory } from '../api/request-memory.ts';
import type { Call, Download, Route } from '../api/route.ts';
import { Problem } from '../errors.ts';
import { detailsOf } from './problems.ts';
import { readBody, readParameters } from './validation.ts';

interface Context extends Pick<Call, 'caller' | 'display' | 'nodes' | 'memory' | 'signal'> {
  readonly readOnly: boolean;
  readonly log: (line: string) => void;
}

/** Checks a request against the schemas of its route, calls that, and sends its result. */
export async function execute(
  route: Route,
  { caller, display, nodes, memory, signal, readOnly, log }: Context,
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
  const reserve = (bytes: number): void => {
    if (!memory.add(bytes)) throw noMemory();
  };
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
      display: { ...display, reserve },
      gaps,
      nodes,
      memory,
      signal,
    });
    if (route.answer === null) return await sendFile(result as Download, reply, signal, log);
    gaps.add(...caller.cluster.gaps());
    await sendJson({ ...result, command: safeCommand(result), missing: gaps.list }, reply, signal);
  } catch (error) {
    // Nobody is left to tell, and the error is that of the abort.
    if (!signal.aborted) throw error;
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

/** A large response is encoded only as fast as its client reads it. */
async function sendJson(value: object, reply: FastifyReply, signal: AbortSignal): Promise<void> {
  const rest = jsonPieces(value);
  const [first, second] = [rest.next(), rest.next()];
  reply.type('application/json; charset=utf-8');
  if (second.done === true) return void reply.send(first.value);
  function* pieces(): Generator<string> {
    yield `${first.value}${second.value}`;
    yield* rest;
  }
  await sendPieces(pieces(), reply, signal);
}

async function sendPieces(
  pieces: Iterable<string> | AsyncIterable<string>,
  reply: FastifyReply,
  signal: AbortSignal,
): Promise<void> {
  async function* inTurns(): AsyncGenerator<string> {
    for await (const piece of pieces) {
      yield piece;
      // A fast reader would otherwise keep the event loop.
      await nextTurn();
    }
  }
  const stream = Readable.from(inTurns(), { objectMode: false });
  reply.send(stream);
  await finished(stream, { signal }).catch(() => stream.destroy());
}

/** A failure before the first line is a problem response. A later one breaks the connection, so that a part is not taken for all. */
async function sendFile(
  { fileName, lines }: Download,
  reply: FastifyReply,
  signal: AbortSignal,
  log: Context['log'],
): Promise<void> {
  const rest = lines[Symbol.asyncIterator]();
  const first = await rest.next();
  async function* texts(): AsyncGenerator<string> {
    try {
      for (let next = first; next.done !== true; next = await rest.next()) {
        yield* jsonPieces(next.value);
        yield '\n';
      }
    } catch (error) {
      if (detailsOf(error, false).code === 'internal') log(`console: an export failed: ${String(error)}`);
      throw error;
    } finally {
      await rest.return?.();
    }
  }
  const name = fileName.replaceAll(/[^\w.-]/g, '_');
  reply.type('application/x-ndjson').header('content-disposition', `attachment; filename="${name}"`);
  await sendPieces(texts(), reply, signal);
}
