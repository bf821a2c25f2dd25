import { portsWithTls } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import { until as untilTrue } from '@ledgermq/harness';
import {
  startCluster as startWithMasters,
  waitForRoutes,
  type ClusterOptions,
} from '@ledgermq/harness/cluster';
import { request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { Errors } from 'typebox/schema';
import { ProblemDetails } from '../src/api/schemas/common.ts';
import { NodeProcesses, startConsole, type ConsoleOptions, type ConsoleServer } from '../src/index.ts';
import { OPERATIONS } from '../src/server/app.ts';

export interface Response<Json> {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly json: Json;
}

/** A cluster whose broker groups clients can find. */
export async function startCluster(
  shape: { readonly nodes: number; readonly groups: number },
  options: Partial<ClusterOptions> = {},
): Promise<{ readonly cluster: LocalCluster; readonly dataDir: string }> {
  const cluster = await startWithMasters({ ...shape, flushDiskType: 'ASYNC_FLUSH', ...options });
  await waitForRoutes(cluster);
  return { cluster, dataDir: cluster.dataDir };
}

/** The source of the attempt says what is awaited. */
export function until<Value>(attempt: () => Promise<Value | false | undefined>): Promise<Value> {
  return untilTrue(attempt, String(attempt));
}

/** A console in this process, and a client that checks each response against the description of the API. */
export class TestConsole {
  readonly #server: ConsoleServer;
  readonly #headers: Readonly<Record<string, string>>;

  private constructor(server: ConsoleServer, headers: Readonly<Record<string, string>> = {}) {
    this.#server = server;
    this.#headers = headers;
  }

  static async start(cluster: LocalCluster, options: Partial<ConsoleOptions> = {}): Promise<TestConsole> {
    const local = new NodeProcesses(cluster, options.log ?? (() => undefined));
    const server = await startConsole({
      namesrvs: cluster.layout.namesrvAddresses,
      ports: portsWithTls(cluster.clientTls),
      listen: { host: '127.0.0.1', port: 0 },
      local,
      log: (line) => void (line.includes('failed') && process.stderr.write(`${line}\n`)),
      ...options,
    });
    return new TestConsole({ url: server.url, close: () => server.close().finally(() => local.close()) });
  }

  get url(): string {
    return this.#server.url;
  }

  with(headers: Readonly<Record<string, string>>): TestConsole {
    return new TestConsole(this.#server, { ...this.#headers, ...headers });
  }

  as({ accessKey, secretKey }: { readonly accessKey: string; readonly secretKey: string }): TestConsole {
    return this.with({
      authorization: `Basic ${Buffer.from(`${accessKey}:${secretKey}`).toString('base64')}`,
    });
  }

  /** @param line such as `GET /topics?limit=1`. Throws unless it succeeds. */
  async ok<Json>(line: string, body?: unknown): Promise<Json> {
    const response = await this.ask<Json>(line, body);
    if (response.status !== 200) throw new Error(`${line}: ${response.text}`);
    return response.json;
  }

  /** The code of the problem, or `ok`. */
  async outcome(line: string, body?: unknown): Promise<string> {
    const { status, json } = await this.ask(line, body);
    return status === 200 ? 'ok' : json.code;
  }

  async ask<Json = ProblemDetails>(line: string, body?: unknown): Promise<Response<Json>> {
    const [method = '', path = ''] = line.split(' ');
    const response = await this.raw<Json>(method, `/api/v1${path}`, body);
    const operation = OPERATIONS.find(
      (one) =>
        one.method === method && new RegExp(`^${one.path.replaceAll(/:\w+/g, '[^/?]+')}(\\?|$)`).test(path),
    );
    const schema = response.status === 200 ? operation?.answer : ProblemDetails;
    const [fits, errors] = schema ? Errors(schema, response.json) : [true];
    if (!fits) throw new Error(`${line} does not fit its schema: ${JSON.stringify(errors)}`);
    return response;
  }

  async raw<Json>(method: string, path: string, body?: unknown): Promise<Response<Json>> {
    const headers = {
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...this.#headers,
    };
    const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.url + path, { method, headers }, resolve)
        .on('error', reject)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
    const content = await text(incoming);
    const isJson = /[/+]json/.test(incoming.headers['content-type'] ?? '');
    const json = (isJson ? JSON.parse(content) : null) as Json;
    return { status: incoming.statusCode ?? 0, headers: incoming.headers, text: content, json };
  }

  close(): Promise<void> {
    return this.#server.close();
  }
}
