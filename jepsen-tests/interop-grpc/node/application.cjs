// Runs the commands of src/grpc/application.ts with the default settings of the SDK. Arguments: address, and perhaps two keys.
const { once } = require('node:events');
const { setTimeout: delay } = require('node:timers/promises');
const { isMainThread, Worker, workerData } = require('node:worker_threads');
const { createInterface } = require('node:readline');
const {
  ConsumeResult,
  FilterExpression,
  Producer,
  PushConsumer,
  SimpleConsumer,
} = require('rocketmq-client-nodejs');

// The SDK does not export these constants of the protocol.
const COMMIT = 1;
const FilterType = { TAG: 1, SQL: 2 };

const [endpoints, accessKey, accessSecret] = process.argv.slice(2);
const options = {
  endpoints,
  namespace: '',
  sslEnabled: 'INTEROP_TLS' in process.env,
  ...(accessKey && { sessionCredentials: { accessKey, accessSecret } }),
};
const clients = [];
const held = new Map();
let producer;
let consumer;

async function start(client) {
  await client.startup();
  clients.push(client);
  return client;
}

function message(topic, body) {
  return { topic, body: Buffer.from(body), keys: ['key'], properties: new Map([['colour', 'grün']]) };
}

function consumerOptions(consumerGroup, topic, type, expression) {
  const subscriptions = new Map([[topic, new FilterExpression(expression, FilterType[type])]]);
  return { ...options, consumerGroup, subscriptions };
}

/** Returns the body. */
function print(event, { topic, body, messageId, deliveryAttempt, tag, keys, properties }) {
  console.log(
    [event, topic, body, messageId, deliveryAttempt, tag, keys.join(' '), properties.get('colour')].join(
      '\t',
    ),
  );
  return body.toString();
}

async function consume(view) {
  const body = print('pushed', view);
  const waitMs = /^wait (\d+) ms/.exec(body)?.[1];
  if (body === 'crash') process.exit(1);
  if (waitMs !== undefined) print('finished', await delay(Number(waitMs), view));
  return body.startsWith('fail') ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS;
}

async function receiveForEver(simple) {
  for (;;)
    for (const view of await simple.receive(32, 3_000)) void consume(view).then(() => simple.ack(view));
}

/** The threads begin in one millisecond, so that their message ids and client ids collide. */
async function sendInThread({ topic, count, startAt }) {
  await delay(startAt - Date.now());
  const { now } = Date;
  Date.now = () => startAt;
  const started = commands.producer(topic);
  Date.now = now;
  await started;
  for (let i = 0; i < count; i += 1) await producer.send(message(topic, 'same'));
  process.exit(0);
}

const commands = {
  async namespace(name) {
    options.namespace = name;
  },
  async bystander(topic) {
    await start(new Producer({ ...options, topics: [topic] }));
  },
  async threads(topic, threads, count) {
    const task = {
      argv: process.argv.slice(2),
      workerData: { topic, count: Number(count), startAt: Date.now() + 3_000 },
    };
    await Promise.all(
      Array.from({ length: Number(threads) }, () => once(new Worker(__filename, task), 'exit')),
    );
  },
  async loop(...words) {
    await commands.simple(...words);
    void receiveForEver(consumer);
  },
  async producer(...topics) {
    const check = async (view) => (print('checked', view), COMMIT);
    producer = await start(new Producer({ ...options, topics, checker: { check } }));
  },
  async send(topic, body, tag, group, dueMs) {
    const { messageId, recallHandle } = await producer.send({
      ...message(topic, body),
      tag,
      ...(group && { messageGroup: group }),
      ...(dueMs && { deliveryTimestamp: new Date(Number(dueMs)) }),
    });
    return `${messageId}\t${recallHandle}`;
  },
  async priority(topic, body, priority) {
    await producer.send({ ...message(topic, body), priority: Number(priority) });
  },
  async keyed(topic, body, key) {
    await producer.send({ ...message(topic, body), properties: new Map([['DEDUP_KEY', key]]) });
  },
  async transaction(topic, body, end) {
    const transaction = producer.beginTransaction();
    await producer.send(message(topic, body), transaction);
    if (end !== 'open') await transaction[end]();
  },
  async recall(topic, handle) {
    await producer.recallMessage(topic, handle);
  },
  async push(...words) {
    await start(new PushConsumer({ ...consumerOptions(...words), messageListener: { consume } }));
  },
  async simple(...words) {
    consumer = await start(new SimpleConsumer({ ...consumerOptions(...words), awaitDuration: 5_000 }));
  },
  async receive(seconds) {
    for (const view of await consumer.receive(16, seconds * 1_000)) held.set(print('received', view), view);
  },
  async ack(body) {
    await consumer.ack(held.get(body));
    held.delete(body);
  },
  async change(body, seconds) {
    await consumer.changeInvisibleDuration(held.get(body), seconds * 1_000);
  },
  async close() {
    for (const client of clients) await client.shutdown();
  },
};

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, ...words] = line.split('\t');
    await commands[name](...words).then(
      (result = '') => console.log(`ok\t${result}`),
      (error) => console.log(`error\t${String(error).replaceAll('\n', ' ')}`),
    );
  }
  process.exit(0);
}

void (isMainThread ? main() : sendInThread(workerData));
