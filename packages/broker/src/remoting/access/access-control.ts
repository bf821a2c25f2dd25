import {
  actionsOf,
  ANONYMOUS,
  demandsOf,
  Guard,
  responseTo,
  topicDemands,
  UNCHECKED,
  type Demand,
  type Denial,
  type Refusals,
  type Scope,
  type Sender,
  type UserDirectory,
} from '@ledgermq/access';
import type { Clock } from '@ledgermq/platform';
import {
  claimOf,
  grpcClaimOf,
  namedResources,
  scannedClaimOf,
  type BrokerRequest,
  type ClusterProofs,
  type NamedResources,
  type Need,
  type PullHeader,
  type RemotingCommand,
  type SendHeader,
} from '@ledgermq/protocol';
import type { BrokerConfig } from '../../config/config.ts';
import { BrokerError } from '../../errors.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import { clientAddressOf } from '../../service/common/client-address.ts';
import { perform } from '../../service/common/operation.ts';
import type { GroupService } from '../../service/group-service.ts';
import { Admission, type AccessRules } from '../request/admission.ts';
import { ANONYMOUS_USER, FORWARDED_USER, USER_PREFIX } from '../request/forwarded-fields.ts';
import { answer, guarded } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';
import { commandOf, type RequestSource } from '../request-source.ts';
import { storedTopic, type StoredTopic } from './stored-topic.ts';
import { WaitingPulls } from './waiting-pulls.ts';

export interface AccessControlPorts {
  readonly group: Pick<GroupPort, 'brokerName' | 'offsets' | 'transactions'>;
  readonly service: Pick<GroupService, 'records' | 'clients' | 'longPolls'>;
  readonly directory: UserDirectory;
  readonly proofs: Pick<ClusterProofs, 'trusts' | 'checksUsers'>;
  readonly refusals: Refusals;
  readonly clock: Pick<Clock, 'immediate' | 'now'>;
}

const NO_DEMANDS: readonly Demand[] = [];

/**
 * Applies the `needs` of each request to the clients of one replica. The node that holds a client's connection verifies its
 * signature, which forwarding would break, and names the user to the master. Both check the permissions.
 */
export class AccessControl {
  readonly #ports: AccessControlPorts;
  readonly #rules: AccessRules;
  readonly #enforces: boolean;
  readonly #pulls = new WaitingPulls();
  #lastSend: { readonly topic: string; readonly remoteHost: string; readonly admission: Admission } | null =
    null;
  #reviewDue = false;
  /** Ends the notifications of the directory. */
  readonly stop: () => void;

  /** @throws BrokerError CONFIG_INVALID if the secret of `clusterSecretFile` has not been read */
  constructor(config: BrokerConfig, ports: AccessControlPorts) {
    if (config.clusterSecret === null)
      throw new BrokerError('CONFIG_INVALID', 'access control needs a cluster secret');
    const clusters = [config.brokerClusterName];
    const scope: Scope = { clusters: () => clusters, topicsOf: (name) => ports.group.offsets.topicsOf(name) };
    this.#ports = ports;
    this.#rules = { guard: new Guard(config, ports.directory, scope), scope };
    this.#enforces = !config.accessAuditOnly;
    this.stop = ports.directory.onChange(({ before }) => {
      if (before !== undefined && this.#enforces) this.#reviewSoon();
    });
  }

  /**
   * Whether the request may be executed. If not, it has been answered.
   *
   * @param scanned the header, if a fast path has just read it
   * @throws ProtocolError if the names in the request cannot be read
   */
  admits(
    request: BrokerRequest,
    context: RequestContext,
    source: RequestSource,
    scanned: SendHeader | PullHeader | null,
  ): boolean {
    const { needs } = request;
    if (needs === 'anyone' || (needs === 'node' && this.#ports.proofs.trusts(context.connection)))
      return true;
    const sender = this.#senderOf(context, source);
    const admission =
      scanned !== null && 'producerGroup' in scanned
        ? this.#admissionOfSend(request, context, sender, source, scanned)
        : this.#admissionOf(request, context, sender, source, scanned);
    context.admission = admission;
    return this.#passes(context, admission, admission.denial);
  }

  /** Calls `run` unless the request names a stored message whose topic its user may not access. Otherwise it is answered. */
  checkMessage({ extFields }: RemotingCommand, context: RequestContext, run: () => void): void {
    const { admission } = context;
    const need = admission === null ? undefined : this.#messageNeedOf(admission);
    if (admission === null || need === undefined) {
      run();
      return;
    }
    const { group, service } = this.#ports;
    perform<StoredTopic>(storedTopic(group, service.records, need, extFields, context), (found) => {
      if (found.type === 'refused' && this.#enforces) {
        answer(context, found);
        return;
      }
      const demands =
        found.type === 'topic' ? topicDemands(actionsOf(need), found.topic, this.#rules.scope) : NO_DEMANDS;
      if (this.#passes(context, admission, admission.judge(demands))) guarded(context, run);
    });
  }

  /** A pull was not answered at once. It is refused as soon as its user loses a permission that it needs. */
  pullWaits(context: RequestContext): void {
    if (this.#enforces) this.#pulls.add(context);
  }

  #admissionOf(
    request: BrokerRequest,
    context: RequestContext,
    sender: Sender,
    source: RequestSource,
    scanned: SendHeader | PullHeader | null,
  ): Admission {
    const { needs } = request;
    const demands =
      typeof needs === 'string' || 'reason' in sender
        ? NO_DEMANDS
        : demandsOf(
            needs,
            scanned === null ? namedResources(commandOf(source)) : namedBy(scanned),
            this.#rules.scope,
          );
    return new Admission(this.#rules, request, sender, demands, clientAddressOf(context));
  }

  /** Sends arrive in runs of one user and topic, which share the decision. The signature of each is still verified. */
  #admissionOfSend(
    request: BrokerRequest,
    context: RequestContext,
    sender: Sender,
    source: RequestSource,
    header: SendHeader,
  ): Admission {
    const { topic } = header;
    const { remoteHost } = context.connection;
    const last = this.#lastSend;
    if (last?.topic === topic && last.remoteHost === remoteHost && last.admission.isOf(request, sender))
      return last.admission;
    const admission = this.#admissionOf(request, context, sender, source, header);
    this.#lastSend = { topic, remoteHost, admission };
    return admission;
  }

  /** Undefined if no message could change the decision. In audit-only mode, a request is reported only once. */
  #messageNeedOf({ request: { code, needs }, user, denial }: Admission): Need | undefined {
    if (typeof needs === 'string' || denial !== null || user?.type === 'Super') return undefined;
    if (!this.#rules.guard.authorizes(code)) return undefined;
    return needs.find(({ on }) => on === 'message' || on === 'transaction');
  }

  #senderOf({ forwardedFor, connection }: RequestContext, source: RequestSource): Sender {
    const { guard } = this.#rules;
    if (forwardedFor === null) {
      const scanned = 'extFields' in source ? null : scannedClaimOf(source);
      if (scanned !== null) return guard.authenticate(scanned);
      const command = commandOf(source);
      return guard.authenticate(claimOf(command) ?? grpcClaimOf(command, this.#ports.clock.now()));
    }
    // Any other node passes the field on as its client has set it.
    if (!this.#ports.proofs.checksUsers(connection)) return UNCHECKED;
    const named = commandOf(source).extFields[FORWARDED_USER] ?? '';
    if (named.startsWith(USER_PREFIX)) return guard.vouchedFor(named.slice(USER_PREFIX.length));
    return named === ANONYMOUS_USER ? ANONYMOUS : UNCHECKED;
  }

  /** Every refusal is made here. */
  #passes(context: RequestContext, { request, host }: Admission, denial: Denial | null): boolean {
    if (denial === null) return true;
    const { refusals, group } = this.#ports;
    const outcome = !this.#enforces ? 'audited' : context.clientWaits ? 'refused' : 'refused-oneway';
    refusals.add({
      denial,
      code: request.code,
      request: request.name,
      host,
      brokerName: group.brokerName,
      outcome,
    });
    if (this.#enforces) answer(context, responseTo(denial));
    return !this.#enforces;
  }

  #reviewSoon(): void {
    if (this.#reviewDue) return;
    this.#reviewDue = true;
    this.#ports.clock.immediate(() => {
      this.#reviewDue = false;
      this.#review();
    });
  }

  #review(): void {
    const { clients, longPolls } = this.#ports.service;
    clients.removeDenied();
    const { denied, more } = this.#pulls.takeDenied();
    for (const { context, admission } of denied) {
      this.#passes(context, admission, admission.denial);
      context.revoke();
    }
    if (more) this.#reviewSoon();
    else longPolls.dropAbandoned();
  }
}

/** The needs of sends and pulls name only these two. */
function namedBy(header: SendHeader | PullHeader): NamedResources {
  return (field) => [field === 'consumerGroup' && field in header ? header.consumerGroup : header.topic];
}
