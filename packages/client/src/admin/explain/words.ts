import { roughly } from '@ledgermq/platform';
import type { JourneyStep } from './explanation.ts';
import type { Copy } from './facts.ts';

/** `in 5 min` or `3 s ago`, by the clock of the broker that has the copy. */
export function when({ broker }: Copy, time: number): string {
  return time > broker.time ? `in ${roughly(time - broker.time)}` : `${roughly(broker.time - time)} ago`;
}

/** Why a delayed message misses its time, as a further sentence; empty if it does not. */
export function lateText(lateMs: number | undefined): string {
  if (lateMs === undefined) return '';
  return (
    ` That is ${roughly(lateMs)} later than its sender asked: the broker's machine was paused or down, or its clock was set forward.` +
    ' A broker counts only time that has certainly passed, so that no message is early.'
  );
}

export function queueText({ broker, queueId }: Copy): string {
  return `queue ${queueId} of ${broker.brokerName}`;
}

export function failureText({ failure }: Copy): string {
  return [failure?.reason ?? 'unknown', failure?.error ?? null].filter((part) => part !== null).join(': ');
}

export function stepOf(copy: Copy): JourneyStep {
  const { place, id, broker, storedAt: time } = copy;
  return { place, id, brokerName: broker.brokerName, time, text: stepText(copy) };
}

function stepText(copy: Copy): string {
  const { place, failures, resent, queueOffset } = copy;
  const again = copy.corrected === true ? 'corrected and resent to' : 'resent to';
  switch (place) {
    case 'half':
      return 'stored as a half message';
    case 'abandoned':
      return 'abandoned, because no producer knew the state of its transaction';
    case 'delayed':
      return 'stored to wait for its time';
    case 'topic':
      return `${resent ? again : 'stored in'} ${queueText(copy)} at offset ${queueOffset}`;
    case 'delayed-retry':
      return `attempt ${failures} failed`;
    case 'retry':
      if (resent) return `${again} the group`;
      return copy.replayed === true ? 'replayed to the group' : `ready for attempt ${failures + 1}`;
    case 'dead-letter':
      return `became a dead letter (${failureText(copy)})`;
  }
}

/** Whether it has the form that client libraries and brokers give to ids. A producer can also choose any other. */
export function looksLikeId(text: string): boolean {
  return /^[\dA-F]{32,}$/i.test(text);
}
