import { AccessDeniedException } from '../../network/access-denied.ts';
import { mapConcurrently } from '../concurrently.ts';
import { decide } from '../explain/decide.ts';
import type { Explainer, LocatedMessage } from '../explain/explainer.ts';
import { copiesOf, isOfGroup, type Copy } from '../explain/facts.ts';
import type { Gap, Gaps } from '../gaps.ts';
import { NOT_READABLE } from '../messages/key-finder.ts';
import type { Messages } from '../messages/messages.ts';
import type { StoredMessage } from '../messages/stored-message.ts';
import { copyOf, type TimelineCopy, type TimelineView } from './timeline-copy.ts';
import type { TimelineGroup, TimelineMessage } from './timeline-types.ts';

export interface RowPorts {
  readonly explainer: Explainer;
  readonly messages: Messages;
  readonly gaps: Gaps;
  readonly view: TimelineView;
  /** For what is left out although every broker group responds. An explanation takes each of `gaps` for one that does not. */
  readonly leaveOut: (gap: Gap) => void;
}

/** Pairs of a message and a consumer group on one page. Each costs a request to every broker group. */
const EXPLANATIONS_MAX = 2_000;
const GROUPS_AT_ONCE = 4;
const WAITING_STATES = ['not-due', 'recalled', 'not-committed', 'rolled-back'] as const;

/** Tells what became of the messages of one page. */
export class TimelineRows {
  readonly #ports: RowPorts;
  readonly #key: string;
  readonly #groups: Map<string, Promise<string[]>> = new Map();
  #explanationsLeft = EXPLANATIONS_MAX;

  constructor(ports: RowPorts, key: string) {
    this.#ports = ports;
    this.#key = key;
  }

  /** Null for a retry or dead letter of a topic that the user may not read. */
  async rowOf(copy: TimelineCopy): Promise<TimelineMessage | null> {
    if (copy.isInTopic) return this.#stored(copy);
    const { explainer, gaps, view } = this.#ports;
    const facts = await this.#ifAllowed(explainer.facts(locatedOf(copy), null, gaps));
    if (facts === null) return null;
    const copies = copiesOf(facts.journeys);
    const inTopic = copies.findLast(({ place, resent }) => place === 'topic' && !resent);
    const sent = inTopic === undefined ? null : await this.#read(inTopic);
    if (sent !== null) return this.#stored(await copyOf(sent, this.#key, view));
    // Its retries or dead letters have outlasted it.
    if (inTopic !== undefined || copy.isOfGroup) return this.#stored(copy);
    const { state: verdict, time: dueAt, copyId } = decide(facts);
    const state = WAITING_STATES.find((one) => one === verdict) ?? 'unknown';
    const timer = state === 'not-due' && copyId !== null && dueAt !== null ? { id: copyId, dueAt } : null;
    const time = Math.min(copy.fields.time, copies[0]?.storedAt ?? Infinity);
    return { ...copy.fields, time, state, timer, groups: [] };
  }

  async #stored(copy: TimelineCopy): Promise<TimelineMessage> {
    const names = await this.#groupsOf(copy.fields.topic);
    const told = await mapConcurrently(names, GROUPS_AT_ONCE, (name) => this.#groupOf(copy, name));
    const groups = told.filter((group) => group !== null);
    const waited = groups[0]?.journey.find(({ place }) => place === 'half' || place === 'delayed');
    const time = Math.min(copy.fields.time, waited?.time ?? Infinity);
    return { ...copy.fields, time, state: 'stored', timer: null, groups };
  }

  async #groupOf(copy: TimelineCopy, name: string): Promise<TimelineGroup | null> {
    const { explainer, gaps, view, leaveOut } = this.#ports;
    if ((this.#explanationsLeft -= 1) < 0) {
      const reason = `a page tells of ${EXPLANATIONS_MAX} pairs of a message and a group; ask for fewer messages`;
      leaveOut({ source: 'further consumer groups', reason });
      return null;
    }
    const facts = await this.#ifAllowed(explainer.facts(locatedOf(copy), name, gaps));
    if (facts === null) return null;
    const explanation = decide(facts);
    const { state, time, copyId } = explanation;
    const copies = copiesOf(facts.journeys);
    const last = copies.find(({ id }) => id === copyId);
    const corrected = last?.corrected === true ? await this.#read(last) : null;
    return {
      ...explanation,
      error: last?.lastError ?? copies.findLast(({ failure }) => failure !== null)?.failure?.error ?? null,
      nextRetryAt: state === 'waiting-for-retry' ? time : null,
      deadLetterId: last?.place === 'dead-letter' && last.removed === null ? last.id : null,
      resent: copies.some(({ resent }) => resent),
      correction:
        last?.corrected === true
          ? { id: last.id, preview: corrected && (await view.preview(corrected)) }
          : null,
      replayed: copies.some((one) => isOfGroup(one) && one.replayed === true),
    };
  }

  #groupsOf(topic: string): Promise<string[]> {
    const { explainer, gaps } = this.#ports;
    return this.#groups.getOrInsertComputed(
      topic,
      async () => (await this.#ifAllowed(explainer.groupsOf({ topic }, gaps))) ?? [],
    );
  }

  async #read({ broker, address }: Copy): Promise<StoredMessage | null> {
    const { messages, gaps } = this.#ports;
    const found = await this.#ifAllowed(
      gaps.fromBrokers((name) => messages.at(name, address), [broker.brokerName]),
    );
    return found?.[0] ?? null;
  }

  /** A refusal names what was refused, so it is not passed on. */
  async #ifAllowed<Value>(answer: Promise<Value>): Promise<Value | null> {
    try {
      return await answer;
    } catch (error) {
      if (!(error instanceof AccessDeniedException) || error.permission === null) throw error;
      this.#ports.leaveOut(NOT_READABLE);
      return null;
    }
  }
}

function locatedOf({ fields: { id, topic, msgId, brokerName }, address }: TimelineCopy): LocatedMessage {
  return { id, idPlace: { brokerName, address }, topic, msgId, copy: null };
}
