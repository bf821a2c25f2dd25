import test from 'ava';
import {
  decodePage,
  decodeSubscriptionGroupTable,
  defaultSubscriptionGroup,
  encodePageRequest,
  FRAME_BYTES_MAX,
  GROUP_TABLE,
  plainTopic,
  TOPIC_TABLE,
  type DataVersion,
  type PagedTable,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { machineLimits } from '../../../src/machine/machine-limits.ts';
import { ServerFixture } from '../../server-fixture.ts';

function withGroups(count: number, attributes: Readonly<Record<string, string>> = {}): ServerFixture {
  const fixture = new ServerFixture();
  for (let at = 0; at < count; at += 1)
    fixture.group.tables.groups.put(
      { ...defaultSubscriptionGroup(`group-${at}`), attributes },
      { autoCreate: false, timestamp: 1 },
    );
  return fixture;
}

/** Reads as the Java client does, which stops one row before the end. */
function readPages<Row>(
  fixture: ServerFixture,
  code: number,
  table: PagedTable<Row>,
  betweenPages: () => void = () => undefined,
): Row[] {
  const rows: Row[] = [];
  let dataVersion: DataVersion | null = null;
  for (;;) {
    const request = encodePageRequest(table, { from: rows.length, countMax: 2_000, dataVersion });
    const { extFields, body } = fixture.ask(code, request);
    const page = decodePage(table, extFields, body);
    if (body.length > 2 ** 20) throw new Error(`a page has ${body.length} bytes`);
    if (page.dataVersion.counter !== (dataVersion ?? page.dataVersion).counter)
      throw new Error('the version changed');
    ({ dataVersion } = page);
    rows.push(...page.rows);
    if (rows.length >= page.total - 1) return rows;
    betweenPages();
  }
}

function readWhole(fixture: ServerFixture, code = 201, fields: Record<string, string> = {}): RemotingCommand {
  const opaque = fixture.request(code, fields);
  for (;;) {
    fixture.clock.endTurn();
    const response = fixture.connection.answer(opaque);
    if (response !== undefined) return response;
  }
}

test('the largest group table can be read in pages, and at once', (t) => {
  const count = machineLimits.subscriptionGroupsMax;
  const fixture = withGroups(count - 1);
  fixture.group.addGroup('special', { retryMaxTimes: 3, consumeEnable: false });
  const paged = readPages(fixture, 201, GROUP_TABLE);
  t.is(new Set(paged.map(({ groupName }) => groupName)).size, count);
  const { body } = readWhole(fixture);
  t.true(body.length < FRAME_BYTES_MAX);
  const whole = decodeSubscriptionGroupTable(body);
  t.is(whole.length, count);
  t.deepEqual([whole.at(0), whole.at(-1)], [paged.at(0), paged.at(-1)]);
  t.like(whole.at(-1), { groupName: 'special', retryMaxTimes: 3, consumeEnable: false });
});

test('no page leaves a single row behind', (t) => {
  for (const count of [0, 1, 1_000, 1_001, 1_002])
    t.is(readPages(withGroups(count), 201, GROUP_TABLE).length, count);
});

test('large rows make short pages, and a table that fits into no frame is refused', (t) => {
  const attributes = Object.fromEntries(Array.from({ length: 60 }, (_, at) => [`a${at}`, 'x'.repeat(1_000)]));
  const fixture = withGroups(270, attributes);
  t.is(readPages(fixture, 201, GROUP_TABLE).length, 270);
  t.regex(readWhole(fixture).remark ?? '', /ask for pages/);
});

test('a reader finishes while groups and their retry topics are created', (t) => {
  const fixture = withGroups(2_500);
  let created = 0;
  const create = (): void => fixture.group.addGroup(`new-${(created += 1)}`);
  t.is(readPages(fixture, 201, GROUP_TABLE, create).length, 2_500);
  const topics = 3 + 2_500 + created;
  t.is(readPages(fixture, 21, TOPIC_TABLE, create).length, topics);
});

test('a version that another replica issued leads to the first page, and illegal numbers are refused', (t) => {
  const fixture = withGroups(10);
  const dataVersion = { ...fixture.group.groups.dataVersion, stateVersion: 77 };
  const { extFields, body } = fixture.ask(
    201,
    encodePageRequest(GROUP_TABLE, { from: 5, countMax: 2, dataVersion }),
  );
  const page = decodePage(GROUP_TABLE, extFields, body);
  t.deepEqual(
    page.rows.map(({ groupName }) => groupName),
    ['group-0', 'group-1'],
  );
  t.notDeepEqual(page.dataVersion, dataVersion);
  for (const fields of [
    { groupSeq: '-1' },
    { groupSeq: '0', maxGroupNum: '0' },
    { groupSeq: '0', dataVersion: '[' },
  ])
    t.is(fixture.ask(201, fields).code, 1);
});

test('topics that fit into no frame are read in pages, and refused at once', (t) => {
  const fixture = new ServerFixture();
  const attributes = Object.fromEntries(Array.from({ length: 60 }, (_, at) => [`a${at}`, 'x'.repeat(1_000)]));
  for (let at = 0; at < 270; at += 1)
    fixture.group.topicTable.set(`t${at}`, { ...plainTopic(`t${at}`, 1, 6), attributes });
  t.is(readPages(fixture, 21, TOPIC_TABLE).filter(({ attributes: { a0 } }) => a0 !== undefined).length, 270);
  t.regex(readWhole(fixture, 21).remark ?? '', /ask for pages \(topicSeq\)/);
});

test('offsets and their statistics are complete until they fit into no frame, and are then refused', (t) => {
  const fixture = new ServerFixture();
  const topic = 't'.repeat(127);
  fixture.group.addTopic(topic, 1);
  let count = 0;
  const growTo = (rows: number): void => {
    for (; count < rows; count += 1) {
      const group = String(count).padStart(248, 'g');
      fixture.group.tables.offsets.commit({ group, topic, queueId: 0, offset: 0 }, false);
    }
  };
  const table = (code: number): RemotingCommand => readWhole(fixture, code, { isOrder: 'false' });
  growTo(1_000);
  const { offsetTable } = JSON.parse(table(43).body.toString()) as { offsetTable: object };
  t.is(Object.keys(offsetTable).length, 1_000);
  t.is(
    table(317)
      .body.toString()
      .match(/"brokerOffset"/g)?.length,
    1_000,
  );
  growTo(40_900);
  for (const code of [43, 317]) t.regex(table(code).remark ?? '', /do not fit into one response.*\(208\)/);
});
