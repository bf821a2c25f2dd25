import { groupBy } from '@ledgermq/platform/internal';
import type { SimWorld } from '../world/sim-world.ts';
import type { Archive, StoredMessage } from './archive.ts';
import { INVOICES, lettersOf, STAGES, type Stage } from './names.ts';
import { isDoomedIn, outputOf, type Pipeline } from './pipeline.ts';

/** How far the time of a group may be off after a change of its master, ms. */
const SLACK_MS = 500;

/**
 * - `output-lost`, `output-twice`: an input that is no dead letter has exactly one output in each topic.
 * - `output-unearned`: a dead letter has none, and there is none before a handler has succeeded and its delay is over.
 * - `output-level`, `output-overtaken`: an output has its priority, and the place of its input among those of its key.
 * - `unearned-dead-letter`, `lease-forgotten`: exactly the doomed inputs are dead letters, and a handler has succeeded with the others.
 */
export class StepCheck {
  readonly #archive: Archive;
  readonly #pipeline: Pipeline;
  readonly #world: SimWorld;

  constructor(archive: Archive, pipeline: Pipeline, world: SimWorld) {
    this.#archive = archive;
    this.#pipeline = pipeline;
    this.#world = world;
  }

  /** Whether each input has been handled or is a dead letter. */
  get isFinished(): boolean {
    return STAGES.every((stage) => this.#unfinished(stage).length === 0);
  }

  finish(): void {
    for (const stage of STAGES) {
      for (const { id } of this.#unfinished(stage))
        this.#world.report('lease-forgotten', `${stage.group} never finished ${id}`);
      for (const id of this.#lettersOf(stage)) {
        if (isDoomedIn(stage, id)) this.#world.count('dead letter without outputs');
        else this.#world.report('unearned-dead-letter', `${id} is a dead letter of ${stage.group}`);
      }
      for (const topic of stage.outputs) this.#checkOutputs(stage, topic);
      if (stage.outputs.includes(INVOICES)) this.#checkOrder(stage, INVOICES);
    }
  }

  #unfinished(stage: Stage): StoredMessage[] {
    const letters = this.#lettersOf(stage);
    return this.#archive
      .of(stage.input)
      .filter(({ id }) => !letters.has(id) && this.#pipeline.handledAt(stage, id) === undefined);
  }

  #lettersOf(stage: Stage): Set<string> {
    return new Set(this.#archive.of(lettersOf(stage)).map(({ id }) => id));
  }

  #checkOutputs(stage: Stage, topic: string): void {
    const world = this.#world;
    const letters = this.#lettersOf(stage);
    const emitted = this.#archive.of(topic).filter(({ schedule }) => schedule === undefined);
    const outputs = groupBy(emitted, ({ id }) => id);
    for (const { id } of this.#archive.of(stage.input)) {
      const count = outputs.get(id)?.length ?? 0;
      if (count > 1) world.report('output-twice', `${id} has ${count} outputs in ${topic}`);
      if (count === 0 && !letters.has(id)) world.report('output-lost', `${id} has no output in ${topic}`);
    }
    for (const { id, at, queueId } of emitted) {
      const { priority, delayTimeMs } = outputOf(topic, id, undefined);
      const handledAt = this.#pipeline.handledAt(stage, id) ?? Infinity;
      if (letters.has(id) || at < handledAt + (delayTimeMs === undefined ? 0 : delayTimeMs - SLACK_MS))
        world.report('output-unearned', `${id}, handled at ${handledAt}, is in ${topic} at ${at}`);
      if (queueId !== (priority ?? queueId))
        world.report('output-level', `${id} with priority ${priority} is in ${topic}/${queueId}`);
      world.count(delayTimeMs === undefined ? 'output' : 'delayed output');
    }
  }

  #checkOrder({ input }: Stage, topic: string): void {
    const places = new Map(this.#archive.of(input).map(({ id }, place) => [id, place]));
    const latest = new Map<string, string>();
    for (const { id, shardingKey: key } of this.#archive.of(topic)) {
      if (key === undefined) continue;
      const before = latest.get(key) ?? id;
      if ((places.get(before) ?? 0) > (places.get(id) ?? 0))
        this.#world.report('output-overtaken', `${before} is before ${id} in ${topic}, with ${key}`);
      latest.set(key, id);
    }
  }
}
