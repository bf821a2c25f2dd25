import type { GroupAgenda, TestAnswer, TestOrder } from '@ledgermq/protocol';
import { perform } from '../service/common/operation.ts';
import type { Done, NotDone } from '../service/common/refusal.ts';
import type { RunningGroup } from './running-group.ts';

/** Carries out an order of the test that has started this node. */
export async function obeyTestOrder(
  groups: readonly RunningGroup[],
  { id, state, skips, subscriptions }: TestOrder,
): Promise<TestAnswer> {
  const obey = async ({ config, server: { testControls } }: RunningGroup): Promise<GroupAgenda | null> => {
    testControls.follow(state);
    const skip = skips.find(({ brokerName }) => brokerName === config.brokerName);
    if (skip === undefined) return testControls.agenda(subscriptions);
    const { type } = await new Promise<Done | NotDone>((resolve) => {
      perform<Done | NotDone>(testControls.skip(skip), resolve);
    });
    return type === 'done' ? testControls.agenda(subscriptions) : null;
  };
  const agendas = await Promise.all(groups.map(obey));
  return { type: 'test-answer', id, agendas: agendas.filter((agenda) => agenda !== null) };
}
