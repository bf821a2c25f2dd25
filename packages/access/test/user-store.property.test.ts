import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import * as fc from 'fast-check';
import { SystemRandom } from '@ledgermq/platform';
import {
  AccessError,
  CredentialKeys,
  decodeRecordPage,
  encodeRecordPage,
  entryText,
  newsFor,
  policyEntry,
  UserRecords,
  UserStore,
  type PolicyEntry,
  type UserChange,
  type UserRecord,
} from '../src/index.ts';
import { accessLimits } from '../src/policy/limits.ts';

const [OLD, NEW] = ['the-old-key-0123456789', 'the-new-key-0123456789'];
const KEYS = new CredentialKeys(OLD);
const random = new SystemRandom();
const name = 'alice';

function store(keys: CredentialKeys = KEYS): UserStore {
  return new UserStore({ keys, random });
}

function allow(topic: string): PolicyEntry {
  return policyEntry({ resource: `Topic:${topic}`, actions: ['Pub'], decision: 'Allow' });
}

function change(at: UserStore, what: UserChange, now: number): UserRecord | null {
  const record = at.plan(what, now);
  if (record !== null) at.merge(record);
  return record;
}

/** Null if it is refused. */
function attempt(at: UserStore, what: UserChange, now: number): UserRecord | null {
  try {
    return change(at, what, now);
  } catch (error) {
    if (error instanceof AccessError) return null;
    throw error;
  }
}

function copy(from: UserStore, to: UserStore): void {
  const body = encodeRecordPage({ records: [...from.records.all()], more: false, ready: true });
  for (const record of decodeRecordPage(body).records) to.merge(record);
}

/** Secrets are named after the step that sets them. */
type Step = (secret: string) => UserChange;
const topic = fc.constantFrom('a', 'b');
const anyChange: fc.Arbitrary<Step> = fc.oneof(
  fc.constantFrom<Step>(
    (secret) => ({ type: 'create', name, fields: { secret } }),
    (secret) => ({ type: 'create', name, fields: { secret, type: 'Super' } }),
    (secret) => ({ type: 'update', name, fields: { secret } }),
    (secret) => ({ type: 'update', name, fields: { secret, keepPreviousSecret: true } }),
    () => ({ type: 'update', name, fields: { dropPreviousSecret: true } }),
    () => ({ type: 'update', name, fields: { status: 'disable' } }),
    () => ({ type: 'update', name, fields: { status: 'enable', quota: { connections: 5 } } }),
    () => ({ type: 'delete', name }),
    () => ({ type: 'revoke-all', name }),
  ),
  topic.chain((one) =>
    fc.constantFrom<Step>(
      () => ({ type: 'grant', name, entries: [allow(one)] }),
      () => ({ type: 'revoke', name, entry: allow(one) }),
    ),
  ),
);
const group = fc.nat(2);
const steps = fc.array(
  fc.record({ at: group, from: fc.option(group, { freq: 2 }), what: anyChange, clock: fc.nat(8) }),
  { maxLength: 25, size: 'max' },
);

test('groups that change a user at once, with any clocks, agree whatever the order of the records', async (t) => {
  const property = fc.property(steps, fc.iterator(fc.nat(), { minLength: Infinity }), (history, picks) => {
    const groups = [store(), store(), store()] as const;
    const records: UserRecord[] = [];
    for (const [i, { at, from, what, clock }] of history.entries()) {
      const here = groups[at] as UserStore;
      if (from !== null) copy(groups[from] as UserStore, here);
      if (clock === 0)
        here.seed({ name, secret: `initial${i}`, type: 'Super', policies: [allow('a')] }, i % 3);
      // Both the change alone and the whole user travel.
      records.push(...[attempt(here, what(`s${i}`), clock) ?? [], here.records.get(name) ?? []].flat());
    }
    const [shuffled, table] = [store(), new UserRecords()];
    const order = [...records, ...records].map((record) => ({ record, at: picks.next().value as number }));
    for (const { record } of order.sort((a, b) => a.at - b.at)) {
      shuffled.merge(record);
      const news = newsFor(table.get(name), record);
      if (news !== null && !table.merge(news)) return false;
    }
    for (const from of groups) for (const to of groups) copy(from, to);
    return groups.every(
      (one) =>
        isDeepStrictEqual(one.find(name), shuffled.find(name)) &&
        isDeepStrictEqual([...one.records.all()], [...table.all()]),
    );
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 150 }));
});

test('what was taken away comes back only by a later request for it, however far a group lags', async (t) => {
  const property = fc.property(steps, (history) => {
    const groups = [store(), store(), store()] as const;
    for (const one of groups)
      one.seed({ name, secret: 'initial', type: 'Normal', policies: [allow('a')] }, 1);
    const gone = new Set<string>();
    for (const [i, { at, from, what }] of history.entries()) {
      const here = groups[at] as UserStore;
      if (from !== null) copy(groups[from] as UserStore, here);
      const before = here.find(name);
      const request = what(`s${i}`);
      if (attempt(here, request, 100 * (i + 1)) === null) continue;
      for (const secret of before?.secrets ?? [])
        if (here.find(name)?.secrets.includes(secret) !== true) gone.add(secret);
      if (request.type === 'delete') gone.add('user');
      if (request.type === 'create') gone.delete('user');
      if (request.type === 'revoke') gone.add(request.entry.resource);
      if (request.type === 'delete' || request.type === 'revoke-all') gone.add('Topic:a').add('Topic:b');
      if (request.type === 'grant') gone.delete(request.entries[0]?.resource ?? '');
    }
    // A group that is added later, with the same files.
    const all = store();
    all.seed({ name, secret: 'initial', type: 'Normal', policies: [allow('a'), allow('b')] }, 5_000);
    for (const one of groups) copy(one, all);
    const user = all.find(name);
    const held =
      user === undefined ? [] : ['user', ...user.secrets, ...user.policies.map((one) => one.resource)];
    return !held.some((item) => gone.has(item));
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 300 }));
});

test('at one group, changes take effect in their order even if its clock runs backwards', (t) => {
  const users = store();
  const seen: string[] = [];
  users.onChange(({ after }) => {
    seen.push(
      after === undefined ? 'deleted' : [...after.secrets, ...after.policies.map(entryText)].join(' '),
    );
  });
  const rotate = (secret: string): UserChange => ({
    type: 'update',
    name,
    fields: { secret, keepPreviousSecret: true },
  });
  const create: UserChange = { type: 'create', name, fields: { secret: 'one' } };
  const changes: UserChange[] = [
    ...[create, create, rotate('two'), rotate('two')],
    { type: 'update', name, fields: { secret: 'two', type: 'Normal' } },
    { type: 'update', name, fields: { dropPreviousSecret: true } },
    rotate('three'),
    { type: 'update', name, fields: { secret: 'four' } },
    { type: 'grant', name, entries: [allow('a')] },
    { type: 'delete', name },
    create,
  ];
  changes.forEach((one, i) => change(users, one, 1_000 - i));
  t.deepEqual(seen, [
    'one',
    'two one',
    'two',
    'three two',
    'four',
    'four Allow Pub on Topic:a',
    'deleted',
    'one',
  ]);
  t.throws(() => users.plan({ ...create, fields: { secret: 'other' } }, 0), { message: /already exists/ });
  change(users, rotate('two'), 0);
  t.throws(() => users.plan(rotate('three'), 0), { message: /already has two passwords/ });
});

test('a secret opens only with its key and for its user, and survives the replacement of the key', (t) => {
  const sealed = KEYS.seal(name, 'größe', random);
  t.is(KEYS.open(name, sealed)?.secret, 'größe');
  t.not(KEYS.seal(name, 'größe', random), sealed);
  for (const text of ['', sealed.slice(4), `${sealed.startsWith('A') ? 'B' : 'A'}${sealed.slice(1)}`])
    t.is(KEYS.open(name, text), null);
  t.is(KEYS.open('bob', sealed), null);

  const [first, both] = [store(), store(new CredentialKeys(`${NEW}\r\n${OLD}\n`))];
  const complaints: string[] = [];
  const last = new UserStore({
    keys: new CredentialKeys(NEW),
    random,
    onUnreadable: (who) => complaints.push(who),
  });
  change(first, { type: 'create', name, fields: { secret: 'one' } }, 1);
  change(first, { type: 'update', name, fields: { secret: 'two', keepPreviousSecret: true } }, 2);
  copy(first, both);
  copy(first, last);
  t.deepEqual([last.find(name)?.secrets, last.unreadable, complaints], [[], 1, [name]]);
  const resealed = both.resealed(both.records.get(name) as UserRecord) as UserRecord;
  last.merge(resealed);
  copy(first, last);
  t.deepEqual([last.find(name)?.secrets, last.unreadable], [['two', 'one'], 0]);
  // Sealing again is no change: it loses against one that was made meanwhile.
  change(first, { type: 'update', name, fields: { secret: 'three' } }, 3);
  both.merge(resealed);
  copy(first, both);
  t.deepEqual(both.find(name)?.secrets, ['three']);
});

test('at its limit a user gets no further entry, but can lose them', (t) => {
  const users = store();
  const grant = (from: number, count: number): UserChange => {
    return { type: 'grant', name, entries: Array.from({ length: count }, (_, i) => allow(`t${from + i}`)) };
  };
  change(users, { type: 'create', name, fields: { secret: 'one' } }, 1);
  change(users, grant(0, 2_500), 1);
  t.throws(() => users.plan(grant(2_500, 500), 1), { code: 'limit', message: /recordBytesMax/ });
  t.true(users.records.bytes <= accessLimits.recordBytesMax);
  change(users, { type: 'revoke', name, entry: allow('t7') }, 1);
  t.is(users.find(name)?.policies.length, 2_499);
  change(users, { type: 'revoke-all', name }, 1);
  t.true(users.records.bytes < 1_000);
});

test('a page that is not well-formed is refused as a whole', (t) => {
  const cell = { key: 'exists', stamp: 1, revision: 0, value: 'yes' };
  const cells = [{ stamp: 2 ** 53 }, { stamp: 0.5 }, { revision: -1 }, { value: null }, { key: '\ud800' }];
  const records = [null, { name: '', cells: [cell] }, { name, cells: [] }];
  const pages = [...records, ...cells.map((fault) => ({ name, cells: [{ ...cell, ...fault }] }))];
  for (const text of ['', '[]', ...pages.map((record) => JSON.stringify({ records: [record], more: false }))])
    t.throws(() => decodeRecordPage(Buffer.from(text)), { instanceOf: AccessError }, text);
});
