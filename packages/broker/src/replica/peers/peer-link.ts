import type { Message, MessageType, RaftDriver, Transport } from '@ledgermq/raft';
import { GroupHorizon } from '../group-horizon.ts';
import { decodeReport, encodeReport, type MemberReport } from './member-report.ts';
import type { PeerEvents } from './peer-transport.ts';

/**
 * Messages that carry reports: from voters to a candidate, and in both directions between a leader and its followers.
 */
const REPORTING: ReadonlySet<MessageType> = new Set<MessageType>([
  'vote-response',
  'heartbeat-request',
  'heartbeat-response',
]);

/** Creates the reports of this member, and receives those of the others. */
export interface Reporting {
  own(): MemberReport;
  /** Whether this member's disk hangs. A `MemberReport` has no room for that, so it is a field of the response to a heartbeat. */
  diskHangs(): boolean;
  heard(from: string, report: MemberReport): void;
}

/**
 * Connects one replica with its peers from the start until it stops. Incoming messages go to the log repair at first,
 * and to the Raft driver afterwards.
 */
export class PeerLink {
  readonly transport: Transport;
  readonly horizon: GroupHorizon = new GroupHorizon();
  readonly #open: Set<string> = new Set();
  readonly #hungDisks: Set<string> = new Set();
  #target: PeerEvents | null = null;
  #reporting: Reporting | null = null;

  constructor(join: (events: PeerEvents) => Transport) {
    const transport = join({
      receive: (from: string, messages: readonly Message[]) => {
        this.horizon.observe(messages);
        this.#hear(from, messages);
        this.#target?.receive(from, messages);
      },
      peerOpened: (peer) => {
        this.#open.add(peer);
        this.#target?.peerOpened(peer);
      },
      peerClosed: (peer) => {
        this.#open.delete(peer);
        this.#hungDisks.delete(peer);
        this.#target?.peerClosed(peer);
      },
    });
    this.transport = {
      send: (to, messages) => {
        transport.send(to, this.#withReport(messages));
      },
    };
  }

  isOpen(peer: string): boolean {
    return this.#open.has(peer);
  }

  /** Whether the disk of a follower hangs, according to its last response to a heartbeat. */
  hasHungDisk(peer: string): boolean {
    return this.#hungDisks.has(peer);
  }

  /** Makes `target` the receiver, and reports the open connections to it. */
  attach(target: PeerEvents, reporting: Reporting | null = null): void {
    this.#target = target;
    this.#reporting = reporting;
    for (const peer of this.#open) target.peerOpened(peer);
  }

  attachDriver(driver: RaftDriver, reporting: Reporting): void {
    const events: PeerEvents = {
      receive: (from, messages) => driver.receiveNow(from, messages),
      peerOpened: (peer) => driver.peerOpened(peer),
      peerClosed: (peer) => driver.peerClosed(peer),
    };
    this.attach(events, reporting);
  }

  #withReport(messages: readonly Message[]): readonly Message[] {
    const reporting = this.#reporting;
    if (reporting === null || !messages.some(({ type }) => REPORTING.has(type))) return messages;
    const note = encodeReport(reporting.own());
    return messages.map((message) => {
      if (message.type === 'heartbeat-response' && reporting.diskHangs())
        return { note, ...message, diskHangs: true };
      return REPORTING.has(message.type) ? { note, ...message } : message;
    });
  }

  #hear(from: string, messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type === 'heartbeat-response') {
        if (message.diskHangs === true) this.#hungDisks.add(from);
        else this.#hungDisks.delete(from);
      }
      const { note } = message;
      const report = note === undefined ? null : decodeReport(note);
      if (report !== null) this.#reporting?.heard(from, report);
    }
  }
}
