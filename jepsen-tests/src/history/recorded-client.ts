import type { HistoryRecorder, OpenOperation, RecordedProcess } from '@ledgermq/checker';
import {
  decodeOffsetHeader,
  decodePullResponseHeader,
  decodeSendResponseHeader,
  decodeSubscriptionGroup,
  parseFastjson,
  readRecords,
  ResponseCode,
  splitHostPort,
  topicConfigFromJson,
  type MessageRecord,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, ConnectionError, type Connection } from '@ledgermq/protocol/net';
import {
  commitOffsetRequest,
  getGroupRequest,
  getTopicRequest,
  maxOffsetRequest,
  pullRequest,
  putGroupRequest,
  putTopicRequest,
  queryOffsetRequest,
  queueName,
  sendRequest,
  type QueueAddress,
} from './queue-requests.ts';

export interface RecordedClientOptions {
  readonly recorder: HistoryRecorder;
  /** The node that it connects to, regardless of which node is master. */
  readonly node: string;
  readonly address: string;
  readonly queue: QueueAddress;
  readonly requestTimeoutMs: number;
}

export type Outcome = 'stored' | 'refused' | 'unknown';

export type ConfigurationKind = 'topic' | 'group';

/** How one number of a configuration is written and read. */
const CONFIGURATIONS = {
  topic: {
    put: putTopicRequest,
    get: getTopicRequest,
    read: (body: Buffer) => topicConfigFromJson(parseFastjson(body)).readQueueNums,
    missing: ResponseCode.TOPIC_NOT_EXIST,
  },
  group: {
    put: putGroupRequest,
    get: getGroupRequest,
    read: (body: Buffer) => decodeSubscriptionGroup(body).retryMaxTimes,
    missing: ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
  },
};

const CONNECT_TIMEOUT_MS = 500;
/** Remark of a response with an unknown outcome. */
const UNKNOWN_OUTCOME = '[UNKNOWN_OUTCOME]';

/**
 * A protocol client for one node of a group that sends one request at a time, and records requests and responses. A request
 * that was sent but not answered has an unknown outcome.
 */
export class RecordedClient {
  readonly #options: RecordedClientOptions;
  readonly #process: RecordedProcess;
  readonly #queue: string;
  #connection: Connection | null = null;

  constructor(options: RecordedClientOptions) {
    this.#options = options;
    this.#process = options.recorder.process();
    this.#queue = queueName(options.queue);
  }

  close(): void {
    this.#connection?.close();
    this.#connection = null;
  }

  /** Makes one attempt to send a message. Resolves with whether it was acknowledged. */
  async send(id: string): Promise<boolean> {
    const open = this.#invoke('send', [this.#queue, id, null]);
    const response = await this.#ask(open, sendRequest(this.#options.queue, id));
    if (typeof response === 'string') return false;
    switch (response.code) {
      case ResponseCode.SUCCESS:
        open.ok([this.#queue, id, decodeSendResponseHeader(response.extFields).queueOffset], this.#place);
        return true;
      case ResponseCode.SLAVE_NOT_AVAILABLE:
      case ResponseCode.FLUSH_SLAVE_TIMEOUT:
        // The message is stored, but perhaps not safe.
        open.info([String(response.code)], this.#place);
        return false;
      default:
        this.#refused(open, response);
        return false;
    }
  }

  /**
   * Resolves with the next offset, or `from` if there was no result. Returned messages are committed and never change, but
   * newer ones may exist: a master that was replaced while it was paused may respond once more. Only a response that reports
   * no message at `from` must be current, so only that is recorded as strong. PULL_RETRY_IMMEDIATELY reports nothing: a
   * replica sends it when it does not know the end of the queue.
   */
  async pull(from: number, holdMs: number = 0): Promise<number> {
    const open = this.#invoke('pull', { queue: this.#queue, from });
    const response = await this.#ask(open, pullRequest(this.#options.queue, from, holdMs));
    if (typeof response === 'string') return from;
    switch (response.code) {
      case ResponseCode.SUCCESS:
      case ResponseCode.PULL_NOT_FOUND:
      case ResponseCode.PULL_RETRY_IMMEDIATELY:
      case ResponseCode.PULL_OFFSET_MOVED: {
        const { nextBeginOffset, maxOffset } = decodePullResponseHeader(response.extFields);
        const found = response.code === ResponseCode.SUCCESS;
        const entries = found ? placedIds(response.body) : [];
        const atEnd = response.code === ResponseCode.PULL_NOT_FOUND;
        open.ok(
          {
            queue: this.#queue,
            from,
            entries,
            // "No new message" claims that the queue ends here, even if the header has a later end.
            highWatermark: atEnd ? Math.min(from, maxOffset) : maxOffset,
            strong: atEnd || response.code === ResponseCode.PULL_OFFSET_MOVED,
            ...(found ? { next: nextBeginOffset } : {}),
          },
          this.#place,
        );
        return found ? nextBeginOffset : from;
      }
      default:
        this.#refused(open, response);
        return from;
    }
  }

  /** The end of the queue; null if unknown. */
  async maxOffset(): Promise<number | null> {
    const open = this.#invoke('max-offset', { queue: this.#queue });
    const response = await this.#ask(open, maxOffsetRequest(this.#options.queue));
    if (typeof response === 'string') return null;
    if (response.code !== ResponseCode.SUCCESS) {
      this.#refused(open, response);
      return null;
    }
    const { offset } = decodeOffsetHeader(response.extFields);
    open.ok({ queue: this.#queue, offset }, this.#place);
    return offset;
  }

  async commitOffset(group: string, offset: number): Promise<void> {
    const open = this.#invoke('commit-offset', { group, queue: this.#queue, offset });
    const response = await this.#ask(open, commitOffsetRequest(this.#options.queue, group, offset));
    if (typeof response === 'string') return;
    if (response.code === ResponseCode.SUCCESS) open.ok(null, this.#place);
    else this.#refused(open, response);
  }

  async queryOffset(group: string): Promise<void> {
    const open = this.#invoke('query-offset', { group, queue: this.#queue });
    const response = await this.#ask(open, queryOffsetRequest(this.#options.queue, group));
    if (typeof response === 'string') return;
    if (response.code === ResponseCode.SUCCESS)
      open.ok({ offset: decodeOffsetHeader(response.extFields).offset }, this.#place);
    else if (response.code === ResponseCode.QUERY_NOT_FOUND) open.ok({ offset: null }, this.#place);
    else this.#refused(open, response);
  }

  /** Sets the number of queues of a topic, which need not be that of this client, or the number of retries of a group. */
  async putConfiguration(kind: ConfigurationKind, name: string, config: number): Promise<Outcome> {
    const value = { [kind]: `${this.#options.queue.brokerName}/${name}`, config };
    const open = this.#invoke(`put-${kind}`, value);
    const response = await this.#ask(open, CONFIGURATIONS[kind].put(name, config));
    if (response === 'not-sent') return 'refused';
    if (response === 'no-answer') return 'unknown';
    if (response.code === ResponseCode.SUCCESS) {
      open.ok(value, this.#place);
      return 'stored';
    }
    open.info([String(response.code), response.remark ?? ''], this.#place);
    return 'unknown';
  }

  async getConfiguration(kind: ConfigurationKind, name: string): Promise<void> {
    const { get, read, missing } = CONFIGURATIONS[kind];
    const open = this.#invoke(`get-${kind}`, { [kind]: `${this.#options.queue.brokerName}/${name}` });
    const response = await this.#ask(open, get(name));
    if (typeof response === 'string') return;
    if (response.code === ResponseCode.SUCCESS) open.ok({ config: read(response.body) }, this.#place);
    else if (response.code === missing) open.ok({ config: null }, this.#place);
    else this.#refused(open, response);
  }

  get #place(): { readonly node: string } {
    return { node: this.#options.node };
  }

  #invoke(f: string, value: unknown): OpenOperation {
    return this.#process.invoke(f, value, this.#place);
  }

  /** Completes the operation here if there is no response. */
  async #ask(
    open: OpenOperation,
    request: RemotingCommand,
  ): Promise<RemotingCommand | 'not-sent' | 'no-answer'> {
    try {
      const connection = await this.#connected();
      return await connection.request(request, this.#options.requestTimeoutMs);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      // Prevents a late response from being matched to the next request.
      this.close();
      if (error.written) open.info([error.code], this.#place);
      else open.fail([error.code], this.#place);
      return error.written ? 'no-answer' : 'not-sent';
    }
  }

  #refused(open: OpenOperation, { code, remark }: RemotingCommand): Outcome {
    const error = [String(code), remark ?? ''];
    if (code === ResponseCode.SYSTEM_ERROR && remark?.startsWith(UNKNOWN_OUTCOME) === true) {
      open.info(error, this.#place);
      return 'unknown';
    }
    open.fail(error, this.#place);
    return 'refused';
  }

  async #connected(): Promise<Connection> {
    if (this.#connection !== null) return this.#connection;
    const { address } = this.#options;
    const { host, port } = splitHostPort(address);
    const handler = {
      onFrames() {},
      onClose: (closed: Connection) => {
        if (this.#connection === closed) this.#connection = null;
      },
    };
    const connection = await connect(host, port, CONNECTION_DEFAULTS, handler, CONNECT_TIMEOUT_MS);
    this.#connection = connection;
    return connection;
  }
}

/** Offsets and ids of the records in a pull response. */
export function placedIds(body: Buffer): [number, string][] {
  return readRecords(body, { verifyBody: true }).map(placedId);
}

/** The body of each message is its id. */
export function placedId({ queueOffset, body }: MessageRecord): [number, string] {
  return [queueOffset, body.toString()];
}
