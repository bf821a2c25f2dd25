import test from 'ava';
import { Applications } from './applications.ts';
import { consumers } from './consumer-programs.ts';

const FROM_LAST = { consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' } as const;
const GROWTHS = [
  ['more queues', 2],
  ['a new broker group', 1],
] as const;

for (const name of ['push consumers', 'lite pull consumers that commit'] as const) {
  for (const [growth, queues] of GROWTHS) {
    test.serial(
      `${name} that were stopped on an empty topic get all messages after it got ${growth}`,
      async (t) => {
        const handled: string[] = [];
        const consumer = consumers[name](async (body) => void handled.push(body), FROM_LAST);
        await Applications.run(queues, async (apps) => {
          await apps.stop(await apps.start(consumer));
          await apps.growTopic(4);
          await apps.send(100);
          await apps.start(consumer);
          await apps.pass(1_000);
          t.deepEqual(handled.sort(), apps.sent.sort());
        });
      },
    );
  }
}

test.serial(
  'the members of a new group skip the stored messages of all queues, whenever each starts',
  async (t) => {
    const handled: string[] = [];
    const consumer = consumers['push consumers'](async (body) => void handled.push(body), FROM_LAST);
    await Applications.run(8, async (apps) => {
      await apps.send(40);
      for (let i = 0; i < 4; i += 1) {
        apps.launch(consumer);
        await apps.pass(3);
      }
      await apps.pass(2_000);
      await apps.send(40);
      await apps.pass(1_000);
      t.deepEqual(handled.sort(), apps.sent.slice(40).sort());
    });
  },
);
