import { text } from 'node:stream/consumers';
import { parsedJson, shape } from '@ledgermq/protocol';
import type { ClusterReading } from '../admin-ports/cluster-state.ts';
import { isCompared } from '../doctor/compared-settings.ts';
import type { NodePlan } from './node-plan.ts';
import { membersOf, type Overview } from './overview.ts';

type Settings = ReadonlyMap<string, string>;

const TIMEOUT_MS = 5_000;
const VALUE_LENGTH_MAX = 80;
const hasSettings = shape.object({
  settings: shape.list(shape.object({ name: shape.text, value: shape.text })),
});

/** As master, a node with other settings would keep messages for another time, or acknowledge them on other terms. */
export async function settingRisks(
  { ports, statuses }: Pick<ClusterReading, 'ports' | 'statuses'>,
  { groups }: Overview,
  { actions }: NodePlan,
): Promise<string[]> {
  const settingsOf = async (id: string): Promise<Settings> => {
    const address = statuses.find(({ nodeId }) => nodeId === id)?.address;
    const body = address === undefined ? '' : await ports.get(address, '/settings', TIMEOUT_MS).then(text);
    const answer = parsedJson(body);
    if (!hasSettings(answer)) return new Map();
    const { settings } = answer as { readonly settings: readonly { name: string; value: string }[] };
    return new Map(settings.map(({ name, value }) => [name, value]));
  };
  // Each new member is compared with the master of one of its brokers.
  const masters = new Map<string, string>();
  for (const action of actions) {
    if (action.type !== 'members') continue;
    const group = groups.find(({ brokerName }) => brokerName === action.brokerName);
    if (group === undefined || group.master === null) continue;
    for (const id of membersOf(action.wish))
      if (!membersOf(group).includes(id)) masters.set(id, group.master);
  }
  const risks = Array.from(masters, async ([id, master]) => {
    const [own, usual] = await Promise.all([settingsOf(id), settingsOf(master)]);
    const differing = [...own].filter(
      ([name, value]) =>
        isCompared(name, value) && isCompared(name, usual.get(name)) && usual.get(name) !== value,
    );
    const texts = differing.map(
      ([name, value]) => `${name} is ${shown(value)}, not ${shown(usual.get(name))}`,
    );
    return texts.length === 0 ? [] : `${id} has other settings than ${master}: ${texts.join('; ')}`;
  });
  return (await Promise.all(risks)).flat();
}

function shown(value: string = ''): string {
  return value.length > VALUE_LENGTH_MAX ? `${value.slice(0, VALUE_LENGTH_MAX)}...` : value || '""';
}
