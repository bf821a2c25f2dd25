import type { Clock, Random } from '@ledgermq/platform';
import { ClusterProofs, proveClusterSecret } from '@ledgermq/protocol';
import type { ClusterSecret, ProofRequester } from '@ledgermq/protocol';
import type { BrokerConfig } from '../config/config.ts';
import { secretOf } from '../config/trust-config.ts';
import { replicaName, ReplicaAddresses } from './replica-addresses.ts';

const PROOF_TIMEOUT_MS = 500;

/**
 * Authenticates this node when it connects to name servers, or to the client ports of other replicas to forward
 * requests. Peer connections have their own handshake.
 */
export class ClusterMembership {
  readonly #config: BrokerConfig;
  readonly #random: Random;
  readonly #secret: ClusterSecret | null;
  readonly #addresses: ReplicaAddresses;

  constructor(
    config: BrokerConfig,
    random: Random,
    addresses: ReplicaAddresses = new ReplicaAddresses(config),
  ) {
    this.#config = config;
    this.#random = random;
    this.#secret = secretOf(config);
    this.#addresses = addresses;
  }

  /** Verifies the clients of this node's replica of `brokerName` that claim to be nodes, and with a clock also gateways. */
  proofsAt(brokerName: string, clock?: Pick<Clock, 'monotonic'>): ClusterProofs {
    return new ClusterProofs({
      secret: this.#secret,
      required: this.#config.clusterSecretRequired,
      service: 'broker',
      callee: replicaName(brokerName, this.#config.nodeId),
      random: this.#random,
      clock,
    });
  }

  /**
   * Must be called before the first request to the replica at `address`. Rejects if that replica has a different
   * secret.
   */
  async introduceToReplica(connection: ProofRequester, address: string): Promise<void> {
    const callee = this.#addresses.replicaAt(address) ?? address;
    if ((await this.#prove(connection, 'broker', callee)) === 'refused') {
      throw new Error(`${address} does not know the cluster secret`);
    }
  }

  /**
   * Resolves with whether the name server has proved the secret in return. A rejection is no error here: name servers that need the
   * proof also reject each registration without it.
   */
  async introduceToNameServer(connection: ProofRequester, address: string): Promise<boolean> {
    return (await this.#prove(connection, 'namesrv', address)) === 'proven';
  }

  async #prove(
    connection: ProofRequester,
    service: 'broker' | 'namesrv',
    callee: string,
  ): Promise<'proven' | 'refused' | 'unsupported'> {
    if (this.#secret === null) return 'unsupported';
    const { brokerClusterName: cluster, nodeId: caller } = this.#config;
    const subject = { service, cluster, caller, callee, checksUsers: this.#config.authenticationEnabled };
    return proveClusterSecret(connection, this.#secret, subject, this.#random, PROOF_TIMEOUT_MS);
  }
}
