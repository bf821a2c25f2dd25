import { mapConcurrently, type ScheduleOnBroker } from '@ledgermq/client/internal';
import { countOf } from '@ledgermq/platform';
import { TopicPerm } from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import type { Progress } from '../task/task.ts';
import { usablePerm } from '../survey/topic-places.ts';
import { AT_ONCE, otherGroups, type Scaling } from './scaling.ts';

/** Moves schedules between broker groups, and counts them. */
export class ScheduleMoves {
  count = 0;
  readonly #scaling: Scaling;

  constructor(scaling: Scaling) {
    this.#scaling = scaling;
  }

  /** The schedules of all broker groups that an interrupted command has stopped. They send nothing. */
  async begun(): Promise<ScheduleOnBroker[]> {
    const { admin, state } = this.#scaling;
    const all = await admin.schedules.list(undefined, otherGroups(state, ''));
    return all.filter(({ movingTo }) => movingTo !== null);
  }

  /** Must precede other moves: a schedule that went on from its target would be created there a second time. */
  async finishBegun(progress: Progress): Promise<void> {
    await this.#move(await this.begun(), () => [], progress);
  }

  /** Moves all schedules of a broker group to the active ones. */
  async empty(source: string, progress: Progress): Promise<void> {
    const { admin, state } = this.#scaling;
    const schedules = await admin.schedules.list(undefined, [source]);
    if (schedules.length === 0) return;
    const topics = new Map(await admin.topics.list('all', otherGroups(state, source, 'active')));
    const targetsOf = ({ topic, name }: ScheduleOnBroker): string[] => {
      const places = topics.get(topic) ?? [];
      const writable = places.filter(({ config }) => (usablePerm(config) & TopicPerm.write) !== 0);
      if (places.length === 0)
        throw new CommandError(`no active broker group has ${topic}, to which the schedule ${name} sends`);
      // The schedule of a read-only topic waits for it, wherever it is.
      return (writable.length > 0 ? writable : places).map(({ brokerName }) => brokerName);
    };
    await this.#move(schedules, targetsOf, progress);
  }

  /** Moves the schedules of a topic from one broker group to another. */
  async bring(topic: string, source: string, target: string, progress: Progress): Promise<void> {
    await this.#move(await this.#scaling.admin.schedules.list(topic, [source]), () => [target], progress);
  }

  async #move(
    schedules: readonly ScheduleOnBroker[],
    targetsOf: (schedule: ScheduleOnBroker) => readonly string[],
    progress: Progress,
  ): Promise<void> {
    await mapConcurrently(schedules, AT_ONCE, async (schedule) => {
      await this.#scaling.admin.schedules.move(schedule, targetsOf(schedule));
      this.count += 1;
      progress(`moved ${countOf(this.count, 'schedule')}`);
    });
  }
}
