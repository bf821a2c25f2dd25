import type { Clock, Logger } from '@ledgermq/platform';
import {
  AFTER_LOST_OFFSET_QUERY,
  asksForStart,
  BROKER_REQUESTS,
  brokerRequest,
  canGoStale,
  CLIENT_ID,
  decodeCommand,
  decodePullHeader,
  decodeQueryConsumerOffsetHeader,
  decodeSendHeader,
  frameBytes,
  isOffsetAnswer,
  isOneway,
  isOnewaySend,
  isResponse,
  notSupportedRemark,
  OFFSET_QUERY_HOLD_MS,
  OffsetQueries,
  PAST_DEADLINE,
  peekCode,
  peekRequest,
  PullSysFlag,
  RELAY_NOTE_FLAG,
  ResponseCode,
  scanPullHeader,
  scanSendHeaderV2,
  SendDeadlines,
  STALE_EPOCH,
  takesAnyResponseForSuccess,
  type BrokerRequest,
  type ClusterProofs,
  type Frame,
  type PullHeader,
  type RemotingCommand,
  type SendHeader,
  withRelayNote,
} from '@ledgermq/protocol';
import type { ClientRegistry } from '../service/clients/client-registry.ts';
import type { ClientConnection } from '../service/common/caller.ts';
import type { Requesters } from '../service/clients/requesters.ts';
import { leaseRequestLimits } from '../service/leases/lease-requests.ts';
import type { GroupPort } from '../replica/group-port.ts';
import { RequestContext } from './request/request-context.ts';
import type { RequestIdentity } from './request/request-context.ts';
import { answer, answerThrown } from './request/reply.ts';
import { NOT_REPEATED, refused } from '../service/common/refusal.ts';
import { FORWARDED_FOR, FORWARDED_ONEWAY, LOST_FROM, WAITED_MS } from './request/forwarded-fields.ts';
import type { AccessControl } from './access/access-control.ts';
import type { RequestAudit } from './audit/request-audit.ts';
import { CommitPath, type CommitPathGroup } from './commit-path.ts';
import type { MasterRequest } from './master-request.ts';
import type { QueuedSend } from './overload/send-queue.ts';
import type { PullMessageProcessor } from './processors/pull-message.ts';
import type { AllProcessors } from './processors/all-processors.ts';
import { withAttemptId } from './processors/pop.ts';
import type { Processor } from './processors/processor.ts';
import type { UserQuotas } from './quotas/user-quotas.ts';
import { SendRequest } from './send-request.ts';
import type { SendRequestPorts } from './send-request.ts';
import { commandOf, copyOf, type RequestSource } from './request-source.ts';

/** The functions of a connection that the dispatcher needs in addition to sending. */
export interface DispatchConnection extends ClientConnection {
  /** Returns frames that were not processed. The connection delivers them again later. */
  postpone(frames: readonly Frame[]): void;
  /** Like `postpone`, but not before this time has passed. */
  postponeFor?(ms: number, frames: readonly Frame[]): void;
  close(error?: Error): void;
}

export interface DispatcherPorts extends SendRequestPorts {
  readonly group: Pick<GroupPort, 'faults' | 'proposalCount'> & CommitPathGroup;
  readonly processors: AllProcessors;
  /** Whether a repeated send-back is recognised. */
  readonly sendBacks: { readonly repeatable: boolean };
  readonly pull: PullMessageProcessor;
  /** Determines which connections belong to other replicas, whose forwarding fields are trusted. */
  readonly proofs: Pick<ClusterProofs, 'trusts'>;
  /** Null while access control is off. */
  readonly access: Pick<AccessControl, 'admits' | 'checkMessage' | 'pullWaits'> | null;
  readonly audit: Pick<RequestAudit, 'executing' | 'refusedForwarding'>;
  /** Null while access control is off. */
  readonly quotas: Pick<UserQuotas, 'admits' | 'send' | 'sendCopies' | 'pauses'> | null;
  readonly clients: Pick<ClientRegistry, 'memberOn' | 'consumerGroup'>;
  readonly requesters: Pick<Requesters, 'sent'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface DispatcherOptions {
  /** Timeout for the response of another replica to a forwarded request, ms. */
  readonly forwardTimeoutMs: number;
  /** Larger requests are read, so that they can be rejected without closing their connection. */
  readonly requestBytesMax: number;
  /** One-way sends that are being forwarded may take a quarter of this. */
  readonly backlogBytesMin: number;
}

/** Added to the waiting time of a forwarded pull, for its transmission. */
const PULL_ANSWER_MARGIN_MS = 5_000;

/**
 * Time for the master to answer a forwarded send. Its client decides how long to wait, and a slow master may need many seconds. A
 * master that is gone is noticed much sooner, by its connection or by an election.
 */
const SEND_ANSWER_MS = 60_000;

/** Minimum time between two log lines about requests that cannot be read. */
const UNREADABLE_LOG_MS = 10_000;

/** Upper limit for the waiting time that a forwarded request reports. */
const WAITED_MS_MAX = 600_000;

/**
 * Requests that take longer without interruption delay the client's next request. Sends have their own limits, and pulls
 * report the time of their filters.
 */
const COSTLY_MS = 2;

/** Time for which a client is paused whose one-way send waits for room or for its quota. */
const ONEWAY_PAUSE_MS = 10;

/** Limit of the requests that need no identity. They may wait, and stay in memory meanwhile. */
const OPEN_REQUEST_BYTES_MAX = 8_192;

const SUPERSEDED = { extFields: { [STALE_EPOCH]: 'true' }, remark: 'the client has abandoned this attempt' };

const SEND = brokerRequest('SEND_MESSAGE_V2');
const SEND_BATCH = brokerRequest('SEND_BATCH_MESSAGE');
const STEP = brokerRequest('LEDGERMQ_ACKNOWLEDGE_AND_SEND');
const PULL = brokerRequest('PULL_MESSAGE');

/**
 * Passes the requests of one replica's clients to their processors. A fast path reads the fields of JSON sends (310,
 * 320) and pulls (11) without decoding the whole command. Forwarded ones have binary headers, so they always take
 * the general path, which checks the forwarding fields.
 *
 * Never throws because of a client's input. Invalid requests get an error response. If a header cannot be decoded, the
 * connection is closed, as in RocketMQ.
 */
export class Dispatcher {
  readonly #ports: DispatcherPorts;
  readonly #options: DispatcherOptions;
  readonly #commitPath: CommitPath;
  readonly #deadlines: SendDeadlines<RequestContext>;
  readonly #offsetQueries = new WeakMap<ClientConnection, OffsetQueries>();
  /** Requests that could not be read since the last log line about them. */
  #unreadable = 0;
  #unreadableLoggedAt = -Infinity;

  constructor(ports: DispatcherPorts, options: DispatcherOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#commitPath = new CommitPath(ports.group);
    this.#deadlines = new SendDeadlines(ports.clock, {
      isPending: (context) => !context.answered && !context.abandoned,
      expire: (context) => context.giveUp(PAST_DEADLINE),
    });
  }

  stop(): void {
    this.#deadlines.stop();
  }

  /** Processes the requests received in one chunk, in order. Those that have to wait are delivered again. */
  onFrames(frames: readonly Frame[], connection: DispatchConnection): void {
    const { clock, quotas } = this.#ports;
    const arrivedAt = clock.monotonic();
    for (let i = 0; i < frames.length; i += 1) {
      if (connection.closed) {
        return;
      }
      if (connection.mustWait) {
        connection.postpone(frames.slice(i));
        return;
      }
      const frame = frames[i] as Frame;
      // A rejection would not reach the client, so it is slowed down instead.
      if ((this.#pausesOneway(connection) && isOnewaySend(frame)) || quotas?.pauses(connection) === true) {
        if (connection.postponeFor === undefined) connection.postpone(frames.slice(i));
        else connection.postponeFor(ONEWAY_PAUSE_MS, frames.slice(i));
        return;
      }
      this.#dispatch(frame, connection, arrivedAt);
    }
  }

  /** Whether a send with this header would be rejected for overload now, so that its body need not be kept. */
  isOverloadedFor(head: Frame, unreadBytes: number, connection?: DispatchConnection): boolean {
    // The length field describes the whole frame.
    const bytes = frameBytes(head).readInt32BE(0);
    if (this.#ports.sendQueue.hasMemoryFor(connection ?? '', bytes, unreadBytes)) return false;
    try {
      return head.serializeType === 0 || decodeCommand(head).extFields[FORWARDED_ONEWAY] === undefined;
    } catch {
      return false;
    }
  }

  #pausesOneway(connection: DispatchConnection): boolean {
    const { sendQueue, router } = this.#ports;
    return (
      sendQueue.pausesOneway(connection) || router.forwardedOnewayLoad >= this.#options.backlogBytesMin / 4
    );
  }

  #dispatch(frame: Frame, connection: DispatchConnection, arrivedAt: number): void {
    if (this.#dispatchScanned(frame, connection, arrivedAt)) {
      return;
    }
    const { clock } = this.#ports;
    const from = clock.monotonic();
    let command: RemotingCommand;
    try {
      command = decodeCommand(frame);
    } catch (error) {
      this.#refuseUnreadable(frame, connection, arrivedAt, error);
      return;
    }
    // A late response to a request of this broker.
    if (isResponse(command)) return;
    const request = BROKER_REQUESTS.get(command.code);
    const context = this.#contextOf(command, connection, arrivedAt);
    this.#enter(request, context, command, null, sizeOf(frame));
    const ms = clock.monotonic() - from;
    // The connection of another replica is shared by many clients.
    if (ms >= COSTLY_MS && request?.longPoll !== true && context.forwardedFor === null) connection.spent(ms);
  }

  /** Returns false if the frame needs the general path. */
  #dispatchScanned(frame: Frame, connection: DispatchConnection, arrivedAt: number): boolean {
    const code = peekCode(frame);
    const request = code === SEND.code ? SEND : code === SEND_BATCH.code ? SEND_BATCH : PULL;
    if (code !== request.code) return false;
    const scanned = request === PULL ? scanPullHeader(frame) : scanSendHeaderV2(frame);
    if (scanned === null || isResponse(scanned) || (scanned.flag & RELAY_NOTE_FLAG) !== 0) return false;
    const context = new RequestContext(this.#ports.group, connection, scanned, arrivedAt);
    this.#enter(request, context, frame, scanned.header, sizeOf(frame));
    return true;
  }

  #contextOf(command: RemotingCommand, connection: DispatchConnection, arrivedAt: number): RequestContext {
    const { extFields } = command;
    const client = extFields[FORWARDED_FOR];
    const oneway = extFields[FORWARDED_ONEWAY] !== undefined;
    const lostFrom = /^\d{1,15}$/.test(extFields[LOST_FROM] ?? '') ? Number(extFields[LOST_FROM]) : null;
    const forwarded = client === undefined ? null : { client, oneway, lostFrom };
    const waitedMs = forwarded === null ? 0 : Number(extFields[WAITED_MS]) || 0;
    const arrivedThereAt = arrivedAt - Math.min(Math.max(0, waitedMs), WAITED_MS_MAX);
    const clientId = extFields[CLIENT_ID] ?? null;
    return new RequestContext(this.#ports.group, connection, command, arrivedThereAt, forwarded, clientId);
  }

  /**
   * Every request enters here, once, before anything is done for it. Rules about who may send what belong here.
   *
   * @param request undefined for an unknown code
   * @param scanned the header of this request if a fast path has read it
   */
  #enter(
    request: BrokerRequest | undefined,
    context: RequestContext,
    source: RequestSource,
    scanned: SendHeader | PullHeader | null,
    bytes: number,
  ): void {
    const forwarded = context.forwardedFor !== null;
    if (forwarded && !this.#ports.proofs.trusts(context.connection)) {
      const remark = `only nodes that have proved the cluster secret may set ${FORWARDED_FOR}`;
      if (request !== undefined) this.#ports.audit.refusedForwarding(request, context);
      context.respond(ResponseCode.NO_PERMISSION, { remark });
      return;
    }
    if (request === undefined || (request.replicasOnly === true && !forwarded)) {
      const remark = notSupportedRemark(context.identity.code);
      context.respond(ResponseCode.REQUEST_CODE_NOT_SUPPORTED, { remark });
      return;
    }
    const isOpen = request.needs === 'anyone';
    if (bytes > (isOpen ? OPEN_REQUEST_BYTES_MAX : this.#options.requestBytesMax)) {
      const remark = `the request has ${bytes} bytes, more than ${isOpen ? 'its code' : 'maxMessageSize'} allows`;
      answer(context, refused('too-large', remark));
      return;
    }
    try {
      // The replica that holds the client's connection decides which responses the client gets.
      if (request.refusal !== undefined && !forwarded) this.#hideErrors(request, commandOf(source), context);
      if (this.#ports.access?.admits(request, context, source, scanned) === false) return;
      if (this.#ports.quotas?.admits(request, context) === false) return;
      switch (request.name) {
        case 'SEND_MESSAGE_V2':
        case 'SEND_BATCH_MESSAGE':
        case 'SEND_MESSAGE': {
          const header = scanned ?? decodeSendHeader(request.code, commandOf(source).extFields);
          this.#send(header as SendHeader, source, bytes, context);
          return;
        }
        case 'LEDGERMQ_STORE_COPIES':
          this.#storeCopies(request, commandOf(source), bytes, context);
          return;
        case 'PULL_MESSAGE':
        case 'LITE_PULL_MESSAGE': {
          const header = scanned ?? decodePullHeader(commandOf(source).extFields);
          this.#pull(header as PullHeader, source, bytes, context);
          return;
        }
        case 'POP_MESSAGE':
        case 'NOTIFICATION':
        case 'LEDGERMQ_RECEIVE_MESSAGES':
          this.#receive(request, this.#ports.processors[request.name], source, bytes, context);
          return;
        default:
          this.#process(request, this.#ports.processors[request.name], commandOf(source), bytes, context);
      }
    } catch (error) {
      answerThrown(context, error);
    }
  }

  #process(
    request: BrokerRequest,
    processor: Processor,
    command: RemotingCommand,
    bytes: number,
    context: RequestContext,
  ): void {
    if (this.#followsLostQuery(command, context)) {
      context.respond(ResponseCode.SYSTEM_ERROR, { remark: AFTER_LOST_OFFSET_QUERY });
      return;
    }
    const { access, audit, stale } = this.#ports;
    const execute = (): void => {
      audit.executing(request, command, context);
      const reply = processor(command, context);
      if (reply !== undefined) answer(context, reply);
    };
    const run = access === null ? execute : (): void => access.checkMessage(command, context, execute);
    if (request.place === 'any-replica') {
      run();
      return;
    }
    const isStale = (): boolean => canGoStale(request) && stale.mayPrecedeStall(context.arrivedAt);
    const runAsMaster = (): void => {
      if (stale.isSuperseded(command) && canGoStale(request))
        context.respond(ResponseCode.SERVICE_NOT_AVAILABLE, SUPERSEDED);
      else if (context.repeated && !this.#isRepeatable(request)) answer(context, NOT_REPEATED);
      else if (this.#commitPath.admits(request, command, context)) run();
    };
    const isSendBack = request.name === 'CONSUMER_SEND_MSG_BACK';
    if (isSendBack) context.identify();
    const forwarded = isSendBack ? (): RemotingCommand => withRelayNote(command, context.clientPort) : null;
    this.#submit({
      context,
      need: request.place,
      repeatable: this.#isRepeatable(request),
      mayWait: false,
      bytes,
      answerMs: this.#options.forwardTimeoutMs,
      parkMs: request.refusal === 'silent-query' ? OFFSET_QUERY_HOLD_MS : undefined,
      // Nobody repeats a one-way request, so it is still forwarded. Without its client, such a commit cannot move an offset back.
      command: forwarded ?? (() => (isStale() ? command : this.#withClient(command, context))),
      isStale: () => context.clientWaits && isStale(),
      run: request === STEP ? () => this.#queueStep({ context, bytes, execute: runAsMaster }) : runAsMaster,
    });
  }

  #queueStep(step: QueuedSend): void {
    if (!this.#ports.sendQueue.tryAdmit(step)) this.#ports.sendQueue.push(step);
  }

  /** A long poll for leases. It keeps a copy of the request, and not all data that was received with it. */
  #receive(
    request: BrokerRequest,
    processor: Processor,
    source: RequestSource,
    bytes: number,
    context: RequestContext,
  ): void {
    const command = withAttemptId(commandOf(copyOf(source)), context);
    this.#submit({
      context,
      need: 'leases',
      repeatable: true,
      mayWait: true,
      bytes,
      answerMs: leaseRequestLimits.holdMsMax + PULL_ANSWER_MARGIN_MS,
      command: () => this.#withClient(command, context),
      run: () => {
        const reply = this.#commitPath.admits(request, command, context)
          ? processor(command, context)
          : undefined;
        if (reply !== undefined) answer(context, reply);
      },
    });
    if (!context.answered) this.#ports.access?.pullWaits(context);
  }

  #isRepeatable({ name, repeat }: BrokerRequest): boolean {
    return name === 'CONSUMER_SEND_MSG_BACK' ? this.#ports.sendBacks.repeatable : repeat === 'safe';
  }

  #submit(request: MasterRequest): void {
    const { router } = this.#ports;
    request.context.onRetry(() => router.defer(request));
    router.submit(request);
  }

  /** Applies to the refusals of access control too: a consumer that misreads one would skip messages. */
  #hideErrors(request: BrokerRequest, command: RemotingCommand, context: RequestContext): void {
    if (request.refusal === 'silent-query') this.#watchOffsetQuery(command, context);
    if (takesAnyResponseForSuccess(command)) context.filterResponse((code) => code === ResponseCode.SUCCESS);
  }

  /**
   * Drops every error, wherever it arises; see `isOffsetAnswer`.
   *
   * @throws ProtocolError for an invalid header, which no consumer sends
   */
  #watchOffsetQuery({ extFields }: RemotingCommand, context: RequestContext): void {
    decodeQueryConsumerOffsetHeader(extFields);
    const { connection, arrivedAt } = context;
    const queries = this.#offsetQueries.get(connection) ?? new OffsetQueries();
    this.#offsetQueries.set(connection, queries);
    queries.asked(extFields, arrivedAt);
    context.filterResponse((code) => {
      if (!isOffsetAnswer(code)) return false;
      queries.answered(extFields, arrivedAt, this.#ports.clock.monotonic());
      return true;
    });
  }

  #followsLostQuery(
    { code, extFields }: RemotingCommand,
    { connection, arrivedAt }: RequestContext,
  ): boolean {
    return asksForStart(code) && this.#offsetQueries.get(connection)?.takeLost(extFields, arrivedAt) === true;
  }

  #send(header: SendHeader, source: RequestSource, bytes: number, context: RequestContext): void {
    const { sendQueue, router } = this.#ports;
    if (context.forwardedFor === null) this.#ports.requesters.sent(header, context.connection);
    // A one-way send has waited for room, here or at the replica that forwards it.
    if (context.clientWaits && !sendQueue.hasMemoryFor(context.forwardedFor ?? context.connection, bytes)) {
      sendQueue.refuse(context);
      return;
    }
    context.identify();
    const request = new SendRequest(this.#ports, header, source, bytes, context, SEND_ANSWER_MS);
    if (request.hasFixedTimeout && context.clientWaits && context.forwardedFor === null)
      this.#deadlines.add(context);
    if (context.quota === null) router.submit(request);
    else this.#submitWithinQuota(request, header, source);
  }

  #submitWithinQuota(request: SendRequest, header: SendHeader, { body }: RequestSource): void {
    const { quotas, router } = this.#ports;
    const { context, bytes } = request;
    const submit = (): void => router.submit(request);
    if (quotas !== null && this.#countsHere(context)) quotas.send({ header, body, bytes, context, submit });
    else submit();
  }

  #storeCopies(
    request: BrokerRequest,
    command: RemotingCommand,
    bytes: number,
    context: RequestContext,
  ): void {
    const { quotas, processors } = this.#ports;
    const { extFields, body } = command;
    const submit = (): void =>
      this.#process(request, processors.LEDGERMQ_STORE_COPIES, command, bytes, context);
    if (quotas !== null && this.#countsHere(context))
      quotas.sendCopies(extFields['topic'] ?? '', { body, bytes, context, submit });
    else submit();
  }

  /** A send counts once: at the master, or if it is one-way at the replica that can pause its connection. */
  #countsHere({ clientWaits, forwardedFor }: RequestContext): boolean {
    return clientWaits ? this.#ports.router.mayRunHere('proposals') : forwardedFor === null;
  }

  #pull(header: PullHeader, source: RequestSource, bytes: number, context: RequestContext): void {
    const { router, pull, stale } = this.#ports;
    let kept = source;
    const forwarded = (): RemotingCommand => {
      const command = this.#withSubscription(this.#withClient(commandOf(kept), context), header);
      return stale.mayPrecedeStall(context.arrivedAt) ? withoutCommit(command) : command;
    };
    const request: MasterRequest = {
      context,
      need: 'stored',
      repeatable: true,
      mayWait: (header.sysFlag & PullSysFlag.suspend) !== 0,
      bytes,
      answerMs: Math.max(0, header.suspendTimeoutMillis) + PULL_ANSWER_MARGIN_MS,
      command: forwarded,
      run: () => pull.pull(header, context, bytes),
    };
    context.onRetry(() => router.defer(request));
    if (pull.isServedBySlave(header, context)) request.run();
    else router.submit(request);
    if (context.answered) return;
    // The request may wait for a long time, and would keep all data received with it in memory.
    kept = copyOf(source);
    this.#ports.access?.pullWaits(context);
  }

  /**
   * Adds the client id to offset commits and pulls, because the master cannot derive it from the forwarding connection.
   */
  #withClient(command: RemotingCommand, { connection }: RequestContext): RemotingCommand {
    const { extFields } = command;
    const group = extFields['consumerGroup'];
    if (group === undefined || extFields[CLIENT_ID] !== undefined) return command;
    const clientId = this.#ports.clients.memberOn(group, connection.id);
    return clientId === null ? command : { ...command, extFields: { ...extFields, [CLIENT_ID]: clientId } };
  }

  /** Adds the subscription of the client's group to a pull, because a new master may not have received the client's heartbeat yet. */
  #withSubscription(
    command: RemotingCommand,
    { consumerGroup, topic, sysFlag, subVersion }: PullHeader,
  ): RemotingCommand {
    const subscription = this.#ports.clients.consumerGroup(consumerGroup)?.subscriptions.get(topic);
    if (subscription === undefined || (sysFlag & PullSysFlag.subscription) !== 0) return command;
    // The master would skip the messages that only the newer subscription wants.
    if (subscription.subVersion < subVersion) return command;
    const extFields = {
      ...command.extFields,
      sysFlag: String(sysFlag | PullSysFlag.subscription),
      subscription: subscription.subString,
      expressionType: subscription.expressionType,
    };
    return { ...command, extFields };
  }

  #logUnreadable({ remoteAddress }: DispatchConnection, now: number): void {
    this.#unreadable += 1;
    if (now - this.#unreadableLoggedAt < UNREADABLE_LOG_MS) return;
    const requests = this.#unreadable;
    this.#ports.logger.warn('invalid request headers', { requests, lastClient: remoteAddress });
    this.#unreadable = 0;
    this.#unreadableLoggedAt = now;
  }

  /** Responds if at least the opaque can be read, otherwise closes the connection. */
  #refuseUnreadable(frame: Frame, connection: DispatchConnection, arrivedAt: number, error: unknown): void {
    const peeked = peekRequest(frame);
    this.#logUnreadable(connection, arrivedAt);
    if (peeked === null || isOneway(peeked)) {
      connection.close(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    const identity: RequestIdentity = {
      ...peeked,
      serializeType: frame.serializeType,
      version: 0,
      language: 'JAVA',
    };
    answerThrown(new RequestContext(this.#ports.group, connection, identity, arrivedAt), error);
  }
}

/** A pull that only reads. Its consumer commits again with the next one. */
function withoutCommit(pull: RemotingCommand): RemotingCommand {
  const sysFlag = String(Number(pull.extFields['sysFlag']) & ~PullSysFlag.commitOffset);
  return { ...pull, extFields: { ...pull.extFields, sysFlag } };
}

function sizeOf({ header, body }: Frame): number {
  return header.length + body.length;
}
