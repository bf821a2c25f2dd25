import {
  BROKER_REQUESTS,
  RequestCode,
  ResponseCode,
  STALE_EPOCH,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { sleep } from '@ledgermq/platform';
import { ConnectionError } from '@ledgermq/protocol/net';
import type { ClientPorts } from '../options/client-ports.ts';
import { ClientEpochs } from './client-epochs.ts';
import {
  isInDoubt,
  isRepeatable,
  NO_RETRY,
  pauseMs,
  type RetryPolicy,
  type Setback,
} from './retry-policy.ts';
import { accessDenied, refusalIn, requireAccess } from './access-denied.ts';
import type { BrokerConnections } from './broker-connections.ts';
import {
  MQBrokerException,
  type MQError,
  RemotingConnectException,
  shutDownError,
  TlsException,
  type SendAttempt,
} from '../errors.ts';
import { reasonInRemark, withReason } from './failure-reason.ts';
import { firstAnswer, type Candidates } from './first-answer.ts';
import { HedgePolicy } from './hedge-policy.ts';
import { LoopStalls } from './loop-stalls.ts';
import { replicasInOrder } from './replica-choice.ts';
import type { RouteCache } from './route-cache.ts';

export interface RequestLimits {
  /** Request timeout for each replica, ms. */
  readonly timeoutMs: number;
  /** Default: `NO_RETRY`. Its time does not run while the event loop is blocked. */
  readonly retry?: RetryPolicy;
  /** Whether an attempt may follow one that was perhaps executed. Default: as the protocol's table of requests says. */
  readonly repeatable?: boolean;
  /** Whether another replica is asked while the first is still silent. Default: if the request is repeatable. */
  readonly hedged?: boolean;
  /** Asks no other replica if the master does not respond. Default false. */
  readonly masterOnly?: boolean;
  /** Called for each copy of the request that is sent. */
  readonly onSend?: (() => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface BrokerRequestsPorts extends Pick<ClientPorts, 'clock' | 'process'> {
  /** Asks the name servers for the addresses of a broker group. Default: by a cached route that names it. */
  readonly refresh?: (brokerName: string) => Promise<unknown>;
  /** Aborted when the client is shut down. */
  readonly stopped?: AbortSignal;
}

/** A request, through all its attempts. */
interface Call {
  readonly brokerName: string;
  readonly command: RemotingCommand;
  readonly limits: RequestLimits;
  readonly repeatable: boolean;
  /** The number of attempts that a broker may have executed without saying so. */
  inDoubt: number;
}

/**
 * Sends requests to a broker group by name: to the master first, to other replicas if it is unreachable or unresponsive. The protocol's
 * table of requests says what may be repeated.
 */
export class BrokerRequests {
  readonly #connections: BrokerConnections;
  readonly #routes: RouteCache;
  readonly #ports: BrokerRequestsPorts;
  readonly #epochs: ClientEpochs;
  readonly #hedging: HedgePolicy = new HedgePolicy();
  readonly #stalls: LoopStalls;
  /** The number of pending requests that may be retried. */
  #timed = 0;

  constructor(connections: BrokerConnections, routes: RouteCache, ports: BrokerRequestsPorts) {
    this.#connections = connections;
    this.#routes = routes;
    this.#ports = ports;
    this.#epochs = new ClientEpochs(ports.process);
    this.#stalls = new LoopStalls(ports.clock, () => this.#timed > 0);
  }

  /**
   * Repeats the request as far as its limits allow, and returns the last response, whatever its code.
   *
   * @throws RemotingConnectException if no replica serves it; its outcome is `unknown` if one may have executed the request, and its
   *   cause is the first SERVICE_NOT_AVAILABLE of the last round, if any, as an MQBrokerException.
   *   AccessDeniedException if access control refuses it.
   */
  async request(
    brokerName: string,
    command: RemotingCommand,
    limits: RequestLimits,
  ): Promise<RemotingCommand> {
    const call: Call = {
      brokerName,
      command,
      limits,
      repeatable: limits.repeatable ?? isRepeatable(command.code),
      inDoubt: 0,
    };
    const { retry = NO_RETRY } = limits;
    if (retry === NO_RETRY) return requireAccess(await this.#round(call));
    this.#timed += 1;
    try {
      return await this.#repeat(call, retry);
    } finally {
      this.#timed -= 1;
      if (this.#timed === 0) this.#stalls.stop();
    }
  }

  async #repeat(call: Call, retry: RetryPolicy): Promise<RemotingCommand> {
    const { clock, stopped, refresh = (name) => this.#routes.refreshBroker(name) } = this.#ports;
    const { brokerName, limits } = call;
    const startedAt = clock.monotonic();
    this.#stalls.watch(startedAt);
    let busySince: number | null = null;
    const goesOn = (setback: Setback): boolean => {
      if ((call.inDoubt > 0 && !call.repeatable) || limits.signal?.aborted === true) return false;
      const now = clock.monotonic();
      const since = setback === 'busy' ? (busySince ??= now) : startedAt;
      return Math.max(0, now - since - this.#stalls.between(since, now)) < retry(setback);
    };
    for (let pauses = 0; ; pauses += 1) {
      const before = call.inDoubt;
      try {
        const response = await this.#round(call);
        const isRepeated =
          response.code === ResponseCode.SYSTEM_BUSY
            ? goesOn('busy')
            : isInDoubt(response) && goesOn('in-doubt');
        if (!isRepeated) return requireAccess(response);
      } catch (error) {
        if (!(error instanceof RemotingConnectException)) throw error;
        const isRefused = error.cause instanceof MQBrokerException;
        if (!goesOn(isRefused ? 'unavailable' : call.inDoubt > before ? 'in-doubt' : 'unreachable'))
          throw error;
      }
      if (stopped?.aborted !== true) void refresh(brokerName).catch(() => null);
      await sleep(clock, pauseMs(pauses));
      if (stopped?.aborted === true) throw shutDownError('unknown');
    }
  }

  /** Asks each replica at most once, and returns the first response other than SERVICE_NOT_AVAILABLE. */
  async #round(call: Call): Promise<RemotingCommand> {
    const { brokerName, command, repeatable } = call;
    const { timeoutMs, hedged = repeatable, masterOnly = false, signal } = call.limits;
    const asked = new Set<string>();
    const attempts: SendAttempt[] = [];
    const refusals: MQError[] = [];
    let open = 0;
    /** The replica that was asked last, until the round ends. Attempts at others are abandoned, but their response still counts. */
    let current: string | null = null;
    const moveOn = (address: string | null): void => {
      if (open > 0) this.#epochs.abandon(brokerName, command);
      current = address;
    };
    const candidates: Candidates<RemotingCommand> = {
      next: () => {
        if ((call.inDoubt > 0 && !repeatable) || signal?.aborted === true) return null;
        const replicas = masterOnly
          ? [this.#routes.masterOf(brokerName)]
          : replicasInOrder(this.#routes, this.#connections, brokerName);
        return replicas.find((address) => address !== null && !asked.has(address)) ?? null;
      },
      ask: async (address) => {
        asked.add(address);
        moveOn(address);
        open += 1;
        const response = await this.#attempt(call, address, () => current === address).finally(
          () => (open -= 1),
        );
        if (response.code !== ResponseCode.SERVICE_NOT_AVAILABLE) return response;
        const refusal = unexpectedAnswer(response);
        refusals.push(refusal);
        throw refusal;
      },
      onSilent: (address) => this.#noteSilence(brokerName, address, timeoutMs),
      onFailure: (attempt) => attempts.push({ brokerName, ...attempt }),
    };
    const hedging = hedged && repeatable ? this.#hedging : null;
    try {
      return await firstAnswer(candidates, { hedging, timeoutMs, clock: this.#ports.clock });
    } catch (cause) {
      if (cause instanceof TlsException) throw cause;
      const [refusal] = refusals;
      const text =
        refusal === undefined
          ? `no replica of ${brokerName} responded to request ${command.code}`
          : `${brokerName} cannot serve request ${command.code}: ${refusal.message}`;
      const outcome = call.inDoubt > 0 ? 'unknown' : 'unavailable';
      const error = new RemotingConnectException(text, { outcome, attempts, cause: refusal ?? cause });
      throw withReason(error, attempts.length === 0 ? { type: 'waited', brokerNames: [brokerName] } : null);
    } finally {
      moveOn(null);
    }
  }

  async #attempt(call: Call, address: string, isCurrent: () => boolean): Promise<RemotingCommand> {
    const { brokerName, command, limits } = call;
    const lose = (): void => {
      call.inDoubt += 1;
      if (isCurrent()) this.#epochs.abandon(brokerName, command);
    };
    // The epoch is taken before connecting, because the attempt may be abandoned meanwhile.
    const epoch = this.#epochs.of(brokerName);
    const stamped = this.#epochs.stamp(brokerName, command);
    let response: RemotingCommand;
    try {
      const connection = this.#connections.peek(address) ?? (await this.#connections.get(address));
      limits.onSend?.();
      response = await connection.request(stamped, limits.timeoutMs, limits.signal);
      // Only a master renews the claims of an idle consumer, so that saves it a check.
      if (command.code === RequestCode.LOCK_BATCH_MQ) this.#connections.noteResponse(connection, response);
    } catch (error) {
      if (!(error instanceof ConnectionError) || error.written) lose();
      throw error;
    }
    if (isInDoubt(response)) lose();
    if (response.code === ResponseCode.SUCCESS && isWrite(command))
      this.#routes.noteForwarder(brokerName, address);
    // Another request has raised the epoch and overtaken this one.
    const isOvertaken = response.extFields[STALE_EPOCH] !== undefined && epoch < this.#epochs.of(brokerName);
    return isOvertaken && isCurrent() ? this.#attempt(call, address, isCurrent) : response;
  }

  /** Only the master must respond immediately; another replica may be waiting for a master. */
  #noteSilence(brokerName: string, address: string, timeoutMs: number): void {
    if (address !== this.#routes.masterOf(brokerName)) return;
    const quietMs =
      this.#ports.clock.monotonic() -
      (this.#connections.peek(address)?.lastReceivedMs ?? Number.POSITIVE_INFINITY);
    if (quietMs >= this.#hedging.limitMs(timeoutMs)) this.#connections.noteSilence(address);
  }
}

/** Whether only a master executes the request. */
function isWrite({ code }: RemotingCommand): boolean {
  const place = BROKER_REQUESTS.get(code)?.place;
  return place === 'proposals' || place === 'leases';
}

/** The error for an unexpected response code. */
export function unexpectedAnswer(response: RemotingCommand): MQError {
  const refusal = refusalIn(response);
  if (refusal !== null) return accessDenied(refusal);
  const { code, remark } = response;
  const details = { outcome: 'rejected', responseCode: code } as const;
  const error = new MQBrokerException(remark ?? `the broker responded with code ${code}`, details);
  return withReason(error, reasonInRemark(remark));
}

/** @throws MQBrokerException unless the response is a success. */
export function requireSuccess(response: RemotingCommand): RemotingCommand {
  if (response.code !== ResponseCode.SUCCESS) throw unexpectedAnswer(response);
  return response;
}
