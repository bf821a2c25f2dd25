import test from 'ava';
import { describeFault, readBrokerSettings } from '../src/index.ts';

const required = {
  nodeId: 'n1',
  dataDir: 'data/n1',
  peerListen: '127.0.0.1:40911',
  adminListen: '127.0.0.1:18081',
  peers: [
    { id: 'n1', peerAddress: '127.0.0.1:40911' },
    { id: 'n2', peerAddress: '127.0.0.1:40912' },
  ],
  groups: [
    {
      brokerName: 'broker-a',
      members: [
        { id: 'n1', listenAddress: '127.0.0.1:10911' },
        { id: 'n2', listenAddress: '127.0.0.1:10921' },
      ],
      preferredLeader: 'n1',
    },
  ],
};

function faultsOf(change: object): string[] {
  return readBrokerSettings({ ...required, ...change }).faults.map(describeFault);
}

test('missing settings get their defaults, and the result is deeply frozen', (t) => {
  const { settings, faults } = readBrokerSettings(required);
  t.deepEqual(faults, []);
  t.is(settings?.brokerClusterName, 'DefaultCluster');
  t.is(settings?.bindAddress, null);
  t.is(settings?.groups[0]?.members[1]?.joining, false);
  t.is(settings?.store.retention.fileReservedTime, 72);
  t.is(settings?.addressQuotas.groupsMax, 20_000);
  for (const part of [settings, settings?.groups[0]?.members, settings?.store.retention]) {
    t.true(Object.isFrozen(part));
  }
});

test('all errors are reported together, with path, value and allowed values', (t) => {
  const { settings, faults } = readBrokerSettings({
    ...required,
    nodeId: 'n9',
    dataDir: undefined,
    brokerIP1: 'local host',
    peerListen: 'nowhere',
    maxMessageSize: '4M',
    flushDiskType: 'NO_FLUSH',
    autoCreateTopicEnable: 1,
    limits: { connectionsMax: 0 },
    store: { retention: { deleteWhen: '04;24' } },
    adminAllowedHosts: ['', 'ok'],
    peerTls: { cert: 'c', key: 'k' },
  });
  t.is(settings, null);
  t.deepEqual(faults.map(describeFault).sort(), [
    'adminAllowedHosts[0] must be a non-empty string, not ""',
    'autoCreateTopicEnable must be true or false, not 1',
    'brokerIP1 must be an IP address or a host name, not "local host"',
    'dataDir must be a non-empty string; it is missing',
    'flushDiskType must be one of SYNC_FLUSH, ASYNC_FLUSH, not "NO_FLUSH"',
    'limits.connectionsMax must be a whole number from 1 to 1000000, not 0',
    'maxMessageSize must be a whole number from 1 to 32505856, not "4M"',
    'nodeId must be the id of one of the peers, not "n9"',
    'peerListen must be an address "host:port", not "nowhere"',
    'peerTls.ca must be the name of a PEM file; it is missing',
    'store.retention.deleteWhen must be hours from 00 to 23 separated by ";", not "04;24"',
  ]);
});

test('an unknown name is an error that suggests the most similar known one', (t) => {
  t.deepEqual(faultsOf({ maxMesageSize: 1 }), [
    'maxMesageSize is not a setting; did you mean maxMessageSize?',
  ]);
  t.deepEqual(faultsOf({ fileReservedTime: 48 }), [
    'fileReservedTime is not a setting; did you mean store.retention.fileReservedTime?',
  ]);
  t.deepEqual(faultsOf({ limits: { colour: 1 } }), ['limits.colour is not a setting']);
  const [peer] = required.peers;
  t.deepEqual(faultsOf({ peers: [{ ...peer, peerAdress: 'x' }, required.peers[1]] }), [
    'peers[0].peerAdress is not a setting; did you mean peers[0].peerAddress?',
  ]);
  // Property names that every object inherits.
  t.is(faultsOf(JSON.parse('{"__proto__": {}, "constructor": 1}') as object).length, 2);
});

test('a setting that no longer exists is an error that names its successor, whatever its value', (t) => {
  const file = {
    sendParkMs: 'long',
    limits: { frameBytesMax: 1, connectionsMax: 7 },
    raft: { tickMs: 250, electionTimeoutTicks: 4 },
    store: { derived: { queueCountMax: 5 } },
  };
  t.is(readBrokerSettings({ ...required, ...file }).settings, null);
  t.deepEqual(faultsOf(file), [
    'sendParkMs is no longer a setting: it has no successor, so remove it',
    'limits.frameBytesMax is no longer a setting: use maxMessageSize, which may be up to 31 MiB',
    'raft.tickMs is no longer a setting: use raft.electionTimeoutTicks alone, in ticks of 50 ms',
    'store.derived is no longer a setting: it has no successor, so remove it',
  ]);
});

test('a rate for cold reads applies to an idle event loop too, unless the file says otherwise', (t) => {
  const percentOf = (limits: object): number | undefined =>
    readBrokerSettings({ ...required, limits }).settings?.limits.coldReadBusyPercent;
  t.deepEqual(
    [
      {},
      { coldReadYieldsAt: 9 },
      { coldReadBytesPerSecond: 9 },
      { coldReadYieldsAt: 9, coldReadBusyPercent: 50 },
    ].map(percentOf),
    [80, 0, 0, 50],
  );
});

test('secrets and tokens are validated, given only once, and never shown', (t) => {
  const secret = 'sixteen letters.';
  const token = 'sixteen-letters-';
  t.deepEqual(faultsOf({ clusterSecret: secret, adminToken: token }), []);
  const faulty = faultsOf({ clusterSecret: 'too short', adminToken: 'several short words' });
  t.deepEqual(faulty.length, 2);
  t.false(/too short|several/.test(faulty.join()));
  t.deepEqual(
    faultsOf({ clusterSecret: secret, clusterSecretFile: 'f', adminToken: token, adminTokenFile: 'g' }),
    [
      'clusterSecretFile must be null when clusterSecret is given, not "f"',
      'adminTokenFile must be null when adminToken is given, not "g"',
    ],
  );
});

test('members, groups and peers must be consistent', (t) => {
  const groups = [
    { brokerName: 'a', members: [{ id: 'n7', listenAddress: 'h:1' }], preferredLeader: 'n1' },
    {
      brokerName: 'a',
      members: [
        { id: 'n1', listenAddress: 'h:1', joining: true },
        { id: 'n1', listenAddress: 'h:2', joining: true },
      ],
    },
  ];
  t.deepEqual(faultsOf({ groups }), [
    'groups[1].brokerName must be a name that no other group has, not "a"',
    'groups[0].members[0].id must be the id of one of the peers, not "n7"',
    'groups[0].preferredLeader must be the id of one of the members, or null, not "n1"',
    'groups[1].members[1].id must be a node named only once, not "n1"',
    'groups[1].members must be a list with a member that is not joining, not ["n1","n1"]',
  ]);
  t.deepEqual(faultsOf({ peers: [...required.peers, ...required.peers] }).length, 2);
});

test('a group has either one fixed master and slaves, or no roles', (t) => {
  const rolesOf = (...roles: (string | null)[]): object => ({
    groups: [
      {
        brokerName: 'broker-a',
        members: roles.map((brokerRole, i) => ({
          id: `n${i + 1}`,
          listenAddress: `127.0.0.1:${10911 + i}`,
          brokerRole,
        })),
      },
    ],
  });
  t.deepEqual(faultsOf(rolesOf('SYNC_MASTER', 'SLAVE')), []);
  t.deepEqual(faultsOf(rolesOf(null, null)), []);
  t.deepEqual(faultsOf(rolesOf('ASYNC_MASTER', null)), [
    'groups[0].members must be a list with a brokerRole for each member, or for none, not ["ASYNC_MASTER",null]',
  ]);
  t.deepEqual(faultsOf(rolesOf('SLAVE', 'SLAVE')), [
    'groups[0].members must be a list with exactly one master, not ["SLAVE","SLAVE"]',
  ]);
});

test('an unused group can be kept forever, but cannot expire within minutes', (t) => {
  t.deepEqual(faultsOf({ idleGroupWithOffsetsExpiryMs: 0 }), []);
  t.deepEqual(faultsOf({ idleGroupWithOffsetsExpiryMs: 600_000 }), []);
  t.is(faultsOf({ idleGroupWithOffsetsExpiryMs: 599_999 }).length, 1);
});

for (const value of [undefined, null, 5, 'text', [], {}]) {
  test(`${JSON.stringify(value) ?? 'undefined'} is not a valid configuration`, (t) => {
    const { settings, faults } = readBrokerSettings(value);
    t.is(settings, null);
    t.true(faults.length > 0);
  });
}
