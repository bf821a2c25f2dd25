import { createRequest, MASTER_ID, RequestCode, ResponseCode, SystemTopic } from '@ledgermq/protocol';
import { decodeAbsentQueues } from '@ledgermq/protocol/internal';
import { isError, MQError } from '../errors.ts';
import type { BrokerConnections } from '../network/broker-connections.ts';
import type { NameServers } from '../network/name-servers.ts';
import { sharedCall } from '../network/shared-call.ts';

/**
 * Why a failure may not be the fault of its message. An `outage` of the worker's own cluster never counts. A `transient` cause may also
 * last for ever, so the broker counts it after a minute. See docs/decisions/0096-excuses-end.md.
 */
export type Excuse = 'outage' | 'transient';

/** Applications wrap errors. A chain of causes may be a circle. */
const CAUSES_MAX = 4;
/** A broker that leaves a request unanswered for this long is silent. A handler's timeout may be shorter, which proves nothing. */
const SILENT_MS = 3_000;
/** RocketMQ has no response code for this. */
const FEW_REPLICAS = 'in-sync replicas not enough';
const PRODUCER_FULL = '(maxInFlight';

interface ClusterHealth {
  /** The broker groups that have no master. */
  readonly down: ReadonlySet<string>;
  readonly addresses: ReadonlySet<string>;
}

/** Whether a handler has failed because it followed an aborted signal. */
export function isInterruption(error: unknown): boolean {
  return causesOf(error).some((one) =>
    one instanceof MQError ? one.code === 'ERR_MQ_ABORTED' : one.name === 'AbortError',
  );
}

/** The error of a handler's own client that was shut down, or whose cluster was unreachable, silent or overloaded. */
export function clientFaultIn(error: unknown): MQError | undefined {
  return causesOf(error)
    .filter((one) => one instanceof MQError)
    .find(
      (one) =>
        isUnreachable(one) ||
        one.code === 'ERR_MQ_SHUT_DOWN' ||
        one.code === 'ERR_MQ_TOO_MANY' ||
        one.responseCode === ResponseCode.SYSTEM_BUSY ||
        ((one.code === 'ERR_MQ_TIMEOUT' || one.responseCode === ResponseCode.SYSTEM_ERROR) &&
          one.attempts.length > 0),
    );
}

/** Tells an outage of the worker's cluster from a client with a wrong address or too short a timeout, or one of another cluster. */
export class OutageCheck {
  readonly #nameServers: NameServers;
  readonly #connections: BrokerConnections;
  readonly #probes: Map<string, Promise<boolean>> = new Map();
  #asking: Promise<ClusterHealth> | null = null;

  constructor(nameServers: NameServers, connections: BrokerConnections) {
    this.#nameServers = nameServers;
    this.#connections = connections;
  }

  /** For a result of `clientFaultIn`. Never rejects. @param topic one that the worker may read */
  async excuseFor(fault: MQError, topic: string): Promise<Excuse> {
    if (fault.code === 'ERR_MQ_SHUT_DOWN') return 'transient';
    this.#asking ??= this.#ask().finally(() => (this.#asking = null));
    const health = await this.#asking.catch(() => null);
    if (health === null || isOutage(fault, health)) return 'outage';
    // A send that never had its turn is judged by the failure of those ahead of it.
    const failed = (fault.code === 'ERR_MQ_TOO_MANY' && clientFaultIn(fault.cause)) || fault;
    if (isOutage(failed, health)) return 'outage';
    if (failed.code !== 'ERR_MQ_TIMEOUT') return 'transient';
    const probes = failed.attempts
      .filter(({ address }) => health.addresses.has(address))
      .map(({ address }) => sharedCall(this.#probes, address, () => this.#isSilent(address, topic)));
    return probes.length > 0 && (await Promise.all(probes)).every(Boolean) ? 'outage' : 'transient';
  }

  async #isSilent(address: string, topic: string): Promise<boolean> {
    // Only a master answers this, whether or not it has the topic.
    const request = createRequest(RequestCode.GET_MAX_OFFSET, { topic, queueId: '0' });
    try {
      const connection = await this.#connections.get(address);
      const { code } = await connection.request(request, SILENT_MS);
      return code === ResponseCode.SERVICE_NOT_AVAILABLE;
    } catch {
      return true;
    }
  }

  async #ask(): Promise<ClusterHealth> {
    const { brokerAddrTable, clusterAddrTable } = await this.#nameServers.clusterInfo();
    const brokers = [...brokerAddrTable.values()];
    const down = new Set(brokers.flatMap((one) => (one.brokerAddrs.has(MASTER_ID) ? [] : one.brokerName)));
    // Broker groups have these topics from the start. A restarted name server learns only the latter of a group that is down.
    for (const topic of [SystemTopic.SELF_TEST, ...clusterAddrTable.keys()]) {
      const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic });
      const { extFields } = await this.#nameServers.lookUp(request);
      for (const brokerName of decodeAbsentQueues(extFields).keys()) down.add(brokerName);
    }
    return { down, addresses: new Set(brokers.flatMap(({ brokerAddrs }) => [...brokerAddrs.values()])) };
  }
}

export function isOutage(fault: MQError, { down, addresses }: ClusterHealth): boolean {
  if (addresses.size === 0) return true;
  // Sends that wait for any broker group may have filled the producer.
  if (fault.code === 'ERR_MQ_TOO_MANY' && fault.message.includes(PRODUCER_FULL)) return down.size > 0;
  // The error of a call that never started names the broker groups that it waited for, if any.
  if (fault.attempts.length === 0) return [...down].some((brokerName) => mentions(fault.message, brokerName));
  return fault.attempts.some(
    ({ brokerName, address }) => down.has(brokerName) || (isUnreachable(fault) && addresses.has(address)),
  );
}

function mentions(text: string, name: string): boolean {
  return ` ${text} `.replaceAll(/[,.:;] /g, ' ').includes(` ${name} `);
}

function isUnreachable({ code, responseCode, attempts, message }: MQError): boolean {
  if (code === 'ERR_MQ_TIMEOUT') return attempts.some(({ ms }) => ms >= SILENT_MS);
  if (responseCode === ResponseCode.SYSTEM_ERROR) return message.includes(FEW_REPLICAS);
  return code === 'ERR_MQ_CONNECT' || responseCode === ResponseCode.SERVICE_NOT_AVAILABLE;
}

function causesOf(error: unknown): Error[] {
  const causes: Error[] = [];
  for (let one = error; isError(one) && causes.length < CAUSES_MAX; one = one.cause) causes.push(one);
  return causes;
}
