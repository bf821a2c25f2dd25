import { deadLetterTopicOf } from '../history/queue-name.ts';
import { levelOf, type JobHistory, type JobReport } from './job-history.ts';
import type { HandledJob, StepPromise, StoredJob } from './job-values.ts';

/** What a consumer group did with its inputs, by their ids. */
interface Stage extends StepPromise {
  /** The index of each input in the order of storage. */
  readonly inputs: ReadonlyMap<string, number>;
  readonly firstSuccess: ReadonlyMap<string, HandledJob>;
  readonly deadLetters: ReadonlySet<string>;
}

/** Checks that each input is either doomed and a dead letter, or handled with exactly one output in each topic. */
export function checkSteps(history: JobHistory, promise: StepPromise, report: JobReport): void {
  const isOwn = ({ group }: { readonly group: string }): boolean => group === promise.group;
  const handled = history.facts('handled').filter(isOwn);
  const doomed = new Set(history.facts('doomed').flatMap((one) => (isOwn(one) ? one.id : [])));
  const stage: Stage = {
    ...promise,
    inputs: new Map(history.storedIn(promise.topic).map(({ id }, index) => [id, index])),
    firstSuccess: new Map(handled.sort((one, other) => other.at - one.at).map((one) => [one.id, one])),
    deadLetters: new Set(history.storedIn(deadLetterTopicOf(promise.group)).map(({ id }) => id)),
  };
  for (const id of stage.inputs.keys()) {
    if (stage.firstSuccess.has(id) || stage.deadLetters.has(id)) report.count('input finished');
    else if (history.isCaughtUp) report.anomaly('job-unfinished', `no handler has succeeded with ${id}`);
  }
  for (const id of stage.deadLetters) {
    if (doomed.has(id)) report.count('dead letter without outputs');
    else report.anomaly('unearned-dead-letter', `${id} is a dead letter, but was not doomed`);
  }
  for (const topic of promise.outputs) {
    const sends = history.sentTo(topic);
    const outputs = history
      .storedIn(topic)
      .filter(({ id, schedule }) => schedule === undefined && !sends.has(id));
    const byId = Map.groupBy(outputs, ({ id }) => id);
    for (const id of stage.inputs.keys()) {
      const count = byId.get(id)?.length ?? 0;
      if (count > 1) report.anomaly('output-twice', `${id} has ${count} outputs in ${topic}`);
      if (count === 0 && history.isCaughtUp && !stage.deadLetters.has(id))
        report.anomaly('output-lost', `${id} has no output in ${topic}`);
    }
    checkOutputs(stage, topic, outputs, report);
  }
}

function checkOutputs(stage: Stage, topic: string, outputs: readonly StoredJob[], report: JobReport): void {
  const { inputs, firstSuccess, deadLetters, slackMs } = stage;
  const latestOfKey = new Map<string, string>();
  for (const { id, at, queue, shardingKey } of outputs) {
    const success = firstSuccess.get(id);
    const { priority, delayMs } = success?.outputs?.find((output) => output.topic === topic) ?? {};
    if (success === undefined || deadLetters.has(id) || !inputs.has(id))
      report.anomaly('output-unearned', `${id} is in ${topic}, but no such input was acknowledged`);
    else if (at < success.at + (delayMs === undefined ? 0 : delayMs - slackMs))
      report.anomaly('output-unearned', `${id}, handled at ${success.at} ms, is in ${topic} at ${at} ms`);
    if (priority !== undefined && priority !== levelOf(queue))
      report.anomaly('output-level', `${id} with priority ${priority} is in ${queue}`);
    report.count(delayMs === undefined ? 'output' : 'delayed output');
    if (shardingKey === undefined) continue;
    const before = latestOfKey.get(shardingKey) ?? id;
    if ((inputs.get(before) ?? 0) > (inputs.get(id) ?? 0))
      report.anomaly('output-overtaken', `${before} is before ${id} in ${topic}, with ${shardingKey}`);
    latestOfKey.set(shardingKey, id);
  }
}
