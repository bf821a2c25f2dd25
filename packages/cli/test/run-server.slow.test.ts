import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { runCli, scratchFolder, startCli } from '@ledgermq/harness';

async function isOpen(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return new Promise((resolve) => {
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
  }).then((open) => {
    socket.destroy();
    return open === true;
  });
}

function brokerConfig(directory: string): string {
  const file = join(directory, 'broker.json');
  const config = {
    nodeId: 'n1',
    dataDir: join(directory, 'data'),
    peerListen: '127.0.0.1:0',
    adminListen: '127.0.0.1:0',
    namesrvAddr: '127.0.0.1:1',
    peers: [{ id: 'n1', peerAddress: '127.0.0.1:40911' }],
    groups: [{ brokerName: 'broker-a', members: [{ id: 'n1', listenAddress: '127.0.0.1:0' }] }],
  };
  writeFileSync(file, JSON.stringify(config));
  return file;
}

test('kill -9 of `ledgermq namesrv` ends the name server', async (t) => {
  const server = startCli(['namesrv', '--listen', '127.0.0.1:0', '--data', scratchFolder(t)], {}, t);
  const port = Number((await server.printed(/"port":(\d+).*"msg":"ready"/))[1]);
  t.true(await isOpen(port));
  await server.stop('SIGKILL');
  t.false(await isOpen(port));
});

test('kill -9 of `ledgermq broker` ends the node, and SIGTERM stops it gracefully', async (t) => {
  const config = brokerConfig(scratchFolder(t));
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    const server = startCli(['broker', '--config', config], {}, t);
    const port = Number((await server.printed(/"adminPort":(\d+)/))[1]);
    t.true(await isOpen(port));
    t.deepEqual(await server.stop(signal), signal === 'SIGTERM' ? [0, null] : [null, 'SIGKILL']);
    t.false(await isOpen(port));
  }
});

test('--help of a server lists its options', async (t) => {
  const broker = await runCli(['broker', '--help']);
  t.is(broker.code, 0);
  t.regex(broker.stdout, /-c, --config <file>/);
  const namesrv = await runCli(['namesrv', '--help']);
  t.is(namesrv.code, 0);
  t.regex(namesrv.stdout, /--broker-expiry-ms <value>[^]*default: 120000/);
});

test('the exit code is that of the server', async (t) => {
  const [badConfig, badOption] = await Promise.all([
    runCli(['broker', '--config', '/nowhere.json']),
    runCli(['namesrv', '--nonsense', '1']),
  ]);
  t.deepEqual([badConfig.code, badOption.code], [2, 2]);
});
