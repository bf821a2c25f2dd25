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
import { SmallDisks } from './small-disks.ts';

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
