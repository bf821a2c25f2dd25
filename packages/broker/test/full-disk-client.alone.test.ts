import { statSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import test from 'ava';
import { until } from '@ledgermq/harness';
import { decodeKvTable } from '@ledgermq/protocol';
import { ask } from './node/admin/http-answer.ts';
import { RESERVE_BYTES, SocketNode } from './socket-node.ts';

const SERVICE_NOT_AVAILABLE = 14;
/** Sends must succeed again within this time after space is available. */
const RESUME_MS = 5_000;

/** Resolves after the node's next check of the disk space. */
function nextLook({ disk }: SocketNode): Promise<void> {
  return new Promise((resolve) => {
    const totalBytes = disk.totalBytes.bind(disk);
    disk.totalBytes = (directory) => {
      disk.totalBytes = totalBytes;
      resolve();
      return totalBytes(directory);
    };
  });
}

/** Fills the disk, which reports its former free space until the result is called. That resolves when the node knows. */
function fillUnnoticed(node: SocketNode): () => Promise<void> {
  const { disk } = node;
  const freeBytes = disk.freeBytes.bind(disk);
  const formerBytes = freeBytes('');
  node.leaveRoom(0);
  // The node asks about its directory; the disk asks itself about each file that grows.
  disk.freeBytes = (path) => (statSync(path).isDirectory() ? formerBytes : freeBytes(path));
  return async () => {
    disk.freeBytes = freeBytes;
    // One of them may be the check for retention.
    await nextLook(node);
    await nextLook(node);
  };
}

test('on a full disk sends are rejected, pulls succeed, and sends resume automatically', async (t) => {
  const node = await SocketNode.start(t);
  const stored: string[] = [];
  for (let i = 0; i < 5; i += 1) {
    await node.sendStored(`m${i}`);
    stored.push(`m${i}`);
  }
  node.leaveRoom(RESERVE_BYTES - 1);
  for (let i = 0; ; i += 1) {
    const answer = await node.send(`until refused ${i}`);
    if (answer.code !== 0) {
      t.is(answer.code, SERVICE_NOT_AVAILABLE);
      t.regex(answer.remark ?? '', /disk/);
      break;
    }
    stored.push(`until refused ${i}`);
    await delay(20);
  }
  for (let i = 0; i < 20; i += 1) t.is((await node.send(`refused ${i}`)).code, SERVICE_NOT_AVAILABLE);
  t.deepEqual(await node.pullAll(), stored, 'reads go on, and nothing that was refused is there');
  t.is((await node.ask(30, { topic: 'T', queueId: '0' })).extFields['offset'], String(stored.length));

  node.freeRoom();
  const freedAt = performance.now();
  const answer = await node.sendStored('after');
  t.true(performance.now() - freedAt <= RESUME_MS);
  t.is(answer.extFields['queueOffset'], String(stored.length));
  t.deepEqual(await node.pullAll(), [...stored, 'after']);
  t.deepEqual(node.fatal, []);
});

test('entries that the log accepted before the disk was full are written and answered when there is space', async (t) => {
  const node = await SocketNode.start(t, { diskCheckMs: 10 });
  await node.sendStored('before');
  const reveal = fillUnnoticed(node);
  // Until the node notices, it accepts a send, which is neither answered nor lost.
  const codes: number[] = [];
  const answered = node.send('taken').then(({ code }) => codes.push(code));
  // The requests of a connection start in their order, so the send has been accepted or rejected after this one.
  await node.ask(30, { topic: 'T', queueId: '0' });
  await reveal();
  t.is((await node.send('refused')).code, SERVICE_NOT_AVAILABLE);
  t.deepEqual(await node.pullAll(), ['before'], 'reads go on');
  t.deepEqual(codes, []);
  node.freeRoom();
  const freedAt = performance.now();
  await answered;
  t.deepEqual(codes, [0]);
  await node.sendStored('after');
  t.true(performance.now() - freedAt <= RESUME_MS);
  t.deepEqual(await node.pullAll(), ['before', 'taken', 'after']);
  t.deepEqual(node.fatal, []);
});

test('a new group can consume while it cannot be stored', async (t) => {
  const node = await SocketNode.start(t, { diskCheckMs: 10 });
  await node.sendStored('before');
  node.leaveRoom(RESERVE_BYTES - 1);
  await until(
    async () => (await node.send(`probe ${performance.now()}`)).code === SERVICE_NOT_AVAILABLE,
    'sends are refused',
  );
  t.is((await node.pullAll('a-new-group'))[0], 'before');
});

test('a node whose disk is full says so and is not ready, even if nothing is written', async (t) => {
  const node = await SocketNode.start(t, { diskCheckMs: 10 });
  await node.sendStored('before');
  const stateWith = async (freeBytes: number): Promise<unknown[]> => {
    node.leaveRoom(freeBytes);
    await nextLook(node);
    await nextLook(node);
    const facts = decodeKvTable((await node.ask(28, {})).body);
    return [facts.get('diskState'), (await ask(node.adminPort, '/readyz')).code];
  };
  t.deepEqual(await stateWith(RESERVE_BYTES - 1), ['low', 200]);
  t.deepEqual(await stateWith(0), ['full', 503]);
  t.deepEqual(await stateWith(32 * RESERVE_BYTES), ['ok', 200]);
});
