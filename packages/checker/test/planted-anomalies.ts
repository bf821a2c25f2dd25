import { pairOperations, type AnomalyType, type HistoryRecord, type PlacedId } from '../src/index.ts';
import type { JobAnomalyType } from '../src/log/anomaly.ts';
import {
  DELAY,
  GROUP,
  LOG,
  NODES,
  ORDERED,
  ORDERED_GROUP,
  PUSH,
  TRANSACTIONS,
  type SimulatedRun,
} from './run-simulation.ts';

/** Inserts an anomaly into a correct history; null if the history has no suitable place. */
export type Plant = (run: SimulatedRun, pick: number) => SimulatedRun | null;

type Fields = Readonly<Record<string, unknown>>;
/** Function, input, and output of an operation; `type` if it was not ok. */
type Added = readonly [f: string, input: unknown, output: unknown, type?: 'fail' | 'info'];

const PROMISE: HistoryRecord = {
  index: 0,
  time: 0,
  process: 'checker',
  type: 'info',
  f: 'delivery-promise',
  value: { group: 'leasing', topic: PUSH.split('/')[1], attempts: 2, boundMs: 1_000, retryMs: 500 },
};

function pickOf<T>(items: readonly T[], pick: number): T | null {
  return items[pick % items.length] ?? null;
}

function entriesOf(run: SimulatedRun, queue: string): readonly PlacedId[] {
  return run.finalLogs.find((log) => log.queue === queue)?.entries ?? [];
}

/** Changes the final log of a queue on all nodes, or on the first ones. */
function changeLogs(
  run: SimulatedRun,
  queue: string,
  change: (entries: readonly PlacedId[]) => readonly PlacedId[],
  nodes: readonly string[] = NODES,
): SimulatedRun {
  const finalLogs = run.finalLogs.map((log) =>
    log.queue === queue && nodes.includes(log.node) ? { ...log, entries: change(log.entries) } : log,
  );
  return { ...run, finalLogs };
}

function numbered(records: readonly HistoryRecord[]): HistoryRecord[] {
  let time = 0;
  return records.map((record, index) => ({ ...record, index, time: (time = Math.max(time, record.time)) }));
}

let nextProcess = 1_000_000;

/** Operations of one new client, each completed before the next begins. */
function operations(added: readonly Added[]): HistoryRecord[] {
  const process = nextProcess++;
  return added.flatMap(([f, input, output, type]) => {
    const common = { index: 0, time: 0, process: type === 'info' ? nextProcess++ : process, f } as const;
    return [
      { ...common, type: 'invoke', value: input },
      { ...common, type: type ?? 'ok', value: output },
    ] as const;
  });
}

/** Adds operations in front of a record; by default at the end. */
function insert(run: SimulatedRun, added: readonly HistoryRecord[], before = Infinity): SimulatedRun {
  const at = run.records.findIndex(({ index }) => index >= before);
  const records = [...run.records];
  records.splice(at === -1 ? records.length : at, 0, ...added);
  return { ...run, records: numbered(records) };
}

/** Adds operations at the end, and ids to the end of the queue that they use. */
function append(run: SimulatedRun, ids: readonly string[], added: readonly Added[]): SimulatedRun {
  const end = entriesOf(run, LOG).length;
  const more = changeLogs(run, LOG, (entries) => [
    ...entries,
    ...ids.map((id, at): PlacedId => [end + at, id]),
  ]);
  return insert(more, operations(added));
}

/** Two sends at the same time, completed in the given order. */
function concurrentSends(values: readonly (readonly [input: unknown, output: unknown])[]): HistoryRecord[] {
  const records = values.map(([input, output]) => operations([['send', input, output]]));
  return [...records.map(([invoke]) => invoke), ...records.map(([, ok]) => ok)].filter(
    (one) => one !== undefined,
  );
}

function pulled(from: number, entries: readonly PlacedId[], more: Fields = {}): Added {
  return ['pull', { queue: LOG, from }, { queue: LOG, from, entries, strong: false, ...more }];
}

function polled(...entries: readonly PlacedId[]): Added {
  return ['poll', { queue: LOG }, { queue: LOG, entries }];
}

/** Acknowledged messages of the plain log, without the given number at each end. */
function acknowledged(run: SimulatedRun, margin = 0): PlacedId[] {
  const ids = new Set(
    pairOperations(run.records)
      .filter(({ f, outcome }) => f === 'send' && outcome === 'ok')
      .map(({ output }) => (output as readonly string[])[1]),
  );
  const entries = entriesOf(run, LOG);
  return entries.slice(margin, entries.length - margin).filter(([, id]) => ids.has(id));
}

function without(
  run: SimulatedRun,
  queue: string,
  removed: (entry: PlacedId) => boolean,
  nodes?: readonly string[],
): SimulatedRun {
  return changeLogs(run, queue, (entries) => entries.filter((entry) => !removed(entry)), nodes);
}

/** Adds what a group with leases did with two consecutive messages of one key. */
function leased(
  run: SimulatedRun,
  pick: number,
  story: (messages: readonly [Fields, Fields]) => readonly Added[],
): SimulatedRun | null {
  const entries = entriesOf(run, PUSH);
  const at = pick % Math.max(1, entries.length - 1);
  const [first, second] = entries.slice(at, at + 2).map(([offset, id]) => {
    return { group: 'leasing', client: 'c1', queue: PUSH, offset, id, times: 0, key: 'k' };
  });
  return first === undefined || second === undefined ? null : insert(run, operations(story([first, second])));
}

/** Removes all deliveries of a message, or changes their results. */
function changeDeliveries(run: SimulatedRun, id: string, type: 'fail' | null): SimulatedRun {
  const processes = new Map<unknown, boolean>();
  const records = run.records.flatMap((record): HistoryRecord[] => {
    if (record.f !== 'deliver') return [record];
    if (record.type === 'invoke') processes.set(record.process, (record.value as Fields)['id'] === id);
    if (processes.get(record.process) !== true) return [record];
    if (type === null) return [];
    return [record.type === 'ok' ? { ...record, type } : record];
  });
  return { ...run, records: numbered(records) };
}

export const plants: Readonly<Record<Exclude<AnomalyType, JobAnomalyType>, Plant>> = {
  'inconsistent-offsets'(run, pick) {
    const at = pick % Math.max(1, entriesOf(run, LOG).length - 1);
    const [a, b] = entriesOf(run, LOG).slice(at, at + 2);
    if (a === undefined || b === undefined) return null;
    const swap = (entries: readonly PlacedId[]): PlacedId[] =>
      entries.map((entry) => (entry[0] === a[0] ? [a[0], b[1]] : entry[0] === b[0] ? [b[0], a[1]] : entry));
    return changeLogs(run, LOG, swap, ['n2']);
  },
  duplicate(run, pick) {
    const again = pickOf(entriesOf(run, PUSH), pick);
    if (again === null) return null;
    return changeLogs(run, PUSH, (entries) => [...entries, [entries.length, again[1]]]);
  },
  'duplicate-across-groups'(run, pick) {
    const again = pickOf(entriesOf(run, PUSH), pick);
    if (again === null) return null;
    const entries: PlacedId[] = [[0, again[1]]];
    const elsewhere = NODES.map((node) => ({ node, queue: 'other/Push/0', logStart: 0, entries }));
    return { ...run, finalLogs: [...run.finalLogs, ...elsewhere] };
  },
  'duplicate-unread-response'(run) {
    const end = entriesOf(run, LOG).length;
    const sent = append(run, ['cut', 'cut'], [['send', [LOG, 'cut', null], [LOG, 'cut', end + 1]]]);
    const value = { id: 'cut' };
    return insert(
      sent,
      [{ ...PROMISE, process: 'clients', f: 'failed-attempt', value }],
      sent.records.length - 1,
    );
  },
  'merged-sends'(run) {
    const end = entriesOf(run, LOG).length;
    return append(
      run,
      ['twin'],
      [
        ['send', [LOG, 'twin', null, { send: 'first' }], [LOG, 'twin', end]],
        ['send', [LOG, 'twin', null, { send: 'second' }], [LOG, 'twin', end]],
      ],
    );
  },
  'repeated-offset'(run, pick) {
    const again = pickOf(entriesOf(run, LOG), pick);
    if (again === null) return null;
    return changeLogs(
      run,
      LOG,
      (entries) => entries.flatMap((entry) => (entry[0] === again[0] ? [entry, entry] : [entry])),
      ['n3'],
    );
  },
  gap(run) {
    const end = entriesOf(run, LOG).length + 1;
    const sent = insert(run, operations([['send', [LOG, 'beyond', null], [LOG, 'beyond', end]]]));
    return changeLogs(sent, LOG, (entries) => [...entries, [end, 'beyond']]);
  },
  'lost-prefix'(run) {
    const lost = acknowledged(run)[0];
    if (lost === undefined || lost[0] === entriesOf(run, LOG).length - 1) return null;
    return without(run, LOG, ([offset]) => offset <= lost[0]);
  },
  'lost-middle'(run, pick) {
    const lost = pickOf(acknowledged(run, 1), pick);
    return lost === null ? null : without(run, LOG, ([offset]) => offset === lost[0]);
  },
  'lost-suffix'(run) {
    const lost = acknowledged(run).at(-1);
    return lost === undefined || lost[0] === 0 ? null : without(run, LOG, ([offset]) => offset >= lost[0]);
  },
  'lost-on-node'(run, pick) {
    const lost = pickOf(entriesOf(run, LOG), pick);
    return lost === null ? null : without(run, LOG, ([offset]) => offset === lost[0], ['n1']);
  },
  'aborted-read'(run, pick) {
    const failed = pickOf(acknowledged(run), pick);
    if (failed === null) return null;
    const records = run.records.map((record) =>
      record.f === 'send' && record.type === 'ok' && (record.value as readonly unknown[])[1] === failed[1]
        ? ({ ...record, type: 'fail' } as const)
        : record,
    );
    return { ...run, records };
  },
  'uncommitted-read'(run) {
    const end = entriesOf(run, LOG).length;
    return append(run, [], [['send', [LOG, 'gone', null], null, 'info'], pulled(end, [[end, 'gone']])]);
  },
  phantom: (run) => append(run, ['nobody'], []),
  'future-read'(run) {
    const end = entriesOf(run, LOG).length;
    return append(
      run,
      ['later'],
      [pulled(end, [[end, 'later']]), ['send', [LOG, 'later', null], [LOG, 'later', end]]],
    );
  },
  'real-time-order'(run) {
    const end = entriesOf(run, LOG).length;
    return append(
      run,
      ['second', 'first'],
      [
        ['send', [LOG, 'first', null], [LOG, 'first', end + 1]],
        ['send', [LOG, 'second', null], [LOG, 'second', end]],
      ],
    );
  },
  'nonmonotonic-send'(run) {
    const end = entriesOf(run, LOG).length;
    const claim = (seq: number): unknown => ({ producer: 'p', seq });
    const sends = concurrentSends([
      [
        [LOG, 's1', null, claim(1)],
        [LOG, 's1', end + 1],
      ],
      [
        [LOG, 's2', null, claim(2)],
        [LOG, 's2', end],
      ],
    ]);
    return insert(append(run, ['s2', 's1'], []), sends);
  },
  'stale-read'(run) {
    if (acknowledged(run).length === 0) return null;
    return append(run, [], [['max-offset', { queue: LOG }, { queue: LOG, offset: 0 }]]);
  },
  'future-watermark'(run) {
    const offset = entriesOf(run, LOG).length + 5;
    return append(run, [], [['max-offset', { queue: LOG }, { queue: LOG, offset }]]);
  },
  'watermark-regression'(run) {
    const end = entriesOf(run, LOG).length;
    if (end === 0) return null;
    return append(
      run,
      [],
      [pulled(end, [], { highWatermark: end }), pulled(end, [], { highWatermark: end - 1 })],
    );
  },
  'read-beyond-watermark'(run, pick) {
    const entry = pickOf(entriesOf(run, LOG), pick);
    return entry === null ? null : append(run, [], [pulled(entry[0], [entry], { highWatermark: entry[0] })]);
  },
  'int-poll-skip'(run) {
    const [a, , c] = entriesOf(run, LOG);
    return a === undefined || c === undefined ? null : append(run, [], [pulled(a[0], [a, c])]);
  },
  'int-nonmonotonic-poll'(run) {
    const [a, b] = entriesOf(run, LOG);
    return a === undefined || b === undefined ? null : append(run, [], [polled(b, a)]);
  },
  'poll-skip'(run) {
    const [a, , c] = entriesOf(run, LOG);
    return a === undefined || c === undefined ? null : append(run, [], [polled(a), polled(c)]);
  },
  'nonmonotonic-poll'(run) {
    const [a, b] = entriesOf(run, LOG);
    return a === undefined || b === undefined ? null : append(run, [], [polled(b), polled(a)]);
  },
  'final-log-missing': (run) => (acknowledged(run).length === 0 ? null : { ...run, finalLogs: [] }),
  'consumed-at-once'(run) {
    const call = { group: ORDERED_GROUP, queue: ORDERED, first: 0, last: 0 };
    const [a, aEnd] = operations([['consume', { ...call, client: 'c1' }, null]]);
    const [b, bEnd] = operations([['consume', { ...call, client: 'c2' }, null]]);
    return a && b && aEnd && bEnd ? insert(run, [a, b, aEnd, bEnd]) : null;
  },
  'consumed-past'(run) {
    const next = entriesOf(run, ORDERED).length;
    if (next === 0) return null;
    const call = { group: ORDERED_GROUP, queue: ORDERED, client: 'c1', first: next + 1, last: next + 1 };
    return insert(run, operations([['consume', call, null]]));
  },
  unseen(run, pick) {
    const message = pickOf(entriesOf(run, PUSH), pick);
    return message === null || entriesOf(run, PUSH).length < 2
      ? null
      : changeDeliveries(run, message[1], null);
  },
  'retry-lost'(run, pick) {
    const dead = new Set(entriesOf(run, `b/%DLQ%${GROUP}/0`).map(([, id]) => id));
    const message = pickOf(
      entriesOf(run, PUSH).filter(([, id]) => !dead.has(id)),
      pick,
    );
    return message === null ? null : changeDeliveries(run, message[1], 'fail');
  },
  'committed-gap'(run, pick) {
    const message = pickOf(entriesOf(run, PUSH), pick);
    const first = run.records.find(
      ({ f, type, value }) =>
        f === 'deliver' && type === 'invoke' && (value as Fields)['id'] === message?.[1],
    );
    if (message === null || first === undefined) return null;
    const query: Added = ['query-offset', { group: GROUP, queue: PUSH }, { offset: message[0] + 1 }];
    return insert(run, operations([query]), first.index);
  },
  redelivered(run, pick) {
    const message = pickOf(entriesOf(run, PUSH), pick);
    const dead = entriesOf(run, `b/%DLQ%${GROUP}/0`).some(([, id]) => id === message?.[1]);
    if (message === null || dead) return null;
    const [offset, id] = message;
    return insert(
      run,
      operations([['deliver', { group: GROUP, client: 'c1', queue: PUSH, offset, id, times: 0 }, null]]),
    );
  },
  'acknowledged-redelivered': (run, pick) =>
    leased(run, pick, ([message]) => [
      ['deliver', message, null],
      ['settle', { ...message, action: 'ack' }, null],
      ['deliver', message, null],
    ]),
  'leased-early': (run, pick) =>
    leased(run, pick, ([message]) => [
      ['deliver', message, null, 'fail'],
      ['settle', { ...message, action: pick % 2 === 0 ? 'retry' : 'extend', ms: 1000 }, null],
      ['deliver', { ...message, times: 1 }, null],
    ]),
  'lease-refused': (run, pick) =>
    leased(run, pick, ([message]) => [
      ['receive', { ...message, askedAt: 0, until: 1e12 }, null],
      ['settle', { ...message, action: 'ack' }, null, 'fail'],
    ]),
  'miscounted-delivery': (run, pick) =>
    leased(run, pick, ([message]) => [['receive', { ...message, askedAt: 0, attempts: 1, times: 3 }, null]]),
  'key-overtaken': (run, pick) =>
    leased(run, pick, ([first, second]) => [
      ['deliver', first, null, 'fail'],
      ['deliver', second, null],
      ['deliver', { ...first, times: 1 }, null],
    ]),
  'unearned-dead-letter'(run, pick) {
    const message = pickOf(entriesOf(run, PUSH), pick);
    if (message === null) return null;
    const letters = NODES.map((node) => ({
      node,
      queue: 'broker-a/%DLQ%leasing/0',
      logStart: 0,
      entries: [[0, message[1]] as const],
    }));
    return insert({ ...run, finalLogs: [...run.finalLogs, ...letters] }, [PROMISE]);
  },
  'late-delivery'(run, pick) {
    const failed = leased(run, pick, ([first]) => [['deliver', first, null, 'fail']]);
    const later = { ...PROMISE, time: (run.records.at(-1)?.time ?? 0) + 2e9 };
    return (
      failed &&
      leased(insert(failed, [later]), pick, ([first]) => [['deliver', { ...first, times: 1 }, null]])
    );
  },
  'outlived-deletion': (run) =>
    insert(
      run,
      operations([
        ['fill', { topic: 'deleted', id: 'old' }, null],
        ['drop', { topic: 'deleted' }, null],
        ['take', { topic: 'deleted' }, [[0, 'old']]],
      ]),
    ),
  'precommitted-read'(run, pick) {
    const message = pickOf(entriesOf(run, TRANSACTIONS), pick);
    const isDecision = ({ f, value }: HistoryRecord): boolean =>
      f === 'check-transaction' && (value as Fields)['id'] === message?.[1];
    const decision = run.records.find(isDecision);
    if (decision === undefined) return null;
    const rest = { ...run, records: run.records.filter((record) => !isDecision(record)) };
    return insert(rest, [{ ...decision, time: 0 }]);
  },
  'lost-transaction'(run, pick) {
    const lost = pickOf(entriesOf(run, TRANSACTIONS), pick);
    return lost === null ? null : without(run, TRANSACTIONS, ([offset]) => offset === lost[0]);
  },
  'early-delivery'(run, pick) {
    const message = pickOf(entriesOf(run, DELAY), pick);
    if (message === null) return null;
    const records = run.records.map((record) => {
      const value = record.value as Fields | null;
      if (record.f !== 'send-delayed' || value?.['id'] !== message[1]) return record;
      return { ...record, value: { ...value, due: Number(value['due']) + 10_000 } };
    });
    return { ...run, records };
  },
  'lost-timer'(run, pick) {
    const lost = pickOf(entriesOf(run, DELAY), pick);
    return lost === null ? null : without(run, DELAY, ([offset]) => offset === lost[0]);
  },
  'not-linearizable': (run) =>
    insert(
      run,
      operations([
        ['commit-offset', { group: 'other', queue: LOG, offset: 5 }, null],
        ['query-offset', { group: 'other', queue: LOG }, { offset: 3 }],
      ]),
    ),
};
