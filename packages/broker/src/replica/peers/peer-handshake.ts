import type { Random } from '@ledgermq/platform';
import { freshNonce, type ClusterSecret, type Introduction } from '@ledgermq/protocol';
import { ClusterVersion } from '../../machine/cluster-version.ts';
import type { Lineage } from './lineage.ts';
import type { NodeAnnouncement } from './node-announcement.ts';
import type { NodeIntroduction, Verdict } from './peer-directory.ts';
import { ANY_NODE, encodeHello, HelloReader, refused } from './peer-hello.ts';

/** What a node needs for a handshake, on either side. */
export interface PeerIdentity {
  readonly clusterName: string;
  readonly nodeId: string;
  /** Null disables authentication: every node that reaches the port is accepted. */
  readonly secret: ClusterSecret | null;
  /** False while a cluster secret is being introduced: nodes without proof are still accepted. */
  readonly secretRequired: boolean;
  /** Announced to the nodes that this node connects to. */
  readonly announcement?: NodeAnnouncement | null;
  /** Default: every cluster with this name and secret is taken for the own one. */
  readonly lineage?: Lineage | undefined;
}

/** Result of one step. `rest` contains the bytes received after the handshake; null while it is incomplete. */
export interface HandshakeStep {
  readonly send: Buffer | null;
  readonly rest: Buffer | null;
}

const MORE_NEEDED: HandshakeStep = Object.freeze({ send: null, rest: null });

/**
 * The side that opened the connection:
 *
 * ```
 *   caller                      called
 *     | hello, nonce  ------------>|
 *     |<------------  hello, nonce |
 *     | hello, proof  ------------>|   only with
 *     |<------------  hello, proof |   a secret
 * ```
 *
 * Throws PEER_FRAME_INVALID if the other side is not the expected peer.
 */
export class CallerHandshake {
  readonly #identity: PeerIdentity;
  #peer: string;
  readonly #nonce: string | null;
  #reader: HelloReader;
  #introduction: Introduction | null = null;

  constructor(identity: PeerIdentity, peer: string, random: Random) {
    this.#identity = identity;
    this.#peer = peer;
    this.#nonce = identity.secret === null ? null : freshNonce(random);
    this.#reader = new HelloReader(identity.clusterName, identity.nodeId);
  }

  /** Valid once a step has returned a `rest`. Null if this node did not introduce itself. */
  get verdict(): Verdict | null {
    return this.#reader.verdict;
  }

  opening(self: NodeIntroduction | null = null): Buffer {
    const { announcement = null } = this.#identity;
    return this.#hello({
      supports: ClusterVersion.CURRENT,
      acks: true,
      ...(this.#nonce === null ? {} : { nonce: this.#nonce }),
      ...(announcement === null ? {} : { node: announcement }),
      ...(self === null ? {} : { self }),
    });
  }

  push(chunk: Buffer): HandshakeStep {
    const reader = this.#reader;
    const rest = reader.push(chunk);
    if (rest === null) return MORE_NEEDED;
    if (this.#peer === ANY_NODE) this.#peer = reader.peer;
    if (reader.peer !== this.#peer) throw refused(`it is the node ${JSON.stringify(reader.peer)}`);
    if (rest.length > 0) throw refused('it sent unexpected data');
    return this.#introduction === null ? this.#answered(rest) : this.#verified(this.#introduction, rest);
  }

  #answered(rest: Buffer): HandshakeStep {
    const { secret, secretRequired, clusterName: cluster, nodeId: caller } = this.#identity;
    const calleeNonce = this.#reader.nonce;
    if (secret === null || this.#nonce === null) return { send: null, rest };
    if (calleeNonce === null) {
      if (secretRequired) throw refused('it has no cluster secret');
      return { send: null, rest };
    }
    const names = { service: 'peer', cluster, caller, callee: this.#peer } as const;
    this.#introduction = { ...names, callerNonce: this.#nonce, calleeNonce };
    this.#reader = new HelloReader(cluster, caller);
    return { send: this.#hello({ proof: secret.proof('caller', this.#introduction) }), rest: null };
  }

  #verified(introduction: Introduction, rest: Buffer): HandshakeStep {
    if (this.#identity.secret?.accepts('callee', introduction, this.#reader.proof ?? '') !== true) {
      throw refused('it does not know the cluster secret');
    }
    return { send: null, rest };
  }

  #hello(more: Parameters<typeof encodeHello>[3]): Buffer {
    const { clusterName, nodeId, lineage } = this.#identity;
    return encodeHello(clusterName, nodeId, this.#peer, { ...more, ...lineage?.claim() });
  }
}

type Judge = (self: NodeIntroduction, proven: boolean) => Verdict | null;

/** The side that accepted the connection. Throws PEER_FRAME_INVALID if the caller does not belong to the cluster. */
export class CalledHandshake {
  readonly #identity: PeerIdentity;
  readonly #random: Random;
  readonly #judge: Judge;
  #reader: HelloReader;
  #introduction: Introduction | null = null;
  #node: NodeAnnouncement | null = null;
  #supports: number = ClusterVersion.LOWEST;
  #self: NodeIntroduction | null = null;
  #asksWay = false;
  #verdict: Verdict | null = null;

  /** @param judge called when a caller that introduced itself has been authenticated as far as this node requires */
  constructor(identity: PeerIdentity, random: Random, judge: Judge = () => null) {
    this.#identity = identity;
    this.#random = random;
    this.#judge = judge;
    this.#reader = new HelloReader(identity.clusterName, identity.nodeId);
  }

  /** Node id of the caller. Valid once a step has returned a `rest`. */
  get peer(): string {
    return this.#reader.peer;
  }

  /** Addresses of the caller, if it announced them. Valid like `peer`. */
  get node(): NodeAnnouncement | null {
    return this.#node;
  }

  /** The highest cluster version of the caller. Valid like `peer`. */
  get supports(): number {
    return this.#supports;
  }

  /** Null if the caller did not introduce itself. Valid like `peer`. */
  get self(): NodeIntroduction | null {
    return this.#self;
  }

  /** Whether the caller does not know which node this is. Also valid after `push` has thrown. */
  get asksWay(): boolean {
    return this.#asksWay || this.#reader.asksWay;
  }

  /** What the judge said. Valid like `peer`. */
  get verdict(): Verdict | null {
    return this.#verdict;
  }

  /** After `push` has thrown: a hello from which a caller that asks the way can tell that its cluster name or secret is wrong. */
  rejection(): Buffer {
    const { clusterName, nodeId } = this.#identity;
    const refusal = {
      reason: 'secret',
      message: 'it requires the cluster secret; set clusterSecretFile',
    } as const;
    const caller = this.#introduction?.caller ?? this.peer;
    return encodeHello(clusterName, nodeId, caller, { verdict: { refusal, facts: [] } });
  }

  push(chunk: Buffer): HandshakeStep {
    const rest = this.#reader.push(chunk);
    if (rest === null) return MORE_NEEDED;
    const { lineage } = this.#identity;
    const claim = this.#reader.lineage;
    lineage?.check(claim);
    const step =
      this.#introduction === null ? this.#introduced(rest) : this.#verified(this.#introduction, rest);
    if (step.rest !== null) lineage?.adopt(claim);
    return step;
  }

  #introduced(rest: Buffer): HandshakeStep {
    const { secret, secretRequired, clusterName: cluster, nodeId: callee } = this.#identity;
    const { peer: caller, nonce: callerNonce } = this.#reader;
    this.#node = this.#reader.node;
    this.#self = this.#reader.self;
    this.#asksWay = this.#reader.asksWay;
    this.#supports = this.#reader.supports;
    if (secret === null || callerNonce === null) {
      if (secret !== null && secretRequired) throw refused('it did not prove the cluster secret');
      return { send: encodeHello(cluster, callee, caller, { acks: true, ...this.#judged(false) }), rest };
    }
    if (rest.length > 0) throw refused('it sent data before the handshake was complete');
    const calleeNonce = freshNonce(this.#random);
    this.#introduction = { service: 'peer', cluster, caller, callee, callerNonce, calleeNonce };
    this.#reader = new HelloReader(cluster, callee);
    return { send: encodeHello(cluster, callee, caller, { acks: true, nonce: calleeNonce }), rest: null };
  }

  #verified(introduction: Introduction, rest: Buffer): HandshakeStep {
    const { secret, clusterName } = this.#identity;
    const { caller, callee } = introduction;
    const known = secret?.accepts('caller', introduction, this.#reader.proof ?? '') === true;
    if (secret === null || !known || this.#reader.peer !== caller) {
      throw refused('it does not know the cluster secret');
    }
    const proof = secret.proof('callee', introduction);
    return { send: encodeHello(clusterName, callee, caller, { proof, ...this.#judged(true) }), rest };
  }

  #judged(proven: boolean): { readonly verdict?: Verdict } {
    this.#verdict = this.#self === null ? null : this.#judge(this.#self, proven);
    return this.#verdict === null ? {} : { verdict: this.#verdict };
  }
}
