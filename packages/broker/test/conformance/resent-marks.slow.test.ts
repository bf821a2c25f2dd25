import test from 'ava';
import {
  decodeReceivedMessages,
  recordSize,
  RequestCode,
  RESENT_MARKS,
  RESENT_QUESTION,
  STORE_COPIES,
  STORED_COPIES,
  writeRecord,
  type MessageRecord,
  type StoredCopies,
} from '@ledgermq/protocol';
import { ask, done } from './changing-requests.ts';
import { receive, settle } from './lease-samples.ts';
import { PER_DISK, SmallDisks } from './small-disks.ts';

/** Everything has expired, and may be deleted at any hour. */
const AGED = { fileReservedTime: 0, deleteWhen: Array.from({ length: 24 }, (_, hour) => hour) };

async function resend({ served }: SmallDisks, letter: MessageRecord, topic: string): Promise<StoredCopies> {
  const { queueOffset, physicalOffset } = letter;
  const letters = { queueId: 0, places: [{ queueOffset, physicalOffset }], again: false };
  const attempt = `${queueOffset} ${topic}`;
  const fields = { topic, letterTopic: '%DLQ%g', ...STORE_COPIES.encode({ attempt, letters }) };
  const body = Buffer.alloc(recordSize(letter));
  writeRecord(body, 0, letter);
  const { extFields } = await done(served, { code: RequestCode.LEDGERMQ_STORE_COPIES, fields, body });
  return STORED_COPIES.decode(extFields);
}

test('a relocated letter keeps its mark, or can still be resent', async (t) => {
  const disks = await SmallDisks.start(AGED);
  for (const body of ['a', 'b', 'c']) await disks.send('T', body);
  const messages = decodeReceivedMessages(await ask(disks.served, receive()));
  await done(disks.served, settle(messages.map((one) => ({ ...one, action: 'dead-letter' }))));
  const [a, b, c] = (await disks.pull('%DLQ%g')) as [MessageRecord, MessageRecord, MessageRecord];
  await resend(disks, a, '%RETRY%g');
  await disks.traffic(0.2);
  await disks.cluster.pass(100_000);
  t.true(disks.logStart > c.physicalOffset);

  const fields = { topic: '%DLQ%g', ...RESENT_QUESTION.encode({ queueId: 0, offsets: [0, 1] }) };
  const { extFields } = await done(disks.served, { code: RequestCode.LEDGERMQ_GET_RESENT, fields });
  const { times, markedFrom } = RESENT_MARKS.decode(extFields);
  t.deepEqual([times.map(Boolean), markedFrom <= a.physicalOffset], [[true, false], true]);
  t.deepEqual(await resend(disks, a, 'T'), { obstacles: [{ at: 0, resentAt: times[0] }], ids: [] });
  t.deepEqual((await resend(disks, b, 'T')).obstacles, []);
  t.deepEqual((await resend(disks, c, '%RETRY%g')).obstacles, []);
});

test('a replay goes only to a retry topic, and stops at the backlog limit', async (t) => {
  const disks = await SmallDisks.start({ backlogSpaceRatio: 10 });
  await disks.sendLarge('T', 1);
  const leased = decodeReceivedMessages(await ask(disks.served, receive()));
  await done(disks.served, settle(leased.map((one) => ({ ...one, action: 'acknowledge' }))));
  const [message] = (await disks.pull('T')) as [MessageRecord];
  const copy = { ...message, queueId: 0, properties: Buffer.from('RETRY_TOPIC\u0001T\u0002') };
  const body = Buffer.alloc(recordSize(copy));
  writeRecord(body, 0, copy);
  const replay = async (topic: string, attempt: number): Promise<string | null> => {
    const fields = { topic, ...STORE_COPIES.encode({ attempt: String(attempt) }) };
    const { code, remark } = await ask(disks.served, {
      code: RequestCode.LEDGERMQ_STORE_COPIES,
      fields,
      body,
    });
    return code === 0 ? null : remark;
  };
  let [stored, refusal]: [number, string | null] = [0, null];
  while (stored < PER_DISK / 4 && (refusal = await replay('%RETRY%g', stored)) === null) stored += 1;
  t.true(stored > PER_DISK / 20, `${stored}: ${refusal}`);
  t.regex(refusal ?? '', /%RETRY%g|retries/);
  t.regex((await replay('Busy', -1)) ?? '', /only to a retry topic/);
});
