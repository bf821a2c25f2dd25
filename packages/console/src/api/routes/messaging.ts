import { BodyText, withPriorities } from '@ledgermq/admin';
import type { MessageInit, MessageQueue, SendResult } from '@ledgermq/client';
import {
  brokersOf,
  ledgermq,
  onEach,
  operand,
  receiveFrom,
  releaseAt,
  settleAt,
  storedMessage,
} from '@ledgermq/client/internal';
import { countOf } from '@ledgermq/platform';
import {
  DLQ_TOPIC_PREFIX,
  JobProperty,
  RateHintsByName,
  TAG_EXPRESSION_LENGTH_MAX,
  throttleMsOf,
  type Lease,
  type RateHints,
  type ReceivedMessage,
} from '@ledgermq/protocol';
import { randomInt } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Static } from 'typebox';
import { Problem } from '../../errors.ts';
import { encodingOf } from '../messages/body.ts';
import { contentOf, restoredContent, shownJobFields } from '../messages/masking.ts';
import { isNewTopic, previewReceive, previewSend } from '../messages/previews.ts';
import { noQueueIn, sendIdOf, sendOnce } from '../messages/sending.ts';
import { contentFlags, flagsOf, PROPERTY_GROWTH } from '../messages/summary.ts';
import { requireTags } from '../messages/tags.ts';
import { MEMORY_WAIT_MS, noMemory } from '../request-memory.ts';
import { route, type Call, type Result, type Route } from '../route.ts';
import { ChangeQuery } from '../schemas/common.ts';
import { NewMessage, Receive, ReceivedMessages, SentMessage, Settle, Settled } from '../schemas/messaging.ts';
import {
  SendPath,
  SendQuery,
  SubscriptionPath,
  type ReceivedMessage as MessageJson,
} from '../schemas/messaging.ts';

type ReceiveCall = Call<Static<typeof SubscriptionPath>, unknown, Receive>;

const LEASE_MS = 30_000;
/** A body of 4 MiB in base64, and its properties. */
const SEND_BYTES_MAX = 6 * 1024 * 1024;
/** The longest tag expression in UTF-8. With more, the header of a request to a broker could exceed its limit. */
const TAG_BYTES_MAX = 3 * TAG_EXPRESSION_LENGTH_MAX;
/** As bytes, as text, parsed, and in a request to a broker. */
const TAG_COPIES = 4;
/** A response ends with the message that reaches this size. */
const RECEIVED_BYTES_MAX = 4 * 1024 * 1024;
/** Before a message is offered again for which there was no memory. Those behind it are delivered meanwhile. */
const NO_MEMORY_DELAY_MS = 1_000;
/** What a body that cannot be decompressed counts for. Finding that out takes time, in which the leases of the others run. */
const UNREADABLE_BYTES = RECEIVED_BYTES_MAX / 8;
const FIRST_PAUSE_MS = 25;
const PAUSE_MS_MAX = 250;
const JOIN_MS_MAX = 250;
const LEVELS_WAIT_MS = 250;
const TRAFFIC = { query: ChangeQuery, isTraffic: true } as const;
/** By consumer group and topic, because callers have no identity. */
const rateHints = new RateHintsByName();
const SETTLING: Readonly<Record<NonNullable<Settle['action']>, string>> = {
  acknowledge: 'acknowledges',
  retry: 'schedules another attempt for',
  extend: 'extends the lease of',
  release: 'gives back',
  throttle: 'pauses the group in this topic, and gives back',
  'dead-letter': 'makes a dead letter of each of',
};

export const messagingRoutes: readonly Route[] = [
  route({
    method: 'POST',
    path: '/topics/:topic/messages',
    id: 'sendMessage',
    summary: 'Send a message; the response comes when a majority has it on disk',
    params: SendPath,
    ...TRAFFIC,
    query: SendQuery,
    body: NewMessage,
    bodyBytesMax: SEND_BYTES_MAX,
    answer: SentMessage,
    async handle(call) {
      const { params, query, body: message } = call;
      const [{ topic }, { dryRun = false, sendId }] = [params, query];
      const { tag, keys, shardingKey, priority, deduplicationKey, brokerName, delayMs } = message;
      if (brokerName !== undefined && shardingKey !== undefined)
        throw new Problem('invalid-request', 'give brokerName or shardingKey, not both');
      // Only the broker group that has seen a key can recognise it.
      if (brokerName !== undefined && deduplicationKey !== undefined)
        throw new Problem('invalid-request', 'give brokerName or deduplicationKey, not both');
      const { isRestored, ...content } = await restoredContent(call, message);
      const size = countOf(content.body.length, 'byte');
      const stores = `stores a new ${(delayMs ?? 0) > 0 ? 'delayed ' : ''}message of ${size}`;
      const effect = (isNew: boolean): string =>
        isNew ? `creates the topic ${topic}, and ${stores} in it` : `${stores} in ${topic}`;
      // The command would store the masks.
      const command = isRestored ? null : sendCommand(topic, message);
      const init = {
        topic,
        ...content,
        tags: tag,
        keys,
        shardingKey,
        priority,
        deduplicationKey,
        delayTimeMs: delayMs,
      };
      if (dryRun) {
        const { isNew, readers, warnings, ...place } = await previewSend(call, init, brokerName);
        const unless = deduplicationKey === undefined ? '' : ', unless it is a duplicate';
        return {
          ...{ dryRun, effect: effect(isNew) + readers + unless, warnings, command },
          sendId: sendIdOf(call, place.msgId, place.brokerName),
        };
      }
      const isNew = await isNewTopic(call, topic);
      const warnings = isNew
        ? [`there was no topic ${topic}; check the name, because the send has created it`]
        : [];
      const {
        messageQueue,
        msgId,
        offsetMsgId,
        queueOffset,
        sendStatus,
        attempts,
        duplicate = false,
      } = await (sendId === undefined ? send(call, init, message) : sendOnce(call, sendId, init));
      return {
        ...{ msgId, offsetMsgId, brokerName: messageQueue.brokerName, queueId: messageQueue.queueId },
        ...{ queueOffset, sendStatus, attempts, duplicate, dryRun, warnings, command },
        effect: duplicate
          ? `stores nothing, because ${topic} has had a message with this key`
          : effect(isNew),
      };
    },
  }),
  route({
    method: 'POST',
    path: '/groups/:group/topics/:topic/receive',
    id: 'receiveMessages',
    summary: 'Take messages on lease, as a member of a consumer group',
    params: SubscriptionPath,
    ...TRAFFIC,
    body: Receive,
    bodyBytesMax: TAG_BYTES_MAX + TAG_EXPRESSION_LENGTH_MAX,
    answer: ReceivedMessages,
    async handle(call) {
      const { params, query, body, memory, signal } = call;
      // A request without a length has reserved memory for the largest body, which it must not hold while it waits.
      await memory.begin(TAG_COPIES * checkedBytesOf(body.tags ?? '*'), 0);
      requireTags(call, body.tags, body.exactTags);
      let brokers = await sourcesOf(call);
      const { dryRun = false } = query;
      const effect = (messages: string): string =>
        `takes ${messages} of ${params.topic} on lease for ${params.group}, for ${(body.leaseMs ?? LEASE_MS) / 1_000} s`;
      if (dryRun) {
        const warnings = await previewReceive(call, params, brokers ?? []);
        if ((body.tags ?? '*') !== '*')
          warnings.push(
            `${params.group} skips the messages with other tags, unless another member asks for them`,
          );
        return {
          items: [],
          dryRun,
          effect: effect(`up to ${countOf(body.max ?? 1, 'message')}`),
          warnings,
          command: null,
        };
      }
      const deadline = performance.now() + (body.waitMs ?? 0);
      const hints = rateHints.of(`${params.group} ${params.topic}`);
      const aheadMs = Math.min(hints.firstAskAt(performance.now()), deadline) - performance.now();
      if (aheadMs > 0) await delay(Math.ceil(aheadMs));
      // Requests that waited at all broker groups at once could take more than `max`.
      for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
        const items = brokers === null ? [] : await takeRound(call, brokers, hints);
        const now = performance.now();
        const leftMs = deadline - now;
        if (items.length > 0) hints.returned(items.length < (body.max ?? 1), now);
        if (items.length > 0 || leftMs <= 0 || signal.aborted)
          return {
            items,
            dryRun,
            effect: effect(countOf(items.length, 'message')),
            warnings: [],
            command: null,
          };
        await delay(Math.min(pauseMs, leftMs, Math.ceil(hints.nextAt(now) - now)));
        brokers ??= await sourcesOf(call);
      }
    },
  }),
  route({
    method: 'POST',
    path: '/groups/:group/topics/:topic/settle',
    id: 'settleMessages',
    summary: 'Acknowledge received messages, or retry them or extend their leases; may be repeated',
    params: SubscriptionPath,
    ...TRAFFIC,
    body: Settle,
    bodyBytesMax: 512 * 1024,
    answer: Settled,
    async handle({
      params: { group, topic },
      query: { dryRun = false },
      body: { receipts, action = 'acknowledge', error, ms },
      caller,
    }) {
      const leases = receipts.map((receipt, at) => ({ ...leaseOf(receipt), at }));
      const throttleMs = action === 'throttle' ? throttleMsOf(ms) : undefined;
      const time = throttleMs ?? ms ?? (action === 'extend' ? LEASE_MS : undefined);
      const byBroker = Map.groupBy(leases, ({ brokerName }) => brokerName);
      const routed = throttleMs === undefined ? null : await caller.cluster.routes.refresh(topic);
      for (const name of brokersOf(routed?.subscribeQueues ?? []))
        byBroker.set(name, byBroker.get(name) ?? []);
      const results: Settled['results'] = [];
      await onEach([...byBroker], async ([brokerName, own]) => {
        if (!caller.cluster.hasSeen(brokerName) && !(await caller.cluster.brokers()).includes(brokerName))
          throw new Problem('not-found', 'a receipt names an unknown broker group');
        if (dryRun) return;
        const settlements = own.map((lease) => ({
          ...lease,
          action: action === 'throttle' ? ('release' as const) : action,
          ms: time,
          error,
        }));
        const settled = await settleAt(caller.cluster, { brokerName, group, topic, throttleMs }, settlements);
        for (const [i, { at }] of own.entries()) results[at] = settled[i] ?? 'stale';
      });
      const count = dryRun ? receipts.length : results.filter((result) => result !== 'stale').length;
      const effect = `${SETTLING[action]} ${countOf(count, 'message')} of ${group}`;
      return { results, dryRun, effect, warnings: [], command: null };
    },
  }),
];

/** The broker groups that have the topic. Null for the dead letters of a group that has had none yet. */
async function sourcesOf({
  params: { topic },
  caller,
  gaps,
}: ReceiveCall): Promise<readonly string[] | null> {
  const found = await caller.cluster.routes.refresh(topic);
  if (found !== null) return brokersOf(found.subscribeQueues);
  if (topic.startsWith(DLQ_TOPIC_PREFIX)) return null;
  throw gaps.notFound(`topic ${topic}`);
}

/** Gives the messages back if the client will not get them. */
async function takeRound(
  call: ReceiveCall,
  brokers: readonly string[],
  hints: RateHints<string>,
): Promise<Result<MessageJson>[]> {
  const items: Result<MessageJson>[] = [];
  let isDelivered = false;
  try {
    await takeInto(items, call, brokers, hints);
    isDelivered = !call.signal.aborted;
    return isDelivered ? items : [];
  } finally {
    const unread = isDelivered ? [] : items.map(({ receipt }) => leaseOf(receipt));
    for (const [brokerName, leases] of Map.groupBy(unread, (lease) => lease.brokerName))
      void releaseAt(call.caller.cluster, { brokerName, ...call.params }, leases);
  }
}

/** The size of a tag expression in JSON. The schema counts an emoji or an escape as one character, but brokers do not. @throws Problem */
function checkedBytesOf(tags: string): number {
  const bytes = Buffer.byteLength(JSON.stringify(tags)) - '""'.length;
  if (tags.length <= TAG_EXPRESSION_LENGTH_MAX && bytes <= TAG_BYTES_MAX) return bytes;
  const limit = `${TAG_EXPRESSION_LENGTH_MAX} characters`;
  throw new Problem(
    'invalid-request',
    `The field tags exceeds ${limit}. An emoji or a control character counts twice.`,
  );
}

/** Asks one broker group after the other, from a random one, so that none is starved. */
async function takeInto(
  items: Result<MessageJson>[],
  call: ReceiveCall,
  brokers: readonly string[],
  hints: RateHints<string>,
): Promise<void> {
  const { params, body, caller, gaps, memory, signal } = call;
  const { max = 1, leaseMs = LEASE_MS, tags = '*', start = 'first' } = body;
  const first = randomInt(Math.max(1, brokers.length));
  const joining: Promise<unknown>[] = [];
  let bytes = 0;
  let lacksMemory = false;
  for (const brokerName of hints.inTurn(
    [...brokers.slice(first), ...brokers.slice(0, first)],
    performance.now(),
  )) {
    const source = { brokerName, ...params };
    if (items.length >= max || bytes >= RECEIVED_BYTES_MAX || signal.aborted) {
      // Takes nothing, but fixes where a new group begins, so that its lag is known and `last` skips no later messages.
      const nothing = { count: 0, maxBytes: 1, leaseMs, tags, start };
      joining.push(receiveFrom(caller.cluster, source, nothing).catch(() => undefined));
      continue;
    }
    const pauseMs = hints.pauseBefore(brokerName, items.length > 0, performance.now());
    if (pauseMs > 0) await delay(pauseMs);
    const wanted = { count: max - items.length, maxBytes: RECEIVED_BYTES_MAX - bytes, leaseMs, tags, start };
    let isAwaited = true;
    const taking = caller.lateTakes.admit(brokerName, () =>
      receiveFrom(caller.cluster, source, {
        ...wanted,
        isAwaited: () => isAwaited,
        onRate: (rateWaitMs, count) => hints.note(brokerName, rateWaitMs, count, performance.now()),
      }),
    );
    const release = (messages: readonly Lease[], firstDelayMs = 0): Promise<void> =>
      releaseAt(caller.cluster, source, messages, firstDelayMs);
    const [taken] = await gaps.fromBrokers(() => taking, [brokerName]);
    isAwaited = false;
    // What comes too late goes to others at once.
    if (taken === undefined) caller.lateTakes.add(brokerName, taking.then(release));
    const left = [...(taken ?? [])];
    const isCounted = memory.add(left.reduce((sum, { record }) => sum + record.body.length, 0));
    // Bodies grow when they are decompressed.
    while (left[0] !== undefined && bytes < RECEIVED_BYTES_MAX && !signal.aborted) {
      // A lease that ends during the wait would cost an attempt.
      const waitMs = items.length === 0 && !lacksMemory ? Math.min(MEMORY_WAIT_MS, leaseMs / 2) : 0;
      const one = isCounted ? await itemOf(call, left[0], brokerName, waitMs) : null;
      if (one === null || signal.aborted) break;
      items.push(one.item);
      bytes += one.bytes;
      left.shift();
    }
    const isStuck = left.length > 0 && items.length === 0 && !signal.aborted;
    lacksMemory ||= isStuck;
    void release(left, isStuck ? NO_MEMORY_DELAY_MS : 0);
  }
  // The leases run meanwhile.
  await Promise.race([Promise.all(joining), delay(JOIN_MS_MAX, undefined, { ref: false })]);
  if (items.length === 0 && lacksMemory) throw noMemory();
  if (items.length === 0) gaps.requireSome(brokers);
}

/** Null if there is no memory for it. */
async function itemOf(
  { display, memory }: Call,
  { record, attempt, lease, queueId, queueOffset }: ReceivedMessage,
  brokerName: string,
  waitMs: number,
): Promise<{ readonly item: Result<MessageJson>; readonly bytes: number } | null> {
  if (!memory.add(record.properties.length * PROPERTY_GROWTH)) return null;
  const plain = await memory.bodyOf(record, waitMs);
  if (plain === 'no-room') return null;
  const message = storedMessage(record, brokerName, plain);
  const { msgId, storeTimestamp, tags, keys } = message;
  const { body, properties, masked } = await contentOf(message, display);
  const bytes = body?.length ?? 0;
  // Masking changes the size.
  if (!memory.add(bytes - (plain?.length ?? 0))) return null;
  const encoding = body === null ? 'utf8' : encodingOf(body);
  const item = {
    receipt: [queueId, queueOffset, lease, Buffer.from(brokerName).toString('base64url')].join('.'),
    ...{ attempt, msgId, brokerName, queueId, queueOffset, storedAt: storeTimestamp, tag: tags, keys },
    ...shownJobFields(message, display),
    properties,
    // It is a string once the response is encoded.
    body: body && (BodyText.of(body, encoding) as string),
    encoding,
    masked,
  };
  return { item, bytes: plain === null ? UNREADABLE_BYTES : bytes };
}

function leaseOf(receipt: string): Lease & { readonly brokerName: string } {
  const [queueId, queueOffset, lease, broker = ''] = receipt.split('.');
  if (!Number.isSafeInteger(Number(lease))) throw new Problem('not-found', `${receipt} names no lease`);
  const brokerName = Buffer.from(broker, 'base64url').toString();
  return { queueId: Number(queueId), queueOffset: Number(queueOffset), lease: Number(lease), brokerName };
}

async function send(call: Call, init: MessageInit, message: NewMessage): Promise<SendResult> {
  const { brokerName } = message;
  return call.caller.producer.send(
    { ...init, priority: await priorityOf(call, init.topic, message) },
    {
      signal: call.signal,
      messageQueueSelector: brokerName === undefined ? undefined : (queues) => queueOf(queues, brokerName),
    },
  );
}

function queueOf(queues: readonly MessageQueue[], brokerName: string): MessageQueue {
  const own = queues.filter((queue) => queue.brokerName === brokerName);
  const queue = own[randomInt(Math.max(1, own.length))];
  if (queue === undefined) throw noQueueIn(brokerName);
  return queue;
}

/** In a topic with priorities, the queue that is chosen for `brokerName` would become the priority of a message that has none. */
async function priorityOf({ caller }: Call, topic: string, message: NewMessage): Promise<number | undefined> {
  const { priority, brokerName, properties = {} } = message;
  if (priority !== undefined || brokerName === undefined || JobProperty.PRIORITY in properties)
    return priority;
  const asking = withPriorities(caller.admin, [{ topic, brokerName, queueId: 0 }]).then(
    ([lowest]) => lowest?.priority ?? undefined,
    () => undefined,
  );
  // The send must not wait for an election twice.
  return Promise.race([asking, delay(LEVELS_WAIT_MS, undefined, { ref: false })]);
}

function sendCommand(topic: string, message: NewMessage): string | null {
  const { shardingKey, deduplicationKey, delayMs } = message;
  const content = contentFlags(message);
  if (content === null || shardingKey !== undefined) return null;
  const delayed = delayMs === undefined ? undefined : `${delayMs / 1_000}s`;
  return ledgermq(
    'send',
    operand(topic),
    ...content,
    ...flagsOf({ 'deduplication-key': deduplicationKey, delay: delayed }),
  );
}
