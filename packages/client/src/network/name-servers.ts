import type { Clock } from '@ledgermq/platform';
import {
  createRequest,
  decodeAbsentQueues,
  decodeClusterInfo,
  decodeTopicList,
  MASTER_ID,
  RequestCode,
  ResponseCode,
  type ClusterInfo,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { tlsErrorIn } from '@ledgermq/protocol/tls';
import { requireAccess } from './access-denied.ts';
import { ConnectionError } from '@ledgermq/protocol/net';
import type { BrokerConnections } from './broker-connections.ts';
import {
  badOptions,
  MQBrokerException,
  MQClientException,
  RemotingConnectException,
  type SendAttempt,
} from '../errors.ts';
import { firstAnswer, type Candidates } from './first-answer.ts';
import { HedgePolicy } from './hedge-policy.ts';
import { sharedCall } from './shared-call.ts';
import { atMost } from './silence.ts';

const REQUEST_TIMEOUT_MS = 3000;
/** Time for the other servers to contradict one that knows brokers, but not the topic. */
const SECOND_OPINION_MS = 500;
const CLUSTER_INFO = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {});

interface Answer {
  readonly address: string;
  readonly response: RemotingCommand;
}

/** Sends requests to any available name server, starting with the last one that worked. If that knows nothing, the others are asked. */
export class NameServers {
  readonly #addresses: readonly string[];
  readonly #connections: BrokerConnections;
  readonly #clock: Clock;
  readonly #hedging: HedgePolicy = new HedgePolicy();
  /** Servers that gave no second opinion in time, and no response since. They are still asked, but not waited for. */
  readonly #late = new Set<string>();
  /** The pending requests of `doubtMaster`. */
  readonly #doubts = new Map<string, Promise<void>>();
  #current = 0;

  constructor(addresses: readonly string[], connections: BrokerConnections, clock: Clock) {
    this.#addresses = addresses;
    this.#connections = connections;
    this.#clock = clock;
  }

  /**
   * @throws RemotingConnectException if no name server responds, MQBrokerException for an error response,
   *   MQClientException if the server is a broker, AccessDeniedException. TOPIC_NOT_EXIST is returned as null.
   */
  async request(command: RemotingCommand): Promise<RemotingCommand | null> {
    const response = await this.lookUp(command);
    return response.code === ResponseCode.SUCCESS ? response : null;
  }

  /** Like `request`, but also returns a response with TOPIC_NOT_EXIST. */
  async lookUp(command: RemotingCommand): Promise<RemotingCommand> {
    const first = await this.#firstAnswer(command);
    const isDoubtful = this.#addresses.length > 1 && isEmpty(command, first.response);
    const response = requireAccess(isDoubtful ? await this.#secondOpinion(command, first) : first.response);
    if (response.code === ResponseCode.SUCCESS || response.code === ResponseCode.TOPIC_NOT_EXIST)
      return response;
    throw new MQBrokerException(response.remark ?? `name server responded with code ${response.code}`, {
      outcome: 'rejected',
      responseCode: response.code,
    });
  }

  /**
   * The replica at this address cannot serve. A name server that the new master does not reach keeps naming the old one, so later
   * lookups go to one that names another master, if there is any. No lookup waits for this.
   */
  doubtMaster(brokerName: string, doubted: string): void {
    for (const [at, address] of this.#addresses.entries()) {
      if (at === this.#current) continue;
      void sharedCall(this.#doubts, `${address} ${brokerName}`, async () => {
        const { code, body } = await this.#ask(address, CLUSTER_INFO);
        if (code !== ResponseCode.SUCCESS) return;
        const master = decodeClusterInfo(body).brokerAddrTable.get(brokerName)?.brokerAddrs.get(MASTER_ID);
        if (master !== undefined && master !== doubted) this.#current = at;
      }).catch(() => null);
    }
  }

  /** The brokers and their addresses. */
  async clusterInfo(): Promise<ClusterInfo> {
    const response = await this.request(CLUSTER_INFO);
    if (response === null) return { brokerAddrTable: new Map(), clusterAddrTable: new Map() };
    return decodeClusterInfo(response.body);
  }

  async #ask(address: string, command: RemotingCommand): Promise<RemotingCommand> {
    const connection = await this.#connections.get(address);
    const response = await connection.request(command, REQUEST_TIMEOUT_MS);
    this.#late.delete(address);
    return response;
  }

  /** A server that has just started, or that the brokers cannot reach, knows less than the others. Returns the best response. */
  async #secondOpinion(command: RemotingCommand, first: Answer): Promise<RemotingCommand> {
    let best = first.response;
    const pending = new Set(this.#addresses.filter((address) => address !== first.address));
    const opinions = [...pending].map((address) => ({
      isAwaited: !this.#late.has(address),
      knows: this.#ask(address, command)
        .finally(() => pending.delete(address))
        .then((response) => {
          const knows = response.code === ResponseCode.SUCCESS && !isEmpty(command, response);
          // The topic may be on a broker group that is down, and must then not be created on others.
          const remembers = best === first.response && decodeAbsentQueues(response.extFields).size > 0;
          if (knows || remembers) best = response;
          if (knows) this.#current = this.#addresses.indexOf(address);
          return knows;
        }),
    }));
    const byAny = someTrue(opinions.map(({ knows }) => knows));
    const byAwaited = someTrue(opinions.flatMap(({ isAwaited, knows }) => (isAwaited ? knows : [])));
    const isFound = await atMost(this.#clock, SECOND_OPINION_MS, Promise.race([byAny, byAwaited]));
    if (isFound === true || pending.size === 0) return best;
    for (const address of pending) this.#late.add(address);
    const brokers = await this.#ask(first.address, CLUSTER_INFO).catch(() => null);
    if (brokers === null || isEmpty(CLUSTER_INFO, brokers)) await byAny;
    return best;
  }

  async #firstAnswer(command: RemotingCommand): Promise<Answer> {
    const { length } = this.#addresses;
    const first = this.#current;
    const left = this.#addresses.map((_, i) => this.#addresses[(first + i) % length] ?? '');
    const attempts: SendAttempt[] = [];
    const candidates: Candidates<Answer> = {
      next: () => left[0] ?? null,
      ask: async (address) => {
        left.shift();
        const response = await this.#ask(address, command);
        if (isRefusedByBroker(command, response))
          throw badOptions(
            `namesrvAddr: ${address} is not a name server, probably a broker; name servers usually have the port 9876`,
          );
        // A name server that has just started may not know the users yet.
        if (response.code === ResponseCode.SERVICE_NOT_AVAILABLE)
          throw new Error(response.remark ?? 'not ready');
        // A better server may have been found meanwhile.
        if (this.#current === first) this.#current = this.#addresses.indexOf(address);
        return { address, response };
      },
      onSilent: () => undefined,
      onFailure: (attempt) => attempts.push({ brokerName: '', ...attempt }),
    };
    const waiting = { hedging: this.#hedging, timeoutMs: REQUEST_TIMEOUT_MS, clock: this.#clock };
    try {
      return await firstAnswer(candidates, waiting);
    } catch (cause) {
      if (cause instanceof MQClientException) throw cause;
      throw new RemotingConnectException(
        `no name server responded (${this.#addresses.join(', ')})${tlsHintFor(cause)}`,
        {
          outcome: 'unavailable',
          attempts,
          cause,
        },
      );
    }
  }
}

/** Whether a response has no route, no broker or no topic. */
function isEmpty(request: RemotingCommand, { code, body }: RemotingCommand): boolean {
  if (code !== ResponseCode.SUCCESS) return code === ResponseCode.TOPIC_NOT_EXIST;
  if (request.code === RequestCode.GET_BROKER_CLUSTER_INFO)
    return decodeClusterInfo(body).brokerAddrTable.size === 0;
  return (
    request.code === RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER &&
    decodeTopicList(body).topicList.length === 0
  );
}

/** Resolves as soon as one result is true, or all are known. A failure counts as false. */
function someTrue(results: readonly Promise<boolean>[]): Promise<boolean> {
  return new Promise((resolve) => {
    const all = results.map(async (result) => {
      if (await result) resolve(true);
    });
    void Promise.allSettled(all).then(() => resolve(false));
  });
}

/** A server that disagrees with the client about TLS just closes the connection. */
function tlsHintFor(failure: unknown): string {
  const tls = tlsErrorIn(failure);
  if (tls !== null) return `: ${tls.message}`;
  return failure instanceof ConnectionError && failure.code === 'CLOSED'
    ? ': it closed the connection; does it require TLS, or another client certificate?'
    : '';
}

/** Every name server knows these requests, and no broker does. */
function isRefusedByBroker({ code }: RemotingCommand, response: RemotingCommand): boolean {
  const everyServerKnows =
    code === RequestCode.GET_ROUTEINFO_BY_TOPIC || code === RequestCode.GET_BROKER_CLUSTER_INFO;
  return everyServerKnows && response.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED;
}
