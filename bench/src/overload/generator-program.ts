/** `generator-program.js CLIENT INSTANCES ADDRESS TOPIC BODY_BYTES`: the `LoadGenerator` for `@ledgermq/client` and for HTTP. */
import { Admin, Producer, Worker } from '@ledgermq/client';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { Outcomes } from './generator.ts';

/** A failure counts as not stored only if its `outcome` says so. */
type Send = () => Promise<unknown>;

const INPUTS = 'BenchInputs';
const WORKER_CONCURRENCY = 64;

const [client, instances, address = '', topic = '', bodyBytes] = process.argv.slice(2);
const options = { namesrvAddr: address, logger: false } as const;
/** Random, because workers and the console always try to compress. */
const message = { topic, body: randomBytes(Number(bodyBytes)) };

function producers(): Send {
  const all = Array.from(
    { length: Number(instances) },
    () => new Producer('bench_overload', { ...options, compressMsgBodyOverHowmuch: 0 }),
  );
  let next = 0;
  return () => {
    const producer = all[next++ % all.length] as Producer;
    return client === 'one-way' ? producer.sendOneway(message) : producer.send(message);
  };
}

/** Sends small inputs, for each of which a worker emits the message. */
async function steps(): Promise<Send> {
  await using admin = new Admin(options);
  await admin.ensureTopic(INPUTS);
  for (let i = 0; i < Number(instances); i++) {
    const worker = new Worker('bench_steps', { ...options, concurrency: WORKER_CONCURRENCY });
    worker.subscribe(INPUTS, (_, { emit }) => emit(message));
    await worker.start();
  }
  const producer = new Producer('bench_overload', options);
  return () => producer.send({ topic: INPUTS, body: 'x' });
}

function http(): Send {
  const url = `${address}/api/v1/topics/${topic}/messages`;
  const post = {
    method: 'POST',
    agent: new Agent({ keepAlive: true }),
    headers: { 'content-type': 'application/json' },
  };
  const json = Buffer.from(JSON.stringify({ body: message.body.toString('base64'), encoding: 'base64' }));
  return async () => {
    const sent = request(url, post).on('error', () => undefined);
    const [response] = (await once(sent.end(json), 'response')) as [IncomingMessage];
    const answer = await text(response);
    if (Number(response.statusCode) < 300) return;
    throw Object.assign(new Error(answer), {
      outcome: answer.includes('unknown-outcome') ? 'unknown' : 'rejected',
    });
  };
}

const outcomes: Outcomes = { acknowledged: 0, notStored: 0, unknown: 0 };

function succeeded(): void {
  outcomes.acknowledged += 1;
}

function failed({ message: why, outcome = 'unknown' }: Error & { readonly outcome?: string }): void {
  if (outcomes.notStored + outcomes.unknown === 0) console.error(`  first error: ${why}`);
  outcomes[outcome === 'unknown' ? 'unknown' : 'notStored'] += 1;
}

const send = client === 'steps' ? await steps() : client === 'http' ? http() : producers();
for await (const line of createInterface({ input: process.stdin })) {
  for (let left = Number(line); left > 0; left--) send().then(succeeded, failed);
  console.log(JSON.stringify(outcomes));
}
process.exit();
