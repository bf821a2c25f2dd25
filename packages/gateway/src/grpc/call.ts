import { within } from '@ledgermq/platform';
import { createRequest, ResponseCode, type ExtFields, type RemotingCommand } from '@ledgermq/protocol';
import type { GrpcClient } from './client.ts';
import type { EndpointContext } from './context.ts';
import type { ArrivingSends } from './http2/arriving-sends.ts';
import type { CallConnection } from './presence.ts';
import { Code, errorOf, isUnavailable, statusOf } from './status.ts';

const VERIFY_MS_MAX = 1_000;

/** A call from its arrival until `end`, which must be called once. */
export interface OpenCall {
  readonly call: Call;
  readonly connection: CallConnection;
  readonly end: () => void;
}

/** One call of a client. All requests that are made for it carry its signature. */
export class Call {
  readonly context: EndpointContext;
  readonly client: GrpcClient;
  readonly signature: ExtFields;
  /** Time that the client waits from the start of the call; infinite without a deadline. */
  readonly timeoutMs: number;
  /** Those of its connection. */
  readonly sends: Pick<ArrivingSends, 'overloaded'> | undefined;

  constructor(
    context: EndpointContext,
    client: GrpcClient,
    signature: ExtFields,
    timeoutMs: number,
    sends?: ArrivingSends,
  ) {
    this.context = context;
    this.client = client;
    this.signature = signature;
    this.timeoutMs = timeoutMs;
    this.sends = sends;
  }

  /** The response of a broker group, whatever its code. Never rejects. */
  request(brokerName: string, code: number, fields: ExtFields, body?: Buffer): Promise<RemotingCommand> {
    const request = createRequest(code, { ...fields, ...this.signature }, body);
    return this.client.request(brokerName, request, this.signature);
  }

  /** @throws CallError unless the broker group reports success */
  async require(
    brokerName: string,
    code: number,
    fields: ExtFields,
    body?: Buffer,
  ): Promise<RemotingCommand> {
    const response = await this.request(brokerName, code, fields, body);
    if (response.code !== ResponseCode.SUCCESS) throw errorOf(response);
    return response;
  }

  /**
   * To be awaited before a call changes what the gateway knows of its client. Anyone can name the id and the user of a client.
   *
   * @throws CallError if a node rejects the signature
   */
  async verify(): Promise<void> {
    const { client, signature } = this;
    const accepted = client.signature;
    if (accepted === null || Object.keys(signature).every((name) => signature[name] === accepted[name]))
      return;
    const responses = await this.gather(client.announce(signature), VERIFY_MS_MAX);
    const refusal = responses.find((response) => statusOf(response).code === Code.UNAUTHORIZED);
    if (refusal === undefined) return;
    // The relay repeats the last heartbeat at a new master.
    void client.announce(accepted);
    throw errorOf(refusal);
  }

  /**
   * Like `verify`, but it also asks if no signature of the client has been accepted yet. A rejection is then no error, because the
   * SDKs report wrong keys better at their next call. True if no node can tell.
   */
  async isCredible(): Promise<boolean> {
    const { client, signature, context } = this;
    if (client.signature !== null || signature['GrpcAccessKey'] === undefined) {
      await this.verify();
      return true;
    }
    let isRejected = false;
    const verdicts = client.announce(signature).map(async (asked) => {
      const response = await asked;
      if (isUnavailable(response)) throw errorOf(response);
      isRejected = statusOf(response).code === Code.UNAUTHORIZED;
    });
    await within(
      context.clock,
      VERIFY_MS_MAX,
      Promise.any(verdicts).catch(() => undefined),
    );
    return !isRejected;
  }

  /** Makes the client a member of a consumer group, and returns whether that is new. @throws CallError */
  async join(group: string): Promise<boolean> {
    const { memberships } = this.client;
    if (!memberships.consumerGroups.has(group)) await this.verify();
    return memberships.joins(group);
  }

  /** The responses that arrive within `ms`, without those of broker groups that cannot tell. */
  async gather(responses: readonly Promise<RemotingCommand>[], ms: number): Promise<RemotingCommand[]> {
    const arrived: RemotingCommand[] = [];
    const all = Promise.all(responses.map(async (response) => arrived.push(await response)));
    await within(this.context.clock, ms, all);
    return arrived.filter((response) => !isUnavailable(response));
  }
}
