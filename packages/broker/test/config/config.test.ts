import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { scratchFolder } from '@ledgermq/harness';
import { parseConfig } from '../../src/config/config.ts';
import { BrokerError } from '../../src/errors.ts';
import { isExposed, secretOf } from '../../src/config/trust-config.ts';
import { requirePlainNames } from '../../src/node/membership/node-identity.ts';

function validConfig(): Record<string, unknown> {
  return {
    nodeId: 'n1',
    dataDir: 'data/n1',
    peerListen: '127.0.0.1:40911',
    adminListen: '127.0.0.1:18081',
    namesrvAddr: '127.0.0.1:9876;127.0.0.1:9877',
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
}

test('all errors of a configuration are reported together', (t) => {
  const error = t.throws(
    () => parseConfig({ ...validConfig(), nodeId: 'n9', maxMessageSize: 0, misspelt: true }),
    {
      instanceOf: BrokerError,
    },
  );
  t.is(error.code, 'CONFIG_INVALID');
  t.is(error.faults.length, 3);
  for (const name of ['nodeId', 'maxMessageSize', 'misspelt']) t.regex(error.message, new RegExp(name));
});

test('every secret that the configuration accepts can be used', (t) => {
  for (const clusterSecret of ['sixteen letters.', 'sixteen letters.\n\n a second one, longer \n']) {
    t.notThrows(() => secretOf(parseConfig({ ...validConfig(), clusterSecret })));
  }
});

test('a peer port that is reachable without authentication is detected', (t) => {
  const exposed = (change: Record<string, unknown>): boolean =>
    isExposed(parseConfig({ ...validConfig(), ...change }));
  const clusterSecret = 'sixteen letters.';
  t.false(exposed({}));
  t.true(exposed({ peerListen: '10.0.0.1:40911' }));
  t.true(exposed({ peerListen: '0.0.0.0:40911' }));
  t.false(exposed({ peerListen: '0.0.0.0:40911', clusterSecret }));
  t.true(exposed({ peerListen: '0.0.0.0:40911', clusterSecret, clusterSecretRequired: false }));
  t.false(exposed({ peerListen: '0.0.0.0:40911', peerTls: { cert: 'c', key: 'k', ca: 'a' } }));
  t.true(
    exposed({
      peerListen: '0.0.0.0:40911',
      peerTls: { cert: 'c', key: 'k', ca: 'a' },
      peerTlsRequired: false,
    }),
  );
});

test('a brokerName with spaces around it is refused, unless the group has data under that name', (t) => {
  const dataDir = scratchFolder(t);
  const groups = ['broker a', ' broker-b', 'broker-c\t'].map((brokerName) => ({ brokerName }));
  mkdirSync(join(dataDir, ' broker-b'));
  t.throws(() => requirePlainNames(dataDir, groups), {
    code: 'CONFIG_INVALID',
    message: 'configuration is invalid: brokerName "broker-c\\t" must not begin or end with a space',
  });
});
