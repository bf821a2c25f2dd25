import { LEDGERMQ, runCli, scratchFolder, until } from '@ledgermq/harness';
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@ledgermq/protocol/net';
import test from 'ava';
import { operatorWith } from './operator.ts';

test('up starts the groups and nodes that a cluster has now, and status and doctor agree', async (t) => {
  const data = scratchFolder(t);
  // Below the ports of outgoing connections.
  const port = randomInt(1_100, 1_700);
  const start = (
    ...args: string[]
  ): { printed(text: RegExp): Promise<boolean>; stop(): Promise<unknown> } => {
    const child = spawn(process.execPath, [LEDGERMQ, ...args]);
    const ended = once(child, 'exit');
    const stop = (): Promise<unknown> => (child.kill('SIGTERM'), ended);
    t.teardown(async () => void (await stop()));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (part) => (output += String(part)));
    const printed = (text: RegExp): Promise<boolean> =>
      until(() => text.test(output), String(text), 30_000).catch(() => t.fail(`${text} in ${output}`));
    return { printed, stop };
  };
  const operator = operatorWith(t, { NAMESRV_ADDR: `127.0.0.1:${port}` });
  const run = async (line: string): Promise<string> => (await operator.run(...line.split(' '))).stdout;
  const upArgs = ['up', '--groups', '2', '--port', String(port), '--data', data];

  let up = start(...upArgs);
  await up.printed(/is ready .*: 3 nodes, 2 broker groups/);
  await run('brokers add broker-x --grace 0s');
  await run('topics create orders --broker broker-x');
  await run('brokers retire broker-b --grace 0s --yes');

  const [peerListen, adminListen] = (await freePorts('127.0.0.1', 2)).map((one) => `127.0.0.1:${one}`);
  const n1 = JSON.parse(readFileSync(join(data, 'config', 'n1.json'), 'utf8')) as Record<string, unknown>;
  const { clusterSecretFile, proxyProtocolFrom } = n1;
  const own = { nodeId: 'n4', dataDir: join(data, 'n4'), brokerIP1: '127.0.0.1', peerListen, adminListen };
  const file = join(data, 'n4.json');
  const startN4 = async (more: object): Promise<ReturnType<typeof start>> => {
    writeFileSync(
      file,
      JSON.stringify({ ...own, clusterSecretFile, proxyProtocolFrom, join: n1['peerListen'], ...more }),
    );
    const node = start('broker', '--config', file);
    await until(async () => /^n4 +up/m.test(await run('nodes list')), 'n4 has joined');
    return node;
  };
  const careless = await startN4({ store: { retention: { fileReservedTime: 1 } } });
  const refused = await runCli(['nodes', 'replace', 'n3', 'n4', '-n', `127.0.0.1:${port}`]);
  t.regex(refused.stderr, /n4 has other settings than n\d: [\w.]*fileReservedTime is 1, not \d+\n[^]*--yes/);
  await careless.stop();
  const n4 = await startN4({});
  await run('nodes replace n3 n4');
  await run('transfer broker-a n4 --prefer');
  await up.printed(/n3 was removed/);
  await up.printed(/n4 \(elsewhere\)/);
  await Promise.all([up.stop(), n4.stop()]);

  up = start(...upArgs);
  await up.printed(/is ready .*: 2 nodes, 2 broker groups[^]*not run +n4 joined later/);
  await run('send orders hello');
  t.regex(await run('status'), /n4 does not respond/);
  await startN4({});
  // While a master moves back to n4, doctor warns of the members that do not follow it yet.
  await until(async () => {
    const lines = (await run('nodes list --json')).trim().split('\n');
    const nodes = lines.map((line) => JSON.parse(line) as Record<'masterOf' | 'preferredBy', string[]>);
    return nodes.every(({ masterOf, preferredBy }) => preferredBy.every((name) => masterOf.includes(name)));
  }, 'each master is on its preferred node');
  await until(async () => !/warning/.test(await run('status')), 'n4 is back');
  t.notRegex(await run('status'), /broker-b|n3/);
  t.notRegex(await run('doctor'), /^warning|broker-b|n3/m);
});
