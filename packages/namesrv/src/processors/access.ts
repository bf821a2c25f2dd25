import {
  demandsOf,
  Guard,
  responseTo,
  type AuditLog,
  type Refusals,
  type Scope,
  type UserDirectory,
} from '@ledgermq/access';
import {
  claimOf,
  ClusterProofs,
  ClusterSecret,
  createResponse,
  isOneway,
  namedResources,
  NAMESRV_REQUESTS,
  ResponseCode,
  type Needs,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { addressList, type NamesrvSettings } from '@ledgermq/settings';

type AccessConfig = NamesrvSettings & { readonly clusterSecret: string | null };

/** The connection that a request came over. */
export interface Asker {
  readonly remoteHost: string;
}

export interface AccessPorts {
  readonly random: { nextInt(bound: number): number };
  readonly directory: UserDirectory;
  /** The clusters whose brokers are registered. */
  readonly clusters: () => readonly string[];
  readonly refusals: Refusals;
  readonly audit: Pick<AuditLog, 'refusal'>;
}

/**
 * Decides who may read and change the data of a name server. Without a cluster secret everyone may do everything. With one, members of
 * the cluster may, and others may make changes only from configured addresses. With access control, users and their policies take the
 * place of `adminFrom`.
 */
export class Access {
  readonly #config: AccessConfig;
  readonly #proofs: ClusterProofs;
  readonly #registersFrom: (host: string) => boolean;
  readonly #administersFrom: (host: string) => boolean;
  readonly #scope: Scope;
  /** Null while access control is off. */
  readonly #guard: Guard | null;
  readonly #refusals: Refusals;
  readonly #audit: Pick<AuditLog, 'refusal'>;

  /** Throws for an invalid secret, and for access control without one. */
  constructor(config: AccessConfig, { random, directory, clusters, refusals, audit }: AccessPorts) {
    const secret = config.clusterSecret === null ? null : new ClusterSecret(config.clusterSecret);
    if (config.authenticationEnabled && secret === null)
      throw new Error('access control needs a cluster secret');
    this.#config = config;
    this.#proofs = new ClusterProofs({ secret, service: 'namesrv', callee: null, random });
    this.#registersFrom = addressList(config.registerFrom);
    this.#administersFrom = addressList(config.adminFrom);
    this.#scope = { clusters: () => orUnnamed(clusters()), topicsOf: () => [] };
    this.#guard = config.authenticationEnabled ? new Guard(config, directory, this.#scope) : null;
    this.#refusals = refusals;
    this.#audit = audit;
  }

  /** The name of the user who has signed the request; null without one, and while access control is off. */
  userOf(request: RemotingCommand): string | null {
    const sender = this.#guard?.authenticate(claimOf(request));
    return sender === undefined || 'reason' in sender ? null : sender.user.name;
  }

  /** Always false without a cluster secret. */
  hasProved(asker: Asker): boolean {
    return this.#config.clusterSecret !== null && this.#proofs.trusts(asker);
  }

  /** Handles LEDGERMQ_PROVE_SECRET. */
  prove(request: RemotingCommand, asker: Asker): RemotingCommand {
    return this.#proofs.answer(request, asker);
  }

  /** The error response if `asker` may not make the request; otherwise null. Requests without a descriptor have no processor. */
  refusal(request: RemotingCommand, asker: Asker): RemotingCommand | null {
    const described = NAMESRV_REQUESTS.get(request.code);
    if (described === undefined || described.needs === 'anyone' || this.#proofs.trusts(asker)) return null;
    const { code, name, needs } = described;
    const { remoteHost: host } = asker;
    const { routesNeedAuthentication, accessAuditOnly } = this.#config;
    const byAddress = this.#refusalByAddress(request, needs, host);
    const guard = this.#guard;
    const isOpen = needs === 'node' ? byAddress === null : needs === 'user' && !routesNeedAuthentication;
    if (guard === null || isOpen) return this.#recorded(byAddress, request, name, host);
    const demands = typeof needs === 'string' ? [] : demandsOf(needs, namedResources(request), this.#scope);
    const denial = guard.judge(code, needs, guard.authenticate(claimOf(request)), demands, host);
    // Without policies, every user would be an administrator.
    if (denial === null)
      return guard.authorizes(code) ? null : this.#recorded(byAddress, request, name, host);
    const response = responseTo(denial);
    const refusal =
      accessAuditOnly || needs === 'node' ? byAddress : createResponse(request, response.code, response);
    const outcome = refusal === null ? 'audited' : isOneway(request) ? 'refused-oneway' : 'refused';
    this.#refusals.add({ denial, code, request: name, host, brokerName: null, outcome });
    return refusal;
  }

  #recorded(
    byAddress: RemotingCommand | null,
    command: RemotingCommand,
    request: string,
    client: string,
  ): RemotingCommand | null {
    if (byAddress === null) return null;
    const outcome = isOneway(command) ? 'refused-oneway' : 'refused';
    this.#audit.refusal({ user: this.userOf(command), client, request, reason: 'address', outcome });
    return byAddress;
  }

  #refusalByAddress(request: RemotingCommand, needs: Needs, host: string): RemotingCommand | null {
    const registers = needs === 'node';
    const reads =
      needs === 'user' ||
      (typeof needs !== 'string' && needs.every(({ actions }) => actions.includes('Get')));
    if (reads || (registers ? this.#registersFrom : this.#administersFrom)(host)) return null;
    const option = registers ? '--register-from' : '--admin-from';
    return createResponse(request, ResponseCode.NO_PERMISSION, {
      remark: `${host} has not proved the cluster secret and is not listed in ${option}`,
    });
  }
}

/** Only a policy for all clusters matches the empty name. */
function orUnnamed(clusters: readonly string[]): readonly string[] {
  return clusters.length === 0 ? [''] : clusters;
}
