import test from 'ava';
import {
  describeFault,
  gatewayTls,
  printableSettings,
  readBrokerConfiguration,
  readNamesrvSettings,
} from '../src/index.ts';

const FILES = ['tls.server.certPath=s.pem', 'tls.server.keyPath=s.key'];
const TLS = { mode: 'enforcing', cert: 's.pem', key: 's.key', ca: null, clientAuth: 'none' } as const;
const machine = { hostName: 'h', address: '10.0.0.1', homeDir: '/home/mq' };
const fileOf = (lines: readonly string[]) => ({ name: 'f', bytes: Buffer.from(lines.join('\n')) });

/** As a node and as a name server read them. */
function readings(lines: readonly string[]) {
  const file = fileOf([...lines, 'listenPort=10911']);
  return [
    readBrokerConfiguration({ file, namesrvAddr: null, environment: {}, machine }),
    readNamesrvSettings([], {}, file),
  ] as const;
}

test("RocketMQ's TLS properties take effect", (t) => {
  const cases: readonly (readonly [readonly string[], object | null])[] = [
    [['tls.test.mode.enable=false', 'useTLS=false', 'tls.server.keyPassword=', 'tls.client.certPath='], null],
    [FILES, { ...TLS, mode: 'permissive' }],
    [['tls.cert=s.pem', 'tls.key=s.key', 'tls.enable=true'], TLS],
    [
      [
        ...FILES,
        ...['tls.server.mode=enforcing', 'useTLS=true', 'tls.server.need.client.auth=require'],
        ...[
          'tls.server.trustCertPath=ca.pem',
          'tls.client.trustCertPath=ca.pem',
          'tls.client.certPath=s.pem',
        ],
        ...['tls.server.authClient=true', 'tls.client.authServer=true'],
      ],
      { ...TLS, ca: 'ca.pem', clientAuth: 'required' },
    ],
  ];
  for (const [lines, tls] of cases) {
    for (const { settings, faults, remarks } of readings(lines))
      t.deepEqual<unknown, unknown>([settings?.tls, faults, remarks], [tls, [], []], lines.join());
  }
});

test('those that cannot take effect stop the start', (t) => {
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [['tls.server.mode=enforcing'], /tls\.cert must be a PEM file in the mode enforcing; it is missing/],
    [['tls.server.mode=on', ...FILES], /f:1: tls\.mode must be one of/],
    [['tls.server.need.client.auth=optional', ...FILES], /tls\.ca must be a PEM file when clients/],
    [['tls.test.mode.enable=true', ...FILES], /f:1: tls\.test\.mode\.enable must be false/],
    [['tls.server.keyPassword=hunter2', ...FILES], /f:1: tls\.server\.keyPassword is not supported/],
    [['tls.config.file=/etc/tls.properties'], /f:1: tls\.config\.file is not read/],
    [[...FILES, 'tls.client.certPath=c.pem'], /f:3: tls\.client\.certPath differs from line 1/],
    [['tls.enable=true', ...FILES], /f:1: tls\.enable needs tls\.server\.mode=enforcing/],
    [['tls.mode=enforcing', 'tls.server.mode=disabled', ...FILES], /may be set only once/],
    [['tls.ciphers=x', ...FILES], /f:1: tls\.ciphers is not known/],
    [
      ['tls.cert=s.pem', 'tls.key=-----BEGIN PRIVATE KEY----- hunter2'],
      /tls\.key must be the name of a PEM file/,
    ],
  ];
  for (const [lines, fault] of cases) {
    for (const { settings, faults } of readings(lines)) {
      t.is(settings, null, lines.join());
      t.regex(faults.map(describeFault).join(), fault);
      t.notRegex(faults.map(describeFault).join(), /hunter2/);
    }
  }
});

test('the printed configuration is read as the same', (t) => {
  const [{ settings }] = readings(FILES);
  const file = fileOf([printableSettings(settings!)]);
  t.deepEqual(
    readBrokerConfiguration({ file, namesrvAddr: null, environment: {}, machine }).settings,
    settings,
  );
});

test('options replace single parts of the setting', (t) => {
  const file = fileOf([JSON.stringify({ tls: TLS })]);
  const changed = { ...TLS, key: 'own.key', ca: 'ca.pem', clientAuth: 'optional' } as const;
  const words = ['--tls-key', 'own.key', '--tls-ca', 'ca.pem', '--tls-client-auth', 'optional'];
  t.deepEqual(readNamesrvSettings(words, {}, file).settings?.tls, changed);
  t.deepEqual(
    gatewayTls(TLS, { 'tls-key': 'own.key', 'tls-ca': 'ca.pem', 'tls-client-auth': 'optional' }),
    changed,
  );
  t.is(gatewayTls(null, {}), null);
  const missing = '--tls-key must be a PEM file in the mode enforcing; it is missing';
  t.deepEqual(readNamesrvSettings(['--tls-cert', 's.pem']).faults.map(describeFault), [missing]);
  t.throws(() => gatewayTls(null, { 'tls-cert': 's.pem' }), { message: missing });
});
