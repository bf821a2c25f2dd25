import { BlockList, isIPv6 } from 'node:net';
import test from 'ava';
import * as fc from 'fast-check';
import {
  AccessError,
  Action,
  checkSecret,
  checkUserName,
  createUser,
  decide,
  entryText,
  parseActions,
  parseResource,
  policyEntry,
  userFromInfo,
  userToAcl,
  userToInfo,
} from '../src/index.ts';
import { decodeAclInfo, decodeUserInfo, encodeAclInfo, encodeUserInfo } from '@ledgermq/protocol';

const ACTIONS = ['Pub', 'Sub', 'Get', 'Delete'];
const NAMES = ['a', 'ab', 'abc', 'b'];
const RESOURCES = ['Topic', 'Group'].flatMap((type) => NAMES.map((name) => `${type}:${name}`));
const NETWORKS = ['10.0.0.7', '10.0.0.9/8', '10.1.0.0/16', '0.0.0.0/0', '2001:db8::/32', '::1'];
const HOSTS = [
  '10.0.0.7',
  '::ffff:10.0.0.7',
  '10.1.255.255',
  '11.0.0.0',
  '2001:db8:0:1::5',
  '2001:db9::',
  '::1',
];

const entry = fc.record({
  policyType: fc.constantFrom('Custom', 'Default'),
  resource: fc.constantFrom('*', 'Topic:*', 'Group:*', ...RESOURCES, ...RESOURCES.map((text) => `${text}*`)),
  actions: fc.oneof(fc.constant<string[]>(['All']), fc.subarray(ACTIONS, { minLength: 1 })),
  sourceIps: fc.oneof(fc.constant<string[]>([]), fc.subarray(NETWORKS, { maxLength: 2 })),
  decision: fc.constantFrom('Allow', 'Deny'),
});
type Entry = typeof entry extends fc.Arbitrary<infer Value> ? Value : never;

function contains(network: string, host: string): boolean {
  const [address = '', bits = isIPv6(address) ? '128' : '32'] = network.split('/');
  const list = new BlockList();
  list.addSubnet(address, Number(bits), isIPv6(address) ? 'ipv6' : 'ipv4');
  return list.check(host, isIPv6(host) ? 'ipv6' : 'ipv4');
}

/** The rules of ACL 2.0, word by word. */
function model(entries: readonly Entry[], actions: string[], resource: string, host: string): Entry[] {
  const matching = entries.filter(
    (one) =>
      (one.resource.endsWith('*')
        ? resource.startsWith(one.resource.slice(0, -1))
        : one.resource === resource) &&
      one.actions.some((action) => action === 'All' || actions.includes(action)) &&
      (one.sourceIps.length === 0 || one.sourceIps.some((network) => contains(network, host))),
  );
  const custom = matching.filter(({ policyType }) => policyType === 'Custom');
  const candidates = custom.length > 0 ? custom : matching;
  const rank = (one: Entry): number => (one.resource.endsWith('*') ? one.resource.length : Infinity);
  return candidates.filter((one) => rank(one) === Math.max(...candidates.map(rank)));
}

test('the decision and its entry are those of a naive model', async (t) => {
  const request = fc.tuple(
    fc.subarray(ACTIONS, { minLength: 1, maxLength: 2 }),
    fc.constantFrom(...RESOURCES),
    fc.constantFrom(...HOSTS),
  );
  const property = fc.property(fc.array(entry, { maxLength: 20, size: 'max' }), request, (entries, asked) => {
    const [actions, resource, host] = asked;
    const user = createUser({ name: 'alice', policies: entries.map(policyEntry) });
    const decision = decide(user, parseActions(actions), parseResource(resource), host);
    const best = model(entries, actions, resource, host);
    const allowed = best.length > 0 && best.every((one) => one.decision === 'Allow');
    const deciding = decision.entry === null ? undefined : entries[user.policies.indexOf(decision.entry)];
    return (
      decision.allowed === allowed && (deciding === undefined ? best.length === 0 : best.includes(deciding))
    );
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1_500 }));
});

test('a Super user may do everything, a disabled one nothing, and an unknown address only meets denials', (t) => {
  const orders = parseResource('Topic:orders');
  const from = (decision: string, resource: string) =>
    policyEntry({ resource, actions: ['All'], sourceIps: ['10.0.0.0/8'], decision });
  const everywhere = policyEntry({ resource: '*', actions: ['All'], decision: 'Allow' });
  const reasonOf = (fields: Partial<Parameters<typeof createUser>[0]>, host: string): string => {
    const decision = decide(createUser({ name: 'alice', ...fields }), Action.Pub, orders, host);
    return decision.entry === null ? decision.reason : entryText(decision.entry);
  };
  t.is(reasonOf({ type: 'Super', policies: [from('Deny', '*')] }, '10.0.0.1'), 'super');
  t.is(reasonOf({ type: 'Super', status: 'disable' }, '10.0.0.1'), 'disabled');
  t.is(reasonOf({ policies: [from('Allow', '*')] }, ''), 'no-entry');
  t.is(
    reasonOf({ policies: [everywhere, from('Deny', 'Topic:*')] }, ''),
    'Deny All on Topic:* from 10.0.0.0/8',
  );
});

test('a user is the same after its way through the bodies', async (t) => {
  await fc.assert(
    fc.property(fc.array(entry), (entries) => {
      const policies = entries.map(policyEntry).sort((a, b) => a.policyType.localeCompare(b.policyType));
      const user = createUser({ name: 'größe', secrets: ['s"\\3'], policies, quota: { connections: 3 } });
      const info = decodeUserInfo(encodeUserInfo(userToInfo(user, true)));
      t.deepEqual(userFromInfo(info, decodeAclInfo(encodeAclInfo(userToAcl(user)))), user);
    }),
    { numRuns: 30 },
  );
});

test('what RocketMQ would drop or misread is refused', (t) => {
  const valid = { resource: 'topic:orders', actions: ['pub', ' SUB'], sourceIps: [''], decision: 'allow' };
  t.is(entryText(policyEntry(valid)), 'Allow Pub,Sub on Topic:orders');
  const resources = ['', 'orders', 'Topic:', 'Queue:a', 'Topic:a*b', 'Topic:a b', 'Topic:a,Group:b', '*:a'];
  const faults = [
    ...[...resources, `Topic:${'x'.repeat(256)}`].map((resource) => ({ resource })),
    ...[[], ['Any'], ['Pub', 'Publish']].map((actions) => ({ actions })),
    ...['10.0.0.*', '10.0.0.0/33', 'host', '::/129', '10.0.0.1/'].map((one) => ({ sourceIps: [one] })),
    { sourceIps: Array.from({ length: 65 }, (_, i) => `10.0.0.${i}`) },
    { decision: '' },
    { policyType: 'Role' },
  ];
  for (const fault of faults)
    t.throws(() => policyEntry({ ...valid, ...fault }), { instanceOf: AccessError }, JSON.stringify(fault));
  for (const name of ['', 'a b', 'a/b', 'a,b', 'a\n', '\ud800', 'x'.repeat(129)])
    t.throws(() => checkUserName(name), { instanceOf: AccessError });
  for (const secret of [' ', 'hunter2\n', 'hunter2'.repeat(40)])
    t.notRegex(t.throws(() => checkSecret(secret)).message, /hunter2/);
  t.notRegex(t.throws(() => decodeUserInfo(Buffer.from('{"password":hunter2}'))).message, /hunter2/);
});
