import { status as GrpcStatus, type ServerDuplexStream } from '@grpc/grpc-js';
import type { TimerHandle } from '@ledgermq/platform';
import { messageOf } from '@ledgermq/platform/program';
import { ResponseCode, type RemotingCommand, type Reservation } from '@ledgermq/protocol';
import { Call, type OpenCall } from '../call.ts';
import type { Telemetry } from '../client.ts';
import type { EndpointContext } from '../context.ts';
import { messaging } from '../fields.ts';
import { Code, OK } from '../status.ts';
import { exchangeSettings, transactionCheckOf } from './client-calls.ts';
import { decoded, encoded, statusOfThrown } from './codec.ts';

type Settings = messaging.Settings.$Properties;

/** Checks that a client has not read. Further ones are dropped, and the broker repeats them. */
const UNREAD_COMMANDS_MAX = 256;
const UNREAD_BYTES_MAX = 1024 * 1024;
const MEMORY_WAIT_MS = 10_000;
/** The settings are sent again at this interval, because proxies end a stream that is silent for a minute. */
const REPEAT_MS = 40_000;
/**
 * The Node SDK starts only with settings that arrive after its last route, which it may ask of another gateway. So its first settings
 * are sent again after this time, which doubles.
 */
const STARTUP_REPEAT_MS = 50;

/** Serves one Telemetry call. A healthy stream is never ended: most SDKs would not open it again in time. */
export class TelemetryStream implements Telemetry {
  readonly #context: EndpointContext;
  readonly #stream: ServerDuplexStream<Buffer, Buffer>;
  /** For the settings that are not answered yet. */
  readonly #memory: Reservation;
  #unreadBytes = 0;
  /** Settings replace each other, so only the latest wait for their answer. */
  #unanswered: Settings | null = null;
  #isAnswering = false;
  #repetition: TimerHandle | null = null;
  /** A node has accepted the signature of this call. A check contains a message, and the id of a client is no secret. */
  #isVerified = false;

  constructor(context: EndpointContext, stream: ServerDuplexStream<Buffer, Buffer>) {
    this.#context = context;
    this.#stream = stream;
    this.#memory = context.reservations.open();
  }

  serve(open: () => OpenCall): void {
    try {
      const { call, connection, end } = open();
      this.#stream.once('cancelled', () => {
        if (this.#repetition !== null) this.#context.clock.clearTimer(this.#repetition);
        if (this.#isVerified) call.client.streamEnded(connection);
        call.client.detach(this);
        this.#memory.release();
        end();
      });
      call.client.attach(this);
      this.#stream.on('data', (bytes: Buffer) => {
        this.#read(call, bytes).catch((error: unknown) => this.#fail(error));
      });
      this.#stream.on('end', () => this.end());
    } catch (error) {
      this.#fail(error);
    }
  }

  check(brokerName: string, request: RemotingCommand): void {
    if (this.#isVerified) void this.#check(brokerName, request);
  }

  async #check(brokerName: string, request: RemotingCommand): Promise<void> {
    const { reservations, clock } = this.#context;
    const memory = reservations.open();
    const waitMs = memory.resize(request.body.length) ? MEMORY_WAIT_MS : 0;
    // The body, and the command that contains it.
    const reserve = (bytes: number): Promise<boolean> =>
      memory.resizeWithin(bytes + Math.max(bytes, request.body.length), waitMs);
    try {
      const command = await transactionCheckOf(brokerName, request, reserve, clock).finally(() =>
        memory.release(),
      );
      this.#write(command);
    } catch (error) {
      this.#context.logger.warn('cannot pass the check of a transaction on', {
        group: brokerName,
        reason: messageOf(error),
      });
    }
  }

  end(): void {
    if (this.#isOpen) this.#stream.end();
  }

  get #isOpen(): boolean {
    return this.#stream.writable && !this.#stream.cancelled;
  }

  async #read(call: Call, bytes: Buffer): Promise<void> {
    const { client } = call;
    client.presence.heard();
    this.#unanswered = decoded(messaging.TelemetryCommand, bytes, this.#memory).settings ?? this.#unanswered;
    if (this.#isAnswering) return;
    this.#isAnswering = true;
    for (let own = this.#unanswered; own !== null && this.#isOpen; own = this.#unanswered) {
      this.#unanswered = null;
      // The signature of the stream grows too old.
      const signature = (this.#isVerified ? client.signature : null) ?? call.signature;
      const exchange = new Call(this.#context, client, signature, Infinity);
      if (await exchange.isCredible()) {
        client.admit(this);
        client.setLanguage(own.userAgent?.language ?? 0);
      }
      const settings = await exchangeSettings(exchange, own);
      const isStarting = this.#repetition === null && client.language === 'NODE_JS';
      this.#tell(call, settings, isStarting ? STARTUP_REPEAT_MS : REPEAT_MS);
      this.#context.count('Telemetry', Code.OK);
    }
    this.#isAnswering = false;
    this.#memory.resize(0);
  }

  #tell(call: Call, settings: Settings, repeatMs: number): void {
    const { clock } = this.#context;
    if (!this.#isOpen) return;
    if (!this.#isVerified) this.#verify(call);
    this.#write({ status: OK, settings });
    if (this.#repetition !== null) clock.clearTimer(this.#repetition);
    this.#repetition = clock.setTimer(repeatMs, () =>
      this.#tell(call, settings, Math.min(2 * repeatMs, REPEAT_MS)),
    );
  }

  #verify({ client, signature }: Call): void {
    for (const response of client.announce(signature))
      void response.then(({ code }) => {
        if (code !== ResponseCode.SUCCESS) return;
        this.#isVerified = true;
        client.admit(this);
      });
  }

  #write(command: messaging.TelemetryCommand.$Properties): void {
    if (
      !this.#isOpen ||
      this.#stream.writableLength >= UNREAD_COMMANDS_MAX ||
      this.#unreadBytes > UNREAD_BYTES_MAX
    )
      return;
    const bytes = encoded(messaging.TelemetryCommand, command);
    this.#unreadBytes += bytes.length;
    this.#stream.write(bytes, () => (this.#unreadBytes -= bytes.length));
  }

  /** Some SDKs report only the status in the stream, and some only that of the call. */
  #fail(error: unknown): void {
    const status = statusOfThrown(this.#context, error);
    this.#context.count('Telemetry', status.code);
    this.#write({ status });
    if (this.#isOpen)
      this.#stream.emit('error', { code: GrpcStatus.INVALID_ARGUMENT, details: status.message });
  }
}
