import { Buffer } from 'node:buffer';
import test from 'ava';
import {
  decodeProperties,
  decodeRecallHandle,
  encodeBatch,
  encodeRecallHandle,
  encodeSendHeaderV2,
  readRecord,
  SysFlag,
  type MessageRecord,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { sendHeader, withTopic, type ServerFixture } from '../../server-fixture.ts';

const SCHEDULE = 'SCHEDULE_TOPIC_XXXX';
const TIMER = 'rmq_sys_wheel_timer';
const KEY = '0123456789ABCDEF0123456789ABCDEF';
const WALL = 1_700_000_000_000;

function stored(fixture: ServerFixture, topic: string, queueId = 0): MessageRecord[] {
  const { records = [] } = fixture.group.queueTable.get(`${topic}|${queueId}`) ?? {};
  return records.map((record) => readRecord(record, 0));
}

function properties(text: string): string {
  return `TAGS\u0001A\u0002UNIQ_KEY\u0001${KEY}\u0002${text}`;
}

/** Milliseconds until the message is in its topic; null if it is never delivered. */
function deliveredAfter(fixture: ServerFixture, queueId = 0): number | null {
  for (let waited = 0; waited <= 86_400_000;) {
    if (stored(fixture, 'T', queueId).length > 0) return waited;
    if (fixture.group.timerIndex.size === 0) return null;
    const step = Math.max(
      1,
      Math.min(fixture.group.timerIndex.nextDue - fixture.clock.monotonic(), 86_400_000),
    );
    fixture.clock.advance(step - 1);
    if (stored(fixture, 'T', queueId).length > 0) return waited + step - 1;
    fixture.clock.advance(1);
    waited += step;
  }
  return null;
}

const delays: readonly [asked: string, afterMs: number, waitsIn: string, queueId: number][] = [
  ['DELAY\u00011\u0002', 1_000, SCHEDULE, 0],
  ['DELAY\u00013\u0002', 10_000, SCHEDULE, 2],
  ['DELAY\u000118\u0002', 7_200_000, SCHEDULE, 17],
  ['DELAY\u000199\u0002', 7_200_000, SCHEDULE, 17],
  ['TIMER_DELAY_SEC\u00014\u0002', 4_000, TIMER, 0],
  ['TIMER_DELAY_MS\u0001250\u0002', 250, TIMER, 0],
  [`TIMER_DELIVER_MS\u0001${WALL + 77}\u0002`, 77, TIMER, 0],
  [`__STARTDELIVERTIME\u0001${WALL + 78}\u0002`, 78, TIMER, 0],
  // These may be retries of messages that were first sent before their delivery time.
  [`TIMER_DELIVER_MS\u0001${WALL}\u0002`, 0, TIMER, 0],
  [`__STARTDELIVERTIME\u0001${WALL - 59_999}\u0002`, 0, TIMER, 0],
  [`TIMER_DELIVER_MS\u0001${WALL + 99_000}\u0002TIMER_DELAY_MS\u0001250\u0002`, 250, TIMER, 0],
  ['TIMER_DELAY_MS\u0001250\u0002TIMER_DELAY_SEC\u00012\u0002', 2_000, TIMER, 0],
  ['TIMER_DELAY_SEC\u00019\u0002DELAY\u00012\u0002', 5_000, SCHEDULE, 1],
  ['TIMER_DELAY_MS\u0001500\u0002TIMER_OUT_MS\u00015\u0002', 500, TIMER, 0],
  ['TIMER_DELAY_SEC\u000120000\u0002', 20_000_000, TIMER, 0],
];
for (const [asked, afterMs, waitsIn, queueId] of delays) {
  test(`${asked.replaceAll('\u0001', '=').replaceAll('\u0002', ' ')}: delivered after ${afterMs} ms`, (t) => {
    const fixture = withTopic();
    const answer = fixture.send({ queueId: 2, properties: properties(asked) });
    t.is(answer.code, 0, answer.remark ?? '');
    t.is(answer.extFields['queueId'], '2');
    const [waiting] = stored(fixture, waitsIn, queueId);
    t.is(decodeProperties(waiting?.properties ?? '').get('REAL_TOPIC'), 'T');
    t.is(stored(fixture, 'T', 2).length, 0);
    const after = deliveredAfter(fixture, 2) ?? -1;
    t.true(after >= afterMs && after <= afterMs + 5, `after ${after} ms`);
    const [message] = stored(fixture, 'T', 2);
    t.is(message?.body.toString(), 'hello');
    t.is(decodeProperties(message?.properties ?? '').get('UNIQ_KEY'), KEY);
    t.is(message?.bornTimestamp, waiting?.bornTimestamp);
    t.is(fixture.group.timerIndex.size, 0);
    fixture.clock.advance(100_000);
    t.is(stored(fixture, 'T', 2).length, 1);
  });
}

const ordinary: readonly string[] = [
  'DELAY\u00010\u0002',
  'DELAY\u0001-1\u0002',
  `TIMER_DELIVER_MS\u0001${WALL - 60_000}\u0002`,
  'TIMER_DELAY_MS\u00010\u0002',
  'TIMER_OUT_MS\u00015\u0002',
  'MY_TIMER_NOTE\u00015\u0002',
];
for (const asked of ordinary) {
  test(`${asked.replaceAll('\u0001', '=').replaceAll('\u0002', ' ')}: delivered at once`, (t) => {
    const fixture = withTopic();
    t.is(fixture.send({ properties: properties(asked) }).code, 0);
    t.is(stored(fixture, 'T').length, 1);
  });
}

const illegal: readonly string[] = [
  'DELAY\u0001soon\u0002',
  'TIMER_DELAY_SEC\u0001x\u0002',
  'TIMER_DELAY_SEC\u00013456001\u0002',
  `TIMER_DELIVER_MS\u0001${WALL + 3_456_000_001}\u0002`,
  `TIMER_DELAY_MS\u0001${'9'.repeat(30)}\u0002`,
  `TIMER_DEL_UNIQKEY\u0001T+${KEY}\u0002TIMER_DELAY_SEC\u00015\u0002`,
];
for (const asked of illegal) {
  test(`${asked.replaceAll('\u0001', '=').replaceAll('\u0002', ' ')}: refused with 13`, (t) => {
    const fixture = withTopic();
    const answer = fixture.send({ properties: properties(asked) });
    t.is(answer.code, 13);
    t.truthy(answer.remark);
    t.is(fixture.group.queueTable.size, 0);
  });
}

test('a batch with a delayed message is refused, because its messages would be delivered at once', (t) => {
  for (const asked of ['DELAY\u00013\u0002', 'TIMER_DELAY_MS\u0001250\u0002']) {
    const fixture = withTopic();
    const body = encodeBatch([
      { flag: 0, body: Buffer.from('a'), properties: 'TAGS\u0001DELAYED\u0002' },
      { flag: 0, body: Buffer.from('b'), properties: properties(asked) },
    ]);
    const answer = fixture.ask(320, encodeSendHeaderV2(sendHeader({ batch: true })), body);
    t.is(answer.code, 13);
    t.is(stored(fixture, 'T').length, 0);
  }
});

test('a batch may contain messages whose delivery time has come', (t) => {
  const fixture = withTopic();
  const asked = properties(`TIMER_DELIVER_MS\u0001${WALL}\u0002`);
  const body = encodeBatch([{ flag: 0, body: Buffer.from('a'), properties: asked }]);
  t.is(fixture.ask(320, encodeSendHeaderV2(sendHeader({ batch: true })), body).code, 0);
  t.is(stored(fixture, 'T').length, 1);
});

test('a message can wait for 40 days, and not a second longer', (t) => {
  const fixture = withTopic();
  t.is(fixture.send({ properties: properties('TIMER_DELAY_SEC\u00013456000\u0002') }).code, 0);
  t.is(fixture.group.timerIndex.nextDue, 3_456_000_001);
  const refused = fixture.send({ properties: properties('TIMER_DELAY_SEC\u00013456001\u0002') });
  t.is(refused.code, 13);
  t.regex(refused.remark ?? '', /the max delay of 40 days$/);
});

test('a timer message can be recalled until it is due, by its handle alone', (t) => {
  const fixture = withTopic();
  const answer = fixture.send({ properties: properties('TIMER_DELAY_SEC\u000160\u0002') });
  const recallHandle = answer.extFields['recallHandle'] ?? '';
  t.like(decodeRecallHandle(recallHandle), { topic: 'T', brokerName: 'broker-a', messageId: KEY });
  const other = fixture.send({
    properties: `TIMER_DELAY_SEC\u000160\u0002UNIQ_KEY\u0001${KEY.replace('0', 'F')}\u0002`,
  });
  t.is(other.code, 0);
  t.is(fixture.ask(370, { topic: 'Unknown', recallHandle }).code, 604);
  t.is(fixture.ask(370, { topic: 'T', recallHandle: 'nonsense' }).code, 604);
  const recalled = fixture.ask(370, { topic: 'T', recallHandle });
  t.is(recalled.code, 0, recalled.remark ?? '');
  // Without the region, clients write no trace.
  t.deepEqual({ ...recalled.extFields }, { MSG_REGION: 'DefaultRegion', msgId: KEY });
  // The response may have been lost.
  t.is(fixture.ask(370, { topic: 'T', recallHandle }).code, 0);
  fixture.clock.advance(61_000);
  t.is(stored(fixture, 'T').length, 1);
  t.is(fixture.ask(370, { topic: 'T', recallHandle: other.extFields['recallHandle'] ?? '' }).code, 604);
});

function recall(fixture: ServerFixture, recallHandle: string): number {
  return fixture.ask(370, { topic: 'T', recallHandle }).code;
}

function bodiesIn(fixture: ServerFixture): string[] {
  return stored(fixture, 'T').map(({ body }) => body.toString());
}

for (const [what, secondMs] of [
  ['at different times', 66_000],
  ['at the same time', 60_000],
] as const) {
  test(`of two messages with one UNIQ_KEY that are due ${what}, exactly the recalled one is given up`, (t) => {
    const fixture = withTopic();
    t.is(fixture.send({ properties: properties('TIMER_DELAY_MS\u000160000\u0002') }, 'first').code, 0);
    const second = fixture.send(
      { properties: properties(`TIMER_DELAY_MS\u0001${secondMs}\u0002`) },
      'second',
    );
    t.is(fixture.send({ properties: properties('TIMER_DELAY_MS\u000160000\u0002') }, 'third').code, 0);
    for (let times = 0; times < 3; times += 1)
      t.is(recall(fixture, second.extFields['recallHandle'] ?? ''), 0);
    fixture.clock.advance(70_000);
    t.deepEqual(bodiesIn(fixture), ['first', 'third']);
  });
}

test('a handle in the form of RocketMQ recalls the messages of that id and topic that are due within a second', (t) => {
  const fixture = withTopic();
  fixture.group.addTopic('U');
  const send = (topic: string, seconds: number, body: string): RemotingCommand =>
    fixture.send({ topic, properties: properties(`TIMER_DELAY_SEC\u0001${seconds}\u0002`) }, body);
  const { timestamp } = decodeRecallHandle(send('T', 60, 'first').extFields['recallHandle'] ?? '');
  for (const [topic, seconds] of [
    ['T', 60],
    ['T', 62],
    ['U', 60],
  ] as const) {
    t.is(send(topic, seconds, `${topic} after ${seconds} s`).code, 0);
  }
  const handle = { topic: 'T', brokerName: 'broker-a', timestamp: timestamp - 500, messageId: KEY };
  const recallHandle = encodeRecallHandle({ ...handle, physicalOffset: null });
  t.is(Buffer.from(recallHandle, 'base64url').toString(), `v1 T broker-a ${timestamp - 500} ${KEY}`);
  t.is(recall(fixture, recallHandle), 0);
  fixture.clock.advance(70_000);
  t.deepEqual(bodiesIn(fixture), ['T after 62 s']);
  t.is(stored(fixture, 'U').length, 1);
});

test('a send that is repeated after its response was lost gets the handle of the stored message', (t) => {
  const fixture = withTopic();
  const header = {
    sysFlag: SysFlag.UNIQ_KEY_PER_SEND,
    properties: properties('TIMER_DELAY_MS\u000160000\u0002'),
  };
  const send = (): string => fixture.send(header).extFields['recallHandle'] ?? '';
  const first = send();
  fixture.clock.advance(3_000);
  t.is(send(), first);
  t.is(recall(fixture, first), 0);
  t.is(fixture.group.timerIndex.size, 0);
});

test('a message that was rewritten while it waits can be recalled, and no other one in its place', (t) => {
  const fixture = withTopic();
  const { group, clock } = fixture;
  const asked = properties('TIMER_DELAY_MS\u0001100000\u0002');
  const handles = ['first', 'second', 'third'].map((body) => {
    // The flag must not cause the rewritten record to end a transaction.
    const answer = fixture.send({ sysFlag: SysFlag.TRANSACTION_COMMIT, properties: asked }, body);
    return answer.extFields['recallHandle'] ?? '';
  });
  for (let times = 0; times < 2; times += 1) {
    group.heldLogTo = group.logRange().end;
    clock.advance(1_000);
    group.heldLogTo = 0;
    clock.advance(1_000);
  }
  t.is(group.timerIndex.size, 3);
  for (let times = 0; times < 2; times += 1) t.is(recall(fixture, handles[1] ?? ''), 0);
  clock.advance(100_000);
  t.deepEqual(bodiesIn(fixture).sort(), ['first', 'third']);
});

test('a timer message keeps long properties in any language', (t) => {
  const fixture = withTopic();
  const note = 'ü'.repeat(9_000);
  const asked = properties(`TIMER_DELAY_MS\u0001250\u0002note\u0001${note}\u0002`);
  t.is(fixture.send({ properties: asked }).code, 0);
  fixture.clock.advance(260);
  const delivered = decodeProperties(stored(fixture, 'T')[0]?.properties ?? '');
  t.is(delivered.get('note'), note);
  t.false(delivered.has('PROPERTIES_DROPPED'));
});

test('a message whose topic is deleted while it waits is dropped, others are delivered', (t) => {
  const fixture = withTopic();
  fixture.group.addTopic('Gone');
  t.is(fixture.send({ topic: 'Gone', properties: properties('DELAY\u00011\u0002') }).code, 0);
  t.is(fixture.send({ properties: properties('DELAY\u00011\u0002') }).code, 0);
  fixture.group.topicTable.delete('Gone');
  fixture.clock.advance(1_100);
  t.is(stored(fixture, 'T').length, 1);
  t.is(stored(fixture, 'Gone').length, 0);
  t.is(fixture.group.timerIndex.size, 0);
});

test('only the master delivers, and a new one delivers what is overdue', (t) => {
  const fixture = withTopic();
  t.is(fixture.send({ properties: properties('DELAY\u00011\u0002') }).code, 0);
  fixture.lead('n2', 2);
  fixture.clock.advance(60_000);
  t.is(stored(fixture, 'T').length, 0);
  fixture.lead('n1', 3);
  fixture.clock.advance(1);
  t.is(stored(fixture, 'T').length, 1);
});

test('messages that are not in memory any more are delivered in time and in order', (t) => {
  const fixture = withTopic();
  for (let i = 0; i < 30; i += 1)
    t.is(fixture.send({ properties: properties('DELAY\u00013\u0002') }, `m${i}`).code, 0);
  const { group, clock } = fixture;
  const { records } = group;
  let warm: readonly number[] = [];
  Object.assign(group.records, {
    readRecord: (address: number) => (warm.includes(address) ? records.readStoredRecord(address) : 'cold'),
  });
  clock.advance(9_900);
  t.true(group.fetches.length > 0);
  while (group.fetches.length > 0) {
    const { addresses, done } = group.fetches.shift() ?? { addresses: [], done: () => undefined };
    t.true(addresses.length <= 8);
    // The records are in memory only briefly.
    warm = addresses;
    done(null);
    warm = [];
    clock.endTurn();
  }
  clock.advance(105);
  t.deepEqual(
    stored(fixture, 'T').map(({ body }) => body.toString()),
    Array.from({ length: 30 }, (_, i) => `m${i}`),
  );
});

test('messages that hold up the deletion of old log are rewritten and keep their time', (t) => {
  const fixture = withTopic();
  for (let i = 0; i < 5; i += 1)
    t.is(fixture.send({ properties: properties('TIMER_DELAY_SEC\u0001100\u0002') }, `m${i}`).code, 0);
  const { group, clock } = fixture;
  const before = group.timerIndex.lowestAddress();
  group.heldLogTo = before + 1;
  clock.advance(3_000);
  t.is(group.timerIndex.size, 5);
  t.true(group.timerIndex.lowestAddress() > before);
  t.is(stored(fixture, TIMER).length, 6);
  group.heldLogTo = 0;
  clock.advance(96_990);
  t.is(stored(fixture, 'T').length, 0);
  clock.advance(20);
  t.deepEqual(
    stored(fixture, 'T')
      .map(({ body }) => body.toString())
      .sort(),
    ['m0', 'm1', 'm2', 'm3', 'm4'],
  );
});

test('a refused delivery is repeated, and one message that cannot be stored does not stop the others', (t) => {
  const fixture = withTopic();
  const { group, clock } = fixture;
  for (let i = 0; i < 3; i += 1)
    t.is(fixture.send({ properties: properties('DELAY\u00011\u0002') }, `m${i}`).code, 0);
  group.outcome = { type: 'refused', reason: 'disk-full', leader: 'n1' };
  clock.advance(5_000);
  t.is(stored(fixture, 'T').length, 0);
  group.outcome = { type: 'unknown', reason: 'not confirmed in time' };
  clock.advance(500);
  group.outcome = null;
  clock.advance(500);
  t.is(stored(fixture, 'T').length, 3);
});

// What happens to a message that its consumer sends back, by the number of attempts so far.
const retries: readonly [
  attempts: number,
  delayLevel: number,
  max: number | null,
  after: number | 'dead letter',
][] = [
  [0, 0, null, 10_000],
  [1, 0, null, 30_000],
  [5, 0, null, 240_000],
  [14, 0, null, 3_600_000],
  [15, 0, null, 7_200_000],
  [16, 0, null, 'dead letter'],
  [0, 1, null, 1_000],
  [0, 99, null, 7_200_000],
  [0, -1, null, 'dead letter'],
  [3, 0, 3, 'dead letter'],
  [20, 0, 30, 7_200_000],
  [0, 0, 0, 'dead letter'],
];
for (const [attempts, delayLevel, max, after] of retries) {
  test(`retry: ${attempts} attempts, level ${delayLevel}, maximum ${max}: ${after}`, (t) => {
    const fixture = withTopic();
    t.is(fixture.send({ reconsumeTimes: attempts, properties: properties('A\u0001b\u0002') }).code, 0);
    const answer = fixture.ask(36, {
      offset: fixture.firstMessage(),
      group: 'g',
      delayLevel: String(delayLevel),
      ...(max === null ? {} : { maxReconsumeTimes: String(max) }),
    });
    t.is(answer.code, 0, answer.remark ?? '');
    const target = after === 'dead letter' ? '%DLQ%g' : '%RETRY%g';
    if (after !== 'dead letter') {
      fixture.clock.advance(after - 1);
      t.is(stored(fixture, target).length, 0);
      fixture.clock.advance(5);
    }
    const [again] = stored(fixture, target);
    t.is(again?.reconsumeTimes, attempts + 1);
    t.is(again?.body.toString(), 'hello');
    const pairs = decodeProperties(again?.properties ?? Buffer.alloc(0));
    t.is(pairs.get('RETRY_TOPIC'), 'T');
    t.is(pairs.get('A'), 'b');
    t.is(pairs.get('DLQ_ORIGIN_TOPIC'), after === 'dead letter' ? 'T' : undefined);
    t.is(pairs.get('DLQ_ORIGIN_MESSAGE_ID'), after === 'dead letter' ? KEY : undefined);
  });
}

test('a consumer that sends its retry itself is given the delay that it asks for', (t) => {
  const fixture = withTopic();
  const asked = properties('RETRY_TOPIC\u0001T\u0002DELAY\u00014\u0002TRAN_MSG\u0001true\u0002');
  t.is(fixture.send({ topic: '%RETRY%g', reconsumeTimes: 2, properties: asked }).code, 0);
  fixture.clock.advance(29_999);
  t.is(stored(fixture, '%RETRY%g').length, 0);
  fixture.clock.advance(5);
  t.is(stored(fixture, '%RETRY%g')[0]?.reconsumeTimes, 2);
  t.is(fixture.send({ topic: '%RETRY%g', reconsumeTimes: 17, properties: asked }).code, 0);
  const [dead] = stored(fixture, '%DLQ%g');
  t.is(decodeProperties(dead?.properties ?? '').get('DLQ_ORIGIN_TOPIC'), 'T');
});

test('the levels of the configuration apply', (t) => {
  const fixture = withTopic({ messageDelayLevel: '3s 7s' });
  t.is(fixture.send({ properties: properties('DELAY\u00015\u0002') }).code, 0);
  t.is(stored(fixture, SCHEDULE, 1).length, 1);
  fixture.clock.advance(7_010);
  t.is(stored(fixture, 'T').length, 1);
});

test('a level above 18 has its own delay, and waits in the last queue that the topic has', (t) => {
  const fixture = withTopic({ messageDelayLevel: `${'1s '.repeat(18)}9s` });
  t.is(fixture.send({ properties: properties('DELAY\u000119\u0002') }).code, 0);
  t.is(stored(fixture, SCHEDULE, 17).length, 1);
  fixture.clock.advance(8_990);
  t.is(stored(fixture, 'T').length, 0);
  fixture.clock.advance(20);
  t.is(stored(fixture, 'T').length, 1);
});
