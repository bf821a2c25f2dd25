import type { Change } from '../../data/api.ts';
import { countOf } from '../../text/format.ts';

type Words = (value: unknown, former: unknown) => string | null;

/** The fields that people change most, in the words of the other screens. Null leaves a field out. */
const WORDS: ReadonlyMap<string, Words> = new Map<string, Words>([
  [
    'writeQueueNums',
    (count, former) =>
      `${typeof former === 'number' ? `${former} → ` : ''}${countOf(Number(count), 'queue')}`,
  ],
  [
    'consumeEnable',
    (enabled, former) => (enabled !== true ? 'paused' : former === undefined ? null : 'resumed'),
  ],
  ['resentLetters', (count) => countOf(Number(count), 'letter')],
  ['messages', (count, former) => `${countOf(Number(former) - Number(count), 'message')} removed`],
  ['preferredLeader', (node) => (typeof node === 'string' ? `prefers ${node} as master` : null)],
  ['state', (state) => String(state)],
]);
/** Positions in the log, which no other screen shows. */
const ADDRESSES: ReadonlySet<string> = new Set(['purgedBefore', 'logStartAddress']);

/** Each field with its values before and after, as far as the thing existed. */
export function differencesOf({ before, after }: Change): (readonly [name: string, values: string])[] {
  const names = Object.keys({ ...before, ...after }).filter((name) => !ADDRESSES.has(name));
  return names.map((name) => {
    const values = [before, after].flatMap((state) =>
      state === null ? [] : [JSON.stringify(state[name] ?? null)],
    );
    return [name, values.join(' → ')];
  });
}

/** One line. Of something that is created or deleted it has only the best-known fields. */
export function summaryOf(change: Change): string {
  const { before, after } = change;
  const state = after ?? before ?? {};
  const parts = differencesOf(change).flatMap(([name, values]) => {
    const words = WORDS.get(name);
    if (words !== undefined) return words(state[name], after === null ? undefined : before?.[name]) ?? [];
    const isImplied = name === 'readQueueNums' && state[name] === state['writeQueueNums'];
    return before === null || after === null || isImplied ? [] : `${name} ${values}`;
  });
  return parts.join(', ');
}
