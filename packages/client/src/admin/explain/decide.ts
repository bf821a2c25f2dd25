import { countOf, listed } from '@ledgermq/platform';
import { ledgermq, operand } from '../command-line.ts';
import type { Explanation } from './explanation.ts';
import { copiesOf, isOfGroup, type Copy, type MessageFacts, type Verdict } from './facts.ts';
import { verdictInQueue } from './in-queue.ts';
import { passageOf } from './passage.ts';
import { failureText, looksLikeId, stepOf, when, lateText } from './words.ts';

const NOTHING = { doubts: [], remedy: null, command: null, time: null, attempt: null, client: null } as const;

/** Why a group has, or has not, got a message. The answer is about its last copy, since each replaces the one before. */
export function decide(gathered: MessageFacts): Explanation {
  const facts = { ...gathered, missing: missingIn(gathered) };
  const copies = copiesOf(facts.journeys);
  const sent = sentCopy(facts, copies);
  const last = lastCopy(copies, sent);
  const verdict = last === undefined ? withoutCopy(facts) : checked(facts, last, verdictOn(facts, last));
  const others = copies.filter((copy) => copy.place === 'topic' && !copy.resent && copy !== sent);
  const isAmbiguous = others.length > 0 && sent?.id !== facts.id.toUpperCase() && sent?.resent !== true;
  const ambiguity = isAmbiguous
    ? [`This is about the newest message with this id. Others: ${listed(others.map(({ id }) => id))}.`]
    : [];
  return {
    group: facts.group,
    ...{ ...NOTHING, expression: null, blockedBy: null, ...verdict },
    ...(last?.corrected === true && { answer: `${verdict.answer} This is about its corrected body.` }),
    doubts: [...(verdict.doubts ?? []), ...ambiguity],
    copyId: last?.id ?? null,
    journey: copies.map(stepOf),
  };
}

function missingIn({ journeys, missing }: MessageFacts): MessageFacts['missing'] {
  const asked = new Set([
    ...journeys.map(({ brokerName }) => brokerName),
    ...missing.map(({ source }) => source),
  ]);
  const others = [...new Set(journeys.flatMap(({ brokerNames }) => brokerNames))].filter(
    (name) => !asked.has(name),
  );
  return [...missing, ...others.map((source) => ({ source, reason: 'no replica is registered' }))];
}

/** The copy that all groups share: the one in the topic or, until there is one, the one that waits. */
function sentCopy({ id }: MessageFacts, copies: readonly Copy[]): Copy | undefined {
  const inTopic = copies.filter(({ place }) => place === 'topic');
  const named = inTopic.findIndex((copy) => copy.id === id.toUpperCase());
  if (named >= 0) return inTopic.slice(named).findLast(({ resent }) => resent) ?? inTopic[named];
  return inTopic.at(-1) ?? copies.findLast((copy) => !isOfGroup(copy));
}

function lastCopy(copies: readonly Copy[], sent: Copy | undefined): Copy | undefined {
  if (sent === undefined) return copies.at(-1);
  const isOfOther = ({ originId }: Copy): boolean =>
    copies.some((other) => other !== sent && other.place === 'topic' && other.id === originId);
  const failed = copies.slice(copies.indexOf(sent)).findLast((copy) => isOfGroup(copy) && !isOfOther(copy));
  return failed === undefined || comesAgain(sent, failed.storedAt) ? sent : failed;
}

/** Whether a reset after this time has made the group go through the copy again. */
function comesAgain({ reading, queueOffset }: Copy, time: number): boolean {
  if (reading === null) return false;
  const passage = passageOf(reading, queueOffset);
  if (passage.type === 'pending')
    return reading.jumps.some(({ kind, at, to }) => kind !== 'commits' && at > time && to <= queueOffset);
  return passage.type === 'consumed' && passage.since > time;
}

function withoutCopy({ id, topic, idPlace, journeys, missing }: MessageFacts): Verdict {
  const own = journeys.find(({ brokerName }) => brokerName === idPlace?.brokerName);
  if (idPlace !== null && own !== undefined && idPlace.address < own.logStart) {
    const doubts = ['Brokers do not record who had handled it by then.'];
    return {
      state: 'expired',
      answer: `${own.brokerName} has deleted the part of its log that this id points to.`,
      doubts,
    };
  }
  if (missing.length > 0)
    return {
      state: 'unknown',
      answer: `No broker that could be asked has the message, and ${missingText(missing)}`,
    };
  if (journeys.some(({ complete }) => !complete))
    return {
      state: 'unknown',
      answer: 'The message was not found, but a broker is still building its key index.',
    };
  if (!looksLikeId(id))
    return {
      state: 'unknown',
      answer: `${id} is not the id of a message in ${topic}. Clients make ids of 32 or more hexadecimal digits.`,
      remedy: 'If it is a key, find the ids of the messages that have it.',
      command: ledgermq('messages', 'list', operand(topic), '--key', id),
    };
  const answer = `No broker has a message with this id in ${topic}. It was never stored there, or it has expired and is gone.`;
  const remedy =
    'If it was a duplicate, ask for the offsetMsgId of its send, which is that of the first message.';
  return { state: 'unknown', answer, remedy };
}

/** These answers rest on the absence of a later copy. */
function checked({ group, missing }: MessageFacts, copy: Copy, verdict: Verdict): Verdict {
  const { broker } = copy;
  if (verdict.state !== 'handled' && (verdict.state !== 'rolled-back' || copy.wait?.state === 'cancelled'))
    return verdict;
  if (!broker.complete) {
    const answer = `${broker.brokerName} cannot tell whether it has a later copy: its key index is incomplete, or the message keeps moving.`;
    return { state: 'unknown', answer, remedy: 'Ask again later.' };
  }
  if (verdict.state !== 'handled') return verdict;
  if (broker.letterTopicDeleted && !copy.resent) {
    const answer = `It became a dead letter of ${group}, and all dead letters of the group were deleted since.`;
    const doubts = (copy.reading?.jumps ?? []).some(
      ({ from, to }) => to <= copy.queueOffset && copy.queueOffset < from,
    )
      ? ['It may have been handled after the group was rewound.']
      : [];
    return { state: 'dead-letter', answer, doubts };
  }
  const elsewhere =
    missing.length === 0 ? [] : [`A retry or a dead letter may be elsewhere: ${missingText(missing)}`];
  return { ...verdict, doubts: [...(verdict.doubts ?? []), ...elsewhere] };
}

function verdictOn(facts: MessageFacts, copy: Copy): Verdict {
  const { place, reading, broker } = copy;
  if (place === 'half' || place === 'abandoned') return transactionVerdict(copy);
  if (place === 'delayed' || place === 'delayed-retry')
    return copy.purged === true
      ? { state: 'expired', answer: 'Its topic was purged while it waited.' }
      : timerVerdict(facts, copy);
  if (place === 'dead-letter') return letterVerdict(facts, copy);
  if (reading !== null && broker.group !== null)
    return verdictInQueue({ facts, copy, reading, group: broker.group });
  return { state: 'unknown', answer: `Too many messages have this id. Ask for this copy: ${copy.id}.` };
}

function transactionVerdict({ place, wait, id }: Copy): Verdict {
  if (wait?.state !== 'undecided')
    return { state: 'rolled-back', answer: 'Its transaction was rolled back.' };
  const { producerGroup, checks } = wait;
  const commit = { state: 'not-committed', command: ledgermq('transactions', 'commit', id) } as const;
  if (place === 'abandoned') {
    const answer = `Its transaction was abandoned, because no producer of ${producerGroup} knew its state. It waits for an operator.`;
    return {
      ...commit,
      answer,
      remedy: 'Commit it if its local transaction has succeeded, and roll it back otherwise.',
    };
  }
  const answer = `Its transaction is open. The producers of ${producerGroup} have been asked ${countOf(checks, 'time')}.`;
  return {
    ...commit,
    answer,
    remedy: 'Let a producer of that group answer the check, or commit it yourself.',
  };
}

function timerVerdict({ missing }: MessageFacts, copy: Copy): Verdict {
  const { place, wait, id, failures, broker } = copy;
  const isRetry = place === 'delayed-retry';
  if (wait?.state === 'cancelled')
    return {
      state: 'recalled',
      answer: isRetry ? 'An administrator has cancelled its retry.' : 'It was recalled before it was due.',
    };
  if (wait?.state !== 'due') {
    const answer = `It no longer waits on ${broker.brokerName}, and no later copy was found.`;
    if (missing.length > 0)
      return { state: 'unknown', answer: `${answer} It may have moved, and ${missingText(missing)}` };
    if (!broker.complete) return { state: 'unknown', answer, remedy: 'Ask again later.' };
    return {
      state: 'recalled',
      answer: `${answer} So it was recalled.`,
      doubts: ['The recall itself is no longer remembered.'],
    };
  }
  const time = wait.dueAt;
  const due =
    time > broker.time
      ? `is due ${when(copy, time)}`
      : `was due ${when(copy, time)}, and is about to be delivered`;
  const early = { time, remedy: 'Wait, or deliver it now.', command: ledgermq('timers', 'deliver', id) };
  if (!isRetry)
    return {
      ...early,
      state: 'not-due',
      answer: `It is a delayed message, and ${due}.${lateText(wait.lateMs)}`,
    };
  const attempt = failures + 1;
  return {
    ...early,
    state: 'waiting-for-retry',
    attempt,
    answer: `Attempt ${failures} has failed. Attempt ${attempt} ${due}.`,
  };
}

function letterVerdict({ group }: MessageFacts, copy: Copy): Verdict {
  const { id, storedAt: time, removed } = copy;
  const answer = `It became a dead letter ${when(copy, time)} (${failureText(copy)}).`;
  if (removed !== null) {
    const since = removed === 'deleted' ? 'was deleted' : 'has expired';
    return { state: 'dead-letter', time, answer: `${answer} The letter ${since} since.` };
  }
  const remedy = 'Remove the cause, and resend it.';
  return {
    state: 'dead-letter',
    time,
    answer,
    remedy,
    command: ledgermq('dlq', 'resend', operand(group), operand(id)),
  };
}

function missingText(missing: MessageFacts['missing']): string {
  return `${missing.map(({ source, reason }) => `${source} is missing (${reason})`).join('; ')}.`;
}
