/*
 * One member of a group, as a process: node member.js ROLE [mended]
 *
 * It prints `called BODY` and `handled BODY`. Until it is mended, by the argument or by a line of input, the body `poison` ends the
 * process, the first call for `hang` and all calls for `long…` never return, and bodies that begin with `fail` throw. It ends with its input.
 */
import { writeSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { BATCH, poll, RETRY_MS, type Role, type Way } from './way.ts';

const role = JSON.parse(process.argv[2] ?? '') as Role;
const { name, tags, leaseMs, namesrvAddr } = role;
const subscription = { selector: tags, order: role.ordered ? 'key' : 'none' } as const;
const options = { namesrvAddr, logger: false, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
let isMended = process.argv[3] === 'mended';
let hasHung = false;
let shutdown = (): Promise<void> => Promise.resolve();
process.stdin.on('data', () => (isMended = true)).on('end', () => void shutdown().then(() => process.exit()));

async function handle(body: string): Promise<void> {
  writeSync(1, `called ${body}\n`);
  if (!isMended) {
    if (body === 'poison') process.kill(process.pid, 'SIGKILL');
    if (body.startsWith('fail')) throw new Error('failed');
    if (body.startsWith('long') || (body === 'hang' && !hasHung)) {
      hasHung = true;
      await new Promise(() => undefined);
    }
  }
  await delay(5);
  writeSync(1, `handled ${body}\n`);
}

async function post(action: string, request: object): Promise<unknown> {
  const response = await fetch(`${role.consoleUrl}/api/v1/groups/${name}/topics/${name}/${action}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  if (!response.ok) throw new Error(`${action}: ${await response.text()}`);
  return response.json();
}

/** Each loads only its own library, because scenarios start many members. */
const PROGRAMS: Readonly<Record<Way, () => Promise<void>>> = {
  async Worker() {
    const { Worker } = await import('@ledgermq/client');
    const worker = new Worker(name, { ...options, leaseTime: leaseMs, handlerTimeout: leaseMs });
    worker.subscribe(name, subscription, ({ body }) => handle(body.toString()));
    shutdown = () => worker.shutdown();
    await worker.start();
  },
  async Consumer() {
    const { Consumer } = await import('@ledgermq/client');
    const consumer = new Consumer(name, { ...options, handlerTimeout: leaseMs });
    consumer.subscribe(name, subscription, ({ body }) => handle(body.toString()));
    await consumer.start();
  },
  async SimpleConsumer() {
    const { SimpleConsumer } = await import('@ledgermq/client');
    const consumer = new SimpleConsumer(name, { ...options, leaseTime: leaseMs }).subscribe(
      name,
      subscription,
    );
    shutdown = () => consumer.shutdown();
    await poll(async () => {
      const messages = await consumer.receive({ max: BATCH, timeout: 10_000 });
      return messages.map((message) => ({
        body: message.body.toString(),
        acknowledge: () => message.ack(),
        retry: () => message.retryIn(RETRY_MS),
      }));
    }, handle);
  },
  HTTP: () =>
    poll(async () => {
      const received = await post('receive', { max: BATCH, waitMs: 10_000, leaseMs, tags });
      return (received as { items: { body: string; receipt: string }[] }).items.map(({ body, receipt }) => ({
        body,
        acknowledge: () => post('settle', { receipts: [receipt] }),
        retry: () => post('settle', { receipts: [receipt], action: 'retry', ms: RETRY_MS }),
      }));
    }, handle),
  'grpc-push': async () => (await import('./grpc-member.ts')).receiveByGrpc(role, handle),
  'grpc-simple': async () => (await import('./grpc-member.ts')).receiveByGrpc(role, handle),
  POP: async () => (await import('./pop-member.ts')).receiveByPop(role, handle),
};

await PROGRAMS[role.way]();
