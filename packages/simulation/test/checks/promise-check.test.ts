import test from 'ava';
import type { GroupReplica } from '@ledgermq/broker';
import { encodeHostAddress, measureRecord, writeRecord } from '@ledgermq/protocol';
import { PromiseCheck } from '../../src/checks/promise-check.ts';
import { ViolationList } from '../../src/record/reporter.ts';
import { messageText } from '../../src/workload/message-text.ts';
import { GROWING_TOPIC, Promises } from '../../src/workload/promises.ts';

const HOST = encodeHostAddress('10.0.0.1', 1);

function recordAt(physicalOffset: number, queueOffset: number): Buffer {
  const spec = {
    queueId: 0,
    flag: 0,
    queueOffset,
    physicalOffset,
    sysFlag: 0,
    bornTimestamp: 0,
    bornHost: HOST,
    storeTimestamp: 0,
    storeHost: HOST,
    reconsumeTimes: 0,
    preparedTransactionOffset: 0,
    body: Buffer.from(messageText('m', 8)),
    topic: GROWING_TOPIC,
    properties: 'note\u0001n\u0002',
  };
  const record = Buffer.alloc(measureRecord(spec).size);
  writeRecord(record, 0, spec);
  return record;
}

/** A replica whose log ends at `end`, and whose only queue has copies of one message at these log addresses. */
function replicaAt(term: number, end: number, copies: readonly number[], replica: object = {}): GroupReplica {
  const machine = {
    queue: (topic: string, id: number) => (topic === GROWING_TOPIC && id === 0 ? copies : undefined),
  };
  return Object.assign(replica, {
    inspect: () => ({ machine, machineIndex: () => end }),
    status: () => ({ term, lastTerm: term }),
    logRange: () => ({ start: 0, end }),
    queues: {
      bounds: () => ({ minOffset: 0, maxOffset: copies.length }),
      read: (_topic: string, _id: number, offset: number) => ({ type: 'cold', addresses: [copies[offset]] }),
    },
    records: { readStoredRecord: (address: number) => recordAt(address, copies.indexOf(address)) },
    timers: { visit: () => undefined },
  }) as unknown as GroupReplica;
}

/**
 * n1 has a copy at `first`, and is replaced by n2, whose log ends at 100. It returns by snapshot, gets the copies `later`, and is
 * promoted.
 */
function violationsOf(first: number, seen: 'before' | 'after', later: readonly number[]): string[] {
  const promises = new Promises(() => 0);
  promises.begin({ id: 'm', kind: 'delay', topic: GROWING_TOPIC, delayMs: 0, note: 'n' }).operation.ok(null);
  const list = new ViolationList();
  const check = new PromiseCheck(promises, [], list);
  const n1 = replicaAt(1, 200, [first]);
  if (seen === 'before') check.saw(n1, true);
  check.promoted(replicaAt(2, 100, []));
  check.saw(n1, false);
  check.saw(replicaAt(2, 500, later, n1), false);
  check.promoted(replicaAt(3, 500, later, n1));
  check.finish(n1);
  return list.violations.map(({ checker }) => checker);
}

for (const seen of ['before', 'after'] as const) {
  test(`a second promotion does not count what the first has discarded, seen ${seen} it`, (t) => {
    t.deepEqual(violationsOf(150, seen, [300]), []);
    t.deepEqual(violationsOf(150, seen, []), ['lost-timer']);
  });

  test(`a second promotion counts what the first has kept, seen ${seen} it, and what came later`, (t) => {
    t.deepEqual(violationsOf(50, seen, [300]), ['duplicate']);
    t.deepEqual(violationsOf(150, seen, [300, 400]), ['duplicate']);
  });
}
