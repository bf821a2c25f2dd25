import { countOf, roughly } from '@ledgermq/platform';
import type {
  CopyLease,
  FilterVerdict,
  JourneyGroup,
  KeyWait,
  OffsetJump,
  QueueReading,
} from '@ledgermq/protocol';
import { ledgermq, operand } from '../command-line.ts';
import type { Copy, MessageFacts, Verdict } from './facts.ts';
import { passageOf } from './passage.ts';
import { restraintOf, throttleOf } from './restraints.ts';
import { queueText, when } from './words.ts';

/** A copy that consumers can read: in its topic, or in the retry topic of the group. */
export interface Queued {
  readonly facts: MessageFacts;
  readonly copy: Copy;
  readonly reading: QueueReading;
  readonly group: JourneyGroup;
}

/** Consumers that pull commit their offsets every 5 s. */
const COMMIT_MS = 10_000;

export function verdictInQueue(queued: Queued): Verdict {
  const { facts, copy, reading, group } = queued;
  const passage = passageOf(reading, copy.queueOffset);
  const filter = reading.filters.at(-1);
  const isPassedOver = reading.lease?.state === 'behind-key';
  const isRejected = filter?.accepts === false && group.subscribed;
  if (group.broadcasting) {
    if (isRejected) return filtered(queued, filter, []);
    const answer = `${facts.group} is a broadcasting group. Each member keeps its own offsets, so brokers do not know who has got the message.`;
    return { state: 'unknown', answer };
  }
  if (passage.type === 'leapt' && passage.jump.kind === 'commits') return passedOver(queued, passage.jump);
  // All consumers read a retry topic from its beginning.
  if (passage.type === 'leapt' && (copy.place === 'topic' || passage.jump.kind === 'reset'))
    return leapt(queued, passage.jump);
  if (reading.lease !== null && !isPassedOver) return leased(queued, reading.lease);
  if (copy.removed !== null) return expired(queued, passage.type !== 'pending');
  if (passage.type !== 'pending') return consumed(queued, passage.type === 'consumed' && passage.maySeek);
  if (isRejected) return filtered(queued, filter, []);
  if (reading.setAside === true) return setAside(queued, filter?.expression ?? '');
  if (reading.keyWait !== undefined) return waitsForOtherQueues(queued, reading.keyWait);
  if (isPassedOver) return waitsForTurn(queued);
  const isPulled = !reading.leased && copy.queueOffset < (reading.handedOutTo ?? 0);
  const waitsInClient = reading.ordered && reading.ahead !== null && reading.stalledMs > COMMIT_MS;
  return isPulled && !waitsInClient ? pulled(queued) : pending(queued);
}

function leapt(queued: Queued, { kind, to, leasedTo, at, by }: OffsetJump): Verdict {
  const { facts, copy, reading } = queued;
  const { group } = facts;
  if (kind === 'first-commit' && reading.served === null) {
    const answer = `The offset of ${group} is past it, but its consumer did not say where it began: it has handled the message, or started after it.`;
    return { state: 'unknown', answer, ...rewind(queued) };
  }
  const doubts = reading.jumpsComplete
    ? []
    : [`${group} may have got it before a reset that is no longer remembered.`];
  if (kind !== 'reset') {
    const where = kind === 'start' ? ` at offset ${to}` : '';
    const answer = `${group} began to read ${queueText(copy)} ${when(copy, at)}${where}, after this message.`;
    return { state: 'before-start', answer, time: at, doubts, ...rewind(queued) };
  }
  if (copy.queueOffset < leasedTo) {
    const answer = `${group} had reached it before a reset ${when(copy, at)}. It was handled, unless the reset skipped it while it waited for its turn or was consumed in order.`;
    return { state: 'unknown', answer, time: at, doubts, ...rewind(queued) };
  }
  if (leasedTo === 0 && !reading.leased)
    doubts.push(
      'If the group pulls, it may have handled it before the reset: such consumers report only their first unfinished message.',
    );
  const answer = `A reset${by === '' ? '' : ` by ${by}`} moved ${group} past it ${when(copy, at)}.`;
  return { state: 'skipped', answer, time: at, doubts, ...rewind(queued) };
}

/** A commit has moved the offset past a message that no pull is known to have got. */
function passedOver(queued: Queued, { leasedTo, by }: OffsetJump): Verdict {
  const { facts, copy, reading } = queued;
  // Consumers also commit the start of a queue when retention has overtaken them.
  if (copy.removed !== null) return expired(queued, true);
  const who = by === '' ? `A consumer of ${facts.group}` : `${by}, which is no member of ${facts.group},`;
  const act = `${who} has committed an offset past it`;
  if (copy.queueOffset < leasedTo) {
    const doubts = ['It had been handed out before that, and may have been acknowledged.'];
    return { state: 'skipped', answer: `${act}.`, doubts, ...rewind(queued) };
  }
  if (reading.served === null && leasedTo === 0) {
    const answer = `${act}. This master cannot tell whether a consumer had received it.`;
    return { state: 'unknown', answer, ...rewind(queued) };
  }
  const answer = `${act}, although it was never delivered${by === '' ? ': the consumer has sought forward' : ''}.`;
  return { state: 'skipped', answer, ...rewind(queued) };
}

function expired({ facts: { group }, copy }: Queued, isPassed: boolean): Verdict {
  if (copy.purged === true && !isPassed)
    return { state: 'expired', answer: `Its topic was purged before ${group} had finished it.` };
  if (copy.purged === true) {
    const doubts = [`Brokers do not record whether ${group} handled it before the purge.`];
    return {
      state: 'expired',
      answer: `Its topic was purged, and the offset of ${group} is past it.`,
      doubts,
    };
  }
  if (copy.removed === 'deleted') return { state: 'expired', answer: 'It was deleted.' };
  if (!isPassed) return { state: 'expired', answer: `It expired before ${group} had finished it.` };
  const doubts = [`Brokers do not record whether ${group} handled it before it expired.`];
  return { state: 'expired', answer: `It has expired, and the offset of ${group} is past it.`, doubts };
}

function consumed(queued: Queued, maySeek: boolean): Verdict {
  const { facts, copy, reading } = queued;
  const { group } = facts;
  const { filters, filtersComplete, jumpsComplete } = reading;
  const doubts: string[] = [];
  const isKept = filters.some(({ keeps }) => keeps === true);
  const rejecting = isKept ? undefined : filters.findLast(({ accepts }) => !accepts);
  if (copy.place === 'topic' && filters.length === 0)
    doubts.push(
      `This assumes that ${group} had no filter that leaves it out: a master knows only the filters used since it took over.`,
    );
  else if (!filtersComplete)
    doubts.push(`This assumes that ${group} had the same filter before, which this master has not seen.`);
  if (rejecting !== undefined) {
    if (filters.every(({ accepts }) => !accepts)) return filtered(queued, rejecting, doubts);
    const answer = `${group} is past it, and has used different filters since it was stored: it was handled, or rejected by ${rejecting.expression}.`;
    return { state: 'unknown', answer, expression: rejecting.expression, ...rewind(queued) };
  }
  if (!jumpsComplete)
    doubts.push(
      'A reset that is no longer remembered, or one before cluster version 3, may have skipped it.',
    );
  if (maySeek)
    doubts.push(
      reading.served === true
        ? 'It was delivered, but the program that committed the offset can seek, and may have passed over it.'
        : 'The consumer can seek, and may have passed over it. This master cannot tell whether it was delivered.',
    );
  const attempt = copy.place === 'retry' && !reading.leased ? copy.failures + 1 : null;
  const after =
    copy.place === 'topic'
      ? ''
      : copy.resent
        ? ' after it was resent'
        : copy.failures === 0
          ? ' again'
          : ` after ${countOf(copy.failures, 'failed attempt')}`;
  return { state: 'handled', answer: `${group} has handled it${after}.`, attempt, doubts };
}

function filtered(
  { facts, copy, reading }: Queued,
  { type, expression }: FilterVerdict,
  doubts: readonly string[],
): Verdict {
  const isPassed = passageOf(reading, copy.queueOffset).type !== 'pending';
  return {
    state: 'filtered',
    answer: `The ${type === 'TAG' ? 'tag' : type} filter of ${facts.group} rejects it. The filter is: ${expression}`,
    expression,
    doubts,
    remedy: `Change the filter${isPassed ? ', and then rewind the group' : ''}.`,
  };
}

function setAside(queued: Queued, expression: string): Verdict {
  const { group } = queued.facts;
  return {
    state: 'not-reached',
    answer: `It is set aside, because no member of ${group} wants it. It waits for one whose filter accepts it: ${expression}`,
    expression,
    remedy: 'Start a member with this filter.',
    command: ledgermq('groups', 'show', operand(group)),
    ...(queued.group.paused && { doubts: ['The group is also paused.'] }),
  };
}

function waitsForOtherQueues({ facts: { group } }: Queued, { behind, silent }: KeyWait): Verdict {
  const where = behind.length > 0 ? ` on ${behind.join(', ')}` : '';
  const doubt = silent.length > 0 ? ` There is no response from ${silent.join(', ')}.` : '';
  return {
    state: 'not-reached',
    answer: `The queues of its topic have changed. To keep the order of keys, it waits until ${group} has consumed older messages${where}.${doubt}`,
    remedy: 'If the group does not advance, find the message that it does not finish.',
    command: ledgermq('groups', 'show', operand(group)),
  };
}

function waitsForTurn(queued: Queued): Verdict {
  const { facts, copy, reading } = queued;
  if (reading.ahead !== null) {
    const answer = `It waits for the message at offset ${reading.ahead.queueOffset} of ${queueText(copy)}, which has the same key and is not acknowledged.`;
    return { state: 'not-reached', answer, blockedBy: facts.aheadIds.get(copy.id) ?? null };
  }
  if (obstacleOf(queued) !== null || reading.filters.every(({ accepts }) => accepts)) return pending(queued);
  const expression = reading.filters.at(-1)?.expression ?? '';
  const answer = `The members of ${facts.group} have different filters. It waits for one whose filter accepts it: ${expression}`;
  return { state: 'not-reached', answer, expression };
}

function leased(queued: Queued, { state, attempts, visibleAt: time, owner, unsettled }: CopyLease): Verdict {
  const { copy } = queued;
  const attempt = copy.failures + attempts;
  if (state === 'held') {
    const answer = `${owner ?? 'A consumer'} has it on lease, in attempt ${attempt}. Unless it is extended, the lease ends ${when(copy, time)}.`;
    return { state: 'in-flight', answer, client: owner, attempt, time };
  }
  const released =
    unsettled === true
      ? 'It has come back unsettled, as after a crash of its consumer'
      : 'Its consumer failed or gave it back';
  const cause = state === 'timed-out' ? 'Its lease ran out' : released;
  const next = { state: 'waiting-for-retry', attempt: attempt + 1, time } as const;
  if (time > copy.broker.time) {
    const due = `${cause}. Attempt ${next.attempt} is due ${when(copy, time)}.`;
    return { ...next, answer: `${due} ${throttleOf(copy)?.answer ?? ''}`.trimEnd() };
  }
  const obstacle = obstacleOf(queued) ?? restraintOf(queued.facts.group, copy, queued.reading);
  return {
    ...obstacle,
    ...next,
    answer: `${cause}, and attempt ${next.attempt} is due. ${obstacle?.answer ?? ''}`.trimEnd(),
  };
}

function pulled({ facts, copy, reading: { holder, ahead, stalledMs } }: Queued): Verdict {
  const attempt = copy.failures + 1;
  const doubts: string[] = [];
  if (ahead !== null)
    doubts.push(
      `It may be finished: consumers that pull report only their first unfinished message, which is at offset ${ahead.queueOffset}.`,
    );
  else if (stalledMs <= COMMIT_MS)
    doubts.push('It may just have been finished: consumers that pull report that every 5 s.');
  const answer = `${holder ?? 'A consumer'} has received it for attempt ${attempt}, and has not reported it as finished.`;
  return {
    state: 'in-flight',
    answer,
    client: holder,
    attempt,
    doubts,
    blockedBy: facts.aheadIds.get(copy.id) ?? null,
  };
}

function pending(queued: Queued): Verdict {
  const { facts, copy } = queued;
  const cause = obstacleOf(queued) ?? delayOf(queued);
  if (copy.place === 'topic')
    return { ...cause, state: 'not-reached', answer: `${facts.group} has not reached it. ${cause.answer}` };
  const attempt = copy.failures + 1;
  const due = copy.resent ? 'It was resent.' : `Attempt ${attempt} is due.`;
  return { ...cause, state: 'waiting-for-retry', attempt, answer: `${due} ${cause.answer}` };
}

/** What keeps the group from reading the queue at all. */
function obstacleOf({ facts, copy, reading, group }: Queued): Omit<Verdict, 'state'> | null {
  if (group.paused)
    return {
      answer: 'The group is paused.',
      remedy: 'Resume the group.',
      command: ledgermq('groups', 'update', operand(facts.group), '--consume'),
    };
  if (!reading.readable) {
    const answer = `The configuration of the topic does not let consumers read ${queueText(copy)}.`;
    return {
      answer,
      remedy: 'Make the queue readable.',
      command: ledgermq('topics', 'show', operand(facts.topic)),
    };
  }
  if (group.subscribed) return null;
  const remedy = `Start a consumer of ${facts.group} that subscribes to ${facts.topic}.`;
  if (!group.exists && group.members === 0)
    return { answer: `${copy.broker.brokerName} knows no such group.`, remedy };
  const doubts =
    reading.committed === null
      ? ['It has no offset here. Consumers that keep their own, as in a broadcast, may have got it.']
      : [];
  const answer =
    group.members === 0 ? 'No consumer is connected.' : `Its members do not subscribe to ${facts.topic}.`;
  return { answer, remedy, doubts };
}

function delayOf(queued: Queued): Omit<Verdict, 'state'> {
  const restraint = restraintOf(queued.facts.group, queued.copy, queued.reading);
  if (restraint === null) return backlogOf(queued);
  if (!queued.reading.leased) return restraint;
  const backlog = backlogOf(queued);
  return { ...backlog, ...restraint, answer: `${restraint.answer} ${backlog.answer}` };
}

function backlogOf({ facts, copy, reading }: Queued): Omit<Verdict, 'state'> {
  const { ahead, holder, ordered, stalledMs, handedOutTo } = reading;
  const command = ledgermq('groups', 'show', operand(facts.group));
  if (!reading.leased && holder === null) {
    const doubts = ['A consumer that has it from an earlier master or from a slave is not known here.'];
    const remedy = 'Members divide the queues within 20 s. If this lasts, compare their subscriptions.';
    return { answer: `No member reads ${queueText(copy)}.`, doubts, remedy, command };
  }
  if (ahead === null) return { answer: `It is next in ${queueText(copy)}.`, client: holder };
  const blockedBy = facts.aheadIds.get(copy.id) ?? null;
  // Under leases without order a stuck message holds back only the offset.
  if (stalledMs <= COMMIT_MS || reading.leased) {
    const before =
      copy.queueOffset - (reading.leased ? Math.max(handedOutTo ?? 0, ahead.queueOffset) : ahead.queueOffset);
    const open =
      reading.leased && handedOutTo !== null
        ? `; the one at offset ${ahead.queueOffset} is not acknowledged`
        : '';
    const place = before === 0 ? 'It is next' : `It is behind ${countOf(before, 'message')}`;
    return { answer: `${place} in ${queueText(copy)}${open}.`, client: holder, blockedBy };
  }
  const answer = `${holder} ${ordered ? 'consumes in order, and ' : ''}has not finished the message at offset ${ahead.queueOffset} of ${queueText(copy)} for ${roughly(stalledMs)}.`;
  return {
    answer,
    client: holder,
    blockedBy,
    remedy: 'Find out why the handler does not finish that message.',
    command,
  };
}

function rewind({ facts, copy }: Queued): Pick<Verdict, 'remedy' | 'command'> {
  if (copy.removed !== null || copy.place !== 'topic') return {};
  const place = ['-b', copy.broker.brokerName, '--queue', copy.queueId, '--to-offset', copy.queueOffset];
  return {
    remedy: 'Rewind the group in this queue. It then also gets the later messages again.',
    command: ledgermq('groups', 'reset', operand(facts.group), '-t', facts.topic, ...place, '--no-skip'),
  };
}
