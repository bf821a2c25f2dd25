import type { Signer } from '@ledgermq/protocol';
import type { TlsOptions } from '@ledgermq/protocol/net';
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { takeFrames } from './floor/floor-frames.ts';
import { Latencies } from './latencies.ts';
import type { LoadResult, LoadWindow } from './load.ts';

export interface StockLoad {
  readonly port: number;
  /** Default: that of the benchmark cluster. */
  readonly topic?: string | undefined;
  readonly inFlight: number;
  readonly bodyBytes: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  readonly window?: LoadWindow;
  readonly signer?: Signer | undefined;
  readonly tls?: Pick<TlsOptions, 'ca'> | undefined;
}

export interface StockResult extends LoadResult {
  /** Including the warm-up. */
  readonly sent: number;
}

/**
 * Sends like RocketMQ's own clients, to the baseline or to a master: one message per frame, JSON header V2, and a UNIQ_KEY
 * that is not declared unique. Keeps `inFlight` sends pending on one connection, and also encodes and parses JSON headers.
 */
export function runStockLoad(load: StockLoad): Promise<StockResult> {
  return new Promise((resolve, reject) => {
    const address = { host: '127.0.0.1', port: load.port };
    const start = (): void => new StockClient(socket, load, resolve).start();
    const socket: Socket =
      load.tls === undefined
        ? connect(address, start)
        : connectTls({ ...address, ca: load.tls.ca as ConnectionOptions['ca'] }, start);
    socket.setNoDelay(true);
    socket.once('error', reject);
  });
}

class StockClient {
  readonly #socket: Socket;
  readonly #load: StockLoad;
  readonly #resolve: (result: StockResult) => void;
  readonly #body: Buffer;
  readonly #sentAt: Map<number, number> = new Map();
  readonly #latencies: Latencies = new Latencies();
  /** The part of a UNIQ_KEY that distinguishes clients: address, process and class loader. */
  readonly #keyPrefix: string = randomBytes(10).toString('hex').toUpperCase();
  #opaque = 0;
  #acknowledged = 0;
  #failed = 0;
  #seconds = 0;
  #outgoing: Buffer[] = [];
  #measuringSince = Infinity;
  #ended = false;
  #rest: Buffer | null = null;

  constructor(socket: Socket, load: StockLoad, resolve: (result: StockResult) => void) {
    this.#socket = socket;
    this.#load = load;
    this.#resolve = resolve;
    this.#body = Buffer.alloc(load.bodyBytes, 'x');
  }

  start(): void {
    this.#socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    setTimeout(() => this.#begin(), this.#load.warmupMs);
    for (let i = 0; i < this.#load.inFlight; i++) this.#send();
    this.#flush();
  }

  #begin(): void {
    this.#measuringSince = performance.now();
    this.#load.window?.open();
    setTimeout(() => this.#end(), this.#load.durationMs);
  }

  /** Stops counting, and waits for pending sends. */
  #end(): void {
    this.#ended = true;
    this.#load.window?.close();
    this.#seconds = (performance.now() - this.#measuringSince) / 1000;
  }

  #finish(): void {
    this.#socket.destroy();
    this.#resolve({
      messagesPerSecond: this.#acknowledged / this.#seconds,
      acknowledged: this.#acknowledged,
      sent: this.#opaque,
      failed: this.#failed,
      latency: this.#latencies.summary(),
    });
  }

  #send(): void {
    const opaque = this.#opaque++;
    const extFields: Record<string, string> = {
      a: 'bench',
      b: this.#load.topic ?? 'Bench',
      c: 'TBW102',
      d: '4',
      e: String(opaque & 3),
      f: '0',
      g: String(Date.now()),
      h: '0',
      i: `UNIQ_KEY\u0001${this.#keyPrefix}${(opaque >>> 0).toString(16).toUpperCase().padStart(12, '0')}\u0002WAIT\u0001true\u0002`,
      j: '0',
      k: 'false',
      m: 'false',
    };
    const { signer } = this.#load;
    if (signer !== undefined) {
      // The fields above are in the order of their names, and follow AccessKey.
      const { a, b, c, d, e, f, g, h, i, j, k, m } = extFields;
      const values = `${signer.accessKey}${a}${b}${c}${d}${e}${f}${g}${h}${i}${j}${k}${m}`;
      extFields['AccessKey'] = signer.accessKey;
      extFields['Signature'] = signer.signatureOf(values, this.#body);
    }
    const header = JSON.stringify({
      code: 310,
      extFields,
      flag: 0,
      language: 'JAVA',
      opaque,
      serializeTypeCurrentRPC: 'JSON',
      version: 479,
    });
    const frame = Buffer.allocUnsafe(8 + header.length + this.#body.length);
    frame.writeUInt32BE(frame.length - 4, 0);
    frame.writeUInt32BE(header.length, 4);
    frame.write(header, 8, 'latin1');
    this.#body.copy(frame, 8 + header.length);
    this.#sentAt.set(opaque, performance.now());
    this.#outgoing.push(frame);
  }

  #flush(): void {
    if (this.#outgoing.length === 0) return;
    this.#socket.write(
      this.#outgoing.length === 1 ? (this.#outgoing[0] as Buffer) : Buffer.concat(this.#outgoing),
    );
    this.#outgoing = [];
  }

  #onData(chunk: Buffer): void {
    const taken = takeFrames(this.#rest === null ? chunk : Buffer.concat([this.#rest, chunk]));
    this.#rest = taken.rest;
    const now = performance.now();
    for (const frame of taken.frames) {
      const reply = JSON.parse(frame.header.toString('latin1')) as { code: number; opaque: number };
      const sentAt = this.#sentAt.get(reply.opaque);
      this.#sentAt.delete(reply.opaque);
      if (reply.code !== 0) this.#failed++;
      if (this.#ended) continue;
      if (reply.code === 0 && sentAt !== undefined && now >= this.#measuringSince) {
        this.#acknowledged++;
        this.#latencies.add(now - sentAt);
      }
      this.#send();
    }
    this.#flush();
    if (this.#sentAt.size === 0) this.#finish();
  }
}
