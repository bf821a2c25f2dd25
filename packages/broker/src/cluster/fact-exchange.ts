import { Buffer } from 'node:buffer';
import type { Logger } from '@ledgermq/platform';
import { parsedJson } from '@ledgermq/protocol';
import type {
  Caller,
  NodeIntroduction,
  PeerDirectory,
  PeerLinks,
  PeerRefusal,
  Verdict,
} from '../replica/peers/peer-directory.ts';
import { admissionOf } from './admission.ts';
import type { ClusterState } from './cluster-state.ts';
import { factsIn, type Fact } from './fact.ts';
import { rivalriesIn } from './founding.ts';

export interface FactExchangePorts {
  readonly state: ClusterState;
  readonly links: PeerLinks;
  /** Whether this node waits to be admitted. */
  readonly isJoining: () => boolean;
  readonly onVerdict: (verdict: Verdict) => void;
  /** Another node has sent its facts. */
  readonly onHeard: () => void;
  readonly logger: Logger;
}

/** Well below the limit of a frame's envelope, whatever the characters. */
const NOTE_CHARS_MAX = 48 * 1024;
/**
 * Facts that restrict come first, so that a node which has only the first notes opens nothing by mistake, and recognises a rival
 * history before it has learned anything of it. Other kinds have the place 0.
 */
const PLACES: Partial<Record<Fact['kind'], number>> = { state: -1, members: -1, node: 1, group: 1 };

/**
 * Keeps the facts of the nodes equal. A node sends all its facts on each new connection, and passes on every fact that was news
 * to it. Nothing is sent while nothing changes.
 */
export class FactExchange implements PeerDirectory {
  readonly #ports: FactExchangePorts;
  /** Nodes whose facts have arrived since they last connected. */
  readonly #heard: Set<string> = new Set();
  /** The last refusal by each node. */
  readonly #refusals: Map<string, PeerRefusal['reason']> = new Map();
  readonly #rivals: Set<string> = new Set();
  #wasAccepted = false;

  constructor(ports: FactExchangePorts) {
    this.#ports = ports;
  }

  get heard(): ReadonlySet<string> {
    return this.#heard;
  }

  /** Connected nodes that are ignored, because they know a group by another history. */
  get rivals(): ReadonlySet<string> {
    return this.#rivals;
  }

  /** Whether a node has accepted a connection of this one since the start, and said what it knew of it. */
  get wasAccepted(): boolean {
    return this.#wasAccepted;
  }

  /** @param facts from a verdict */
  learn(facts: Verdict['facts']): void {
    this.#ports.state.learn(factsIn(facts), null);
  }

  /** Connects to the nodes of the cluster and to no others. A removed node stops calling each node that knows it. */
  follow(): void {
    const { state, links } = this.#ports;
    const { topology, config } = state;
    const removed = topology.facts
      .ofKind('standing')
      .map(({ name }) => name)
      .filter((id) => topology.isRemoved(id));
    const informed = [...this.#refusals].filter(([, reason]) => state.removed && reason === 'removed');
    const dropped = [...removed, ...informed.map(([id]) => id)];
    links.follow(
      config.peers.filter(({ id }) => !dropped.includes(id)),
      dropped,
    );
  }

  spread(news: readonly Fact[], from: string | null): void {
    const { state, links } = this.#ports;
    for (const note of news.length === 0 ? [] : notesOf(news)) {
      for (const { id } of state.topology.nodes) if (id !== from) links.tell(id, note);
    }
  }

  self(): NodeIntroduction {
    const { identity, admitted, config } = this.#ports.state;
    const peerAddress = config.peers.find(({ id }) => id === config.nodeId)?.peerAddress ?? config.peerListen;
    return {
      identity,
      peerAddress,
      joins: config.join !== null && !admitted,
      checksUsers: config.authenticationEnabled,
    };
  }

  admit(caller: Caller): Verdict {
    const { state, isJoining } = this.#ports;
    const { topology, identity, removed } = state;
    const callee = { topology, identity, isMember: !removed && !isJoining() };
    const admission = admissionOf(callee, caller);
    const { facts, file } = topology;
    if ('refusal' in admission) {
      const { refusal } = admission;
      return { refusal, facts: refusal.reason === 'removed' ? [facts.get('standing', caller.id)] : [] };
    }
    state.state(admission.statements);
    // The caller's own fact lets it state its new address with a higher stamp, even if its clock is behind.
    const fact = facts.get('node', caller.asksWay ? file.nodeId : caller.id);
    return { refusal: null, facts: fact === undefined ? [] : [fact] };
  }

  judged(by: string, verdict: Verdict): void {
    const { logger, onVerdict } = this.#ports;
    const { refusal, facts } = verdict;
    this.learn(facts);
    if (refusal === null) {
      this.#refusals.delete(by);
      this.#wasAccepted = true;
    } else if (this.#refusals.get(by) !== refusal.reason) {
      logger.warn('another node refuses this one', { peer: by, reason: refusal.message });
      this.#refusals.set(by, refusal.reason);
    }
    this.follow();
    onVerdict(verdict);
  }

  opened(peer: string): void {
    const { state, links } = this.#ports;
    for (const note of notesOf(state.topology.facts.all())) links.tell(peer, note);
  }

  told(peer: string, note: Uint8Array): void {
    const { state, logger, onHeard } = this.#ports;
    const facts = factsIn(parsedJson(Buffer.from(note).toString()));
    for (const { brokerName: group, yields } of rivalriesIn(state.topology, facts)) {
      logger.error('another node has a different history of a group, and is ignored', { peer, group });
      this.#rivals.add(peer);
      this.#heard.delete(peer);
      if (yields) state.yieldTo(group);
    }
    if (this.ignores(peer)) return;
    this.#heard.add(peer);
    state.learn(facts, peer);
    onHeard();
  }

  ignores(peer: string): boolean {
    return this.#rivals.has(peer);
  }

  left(peer: string): void {
    this.#rivals.delete(peer);
    this.#heard.delete(peer);
  }
}

/** JSON lists; at least one. */
function notesOf(facts: readonly Fact[]): Buffer[] {
  const ordered = facts.toSorted((one, other) => (PLACES[one.kind] ?? 0) - (PLACES[other.kind] ?? 0));
  const notes: string[][] = [[]];
  let chars = 0;
  for (const json of ordered.map((fact) => JSON.stringify(fact))) {
    chars += json.length;
    if (chars > NOTE_CHARS_MAX) {
      notes.push([]);
      chars = json.length;
    }
    notes.at(-1)?.push(json);
  }
  return notes.map((note) => Buffer.from(`[${note.join(',')}]`));
}
