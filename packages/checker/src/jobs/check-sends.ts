import { brokerOf } from '../history/queue-name.ts';
import { NS_PER_MS } from '../history/time-units.ts';
import type { JobHistory, JobReport } from './job-history.ts';
import type { JobReceipt, KeyPromise, StoredJob } from './job-values.ts';

/** Checks that a topic has its acknowledged messages once, and none that was rejected or never sent. */
export function checkSends(history: JobHistory, topic: string, report: JobReport): void {
  const sends = history.sentTo(topic);
  const stored = Map.groupBy(history.storedIn(topic), ({ id }) => id);
  const hasOutputs = history.facts('step-promise').some(({ outputs }) => outputs.includes(topic));
  for (const { id, schedule } of history.storedIn(topic))
    if (!sends.has(id) && schedule === undefined && !hasOutputs)
      report.anomaly('phantom', `nobody sent ${id}`);
  for (const send of sends.values()) {
    const { id, key, receipt, operation } = send;
    const copies = stored.get(id)?.length ?? 0;
    if (copies > 0 && operation.outcome === 'fail')
      report.anomaly('aborted-read', `${id} was rejected, but is stored`, send);
    else if (copies > 1 && key === undefined)
      report.anomaly('duplicate', `${id} is stored ${copies} times`, send);
    else if (copies === 0 && receipt !== null && receipt.duplicate !== true)
      report.anomaly('job-lost', `${id} was acknowledged, but is not stored`, send);
    else if (receipt !== null) report.count('send acknowledged');
  }
}

/** Checks the deduplication keys of a topic. Two broker groups may both store a key, unless its sharding keys are equal too. */
export function checkKeys(history: JobHistory, promise: KeyPromise, report: JobReport): void {
  const { topic, windowMs, slackMs } = promise;
  const sends = history.sentTo(topic);
  const keyed = history.storedIn(topic).filter(({ key }) => key !== undefined);
  const byKey = Map.groupBy(
    keyed.toSorted((one, other) => one.at - other.at),
    ({ key }) => key ?? '',
  );
  for (const [key, messages] of byKey) {
    for (const [at, later] of messages.entries()) {
      const earlier = messages
        .slice(0, at)
        .findLast(
          (one) => brokerOf(one.queue) === brokerOf(later.queue) || one.shardingKey === later.shardingKey,
        );
      if (earlier === undefined) continue;
      const send = sends.get(earlier.id);
      // The window begins between the start of a send and its commit.
      const apartMs = later.at - (send === undefined ? earlier.at : send.operation.invokedAt / NS_PER_MS);
      const text = `${key}: ${earlier.id}, and ${later.id} within ${Math.round(apartMs)} ms`;
      if (apartMs >= windowMs - slackMs) report.count('key stored again after its window');
      else report.anomaly('key-stored-twice', text, send, sends.get(later.id));
    }
  }
  checkReceipts(history, promise, byKey, report);
}

function checkReceipts(
  history: JobHistory,
  { topic, windowMs, slackMs }: KeyPromise,
  byKey: ReadonlyMap<string, readonly StoredJob[]>,
  report: JobReport,
): void {
  const positions = new Map<StoredJob, string>();
  for (const send of history.sends.get(topic) ?? []) {
    const { id, key, receipt, operation } = send;
    if (receipt === null || key === undefined) continue;
    const { queue, offset, duplicate, position } = receipt;
    const first = byKey.get(key)?.findLast((message) => refersTo(receipt, message));
    const result = `${id} with ${key} got offset ${offset} of ${queue}, duplicate: ${duplicate}`;
    if (first === undefined || duplicate !== (first.id !== id)) {
      report.anomaly(
        'key-wrong-place',
        `${result}; there is ${first?.id ?? 'no message with that key'}`,
        send,
      );
      continue;
    }
    if (position !== undefined && offset !== -1) {
      const known = positions.get(first) ?? position;
      positions.set(first, known);
      if (known !== position)
        report.anomaly('key-wrong-place', `${result}, at ${position} instead of ${known}`, send);
    }
    const sentAt = operation.invokedAt / NS_PER_MS;
    if (history.exceeds({ from: first.at, to: sentAt }, windowMs + slackMs))
      report.anomaly(
        'key-kept',
        `${result}, which was stored ${Math.round(sentAt - first.at)} ms earlier`,
        send,
      );
    else if (duplicate)
      report.count(offset === -1 ? 'duplicate of a moved key' : 'duplicate heard the first place');
  }
}

function refersTo({ queue, offset }: JobReceipt, message: StoredJob): boolean {
  if (offset === -1) return brokerOf(message.queue) !== brokerOf(queue);
  return message.queue === queue && message.offset === offset;
}
