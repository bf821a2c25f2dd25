import test from 'ava';
import { Applications, TOPIC } from './applications.ts';
import { consumers } from './consumer-programs.ts';

for (const [name, kind] of Object.entries(consumers)) {
  test.serial(`${name} get all messages of a topic that was created again`, async (t) => {
    const handled = new Set<string>();
    await Applications.run(2, async (apps) => {
      await apps.start(kind(async (body) => void handled.add(body)));
      await apps.send(10);
      await apps.pass(500);
      await apps.administer((admin) => admin.deleteTopic(TOPIC));
      await apps.growTopic(2);
      await apps.send(30);
      await apps.pass(8_000);
      t.deepEqual([...handled].sort(), apps.sent.sort());
    });
  });
}

for (const name of ['lite pull consumers in a loop', 'lite pull consumers that commit'] as const) {
  test.serial(`${name} do not undo a skip to the end with their cached messages`, async (t) => {
    const handled: string[] = [];
    await Applications.run(2, async (apps) => {
      const slow = await apps.start(consumers[name]((_, { sleep }) => sleep(100)));
      await apps.send(200);
      await apps.administer((admin) => admin.resetOffsets('billing', TOPIC, 'end'));
      await apps.pass(500);
      await apps.stop(slow);
      await apps.start(consumers[name](async (body) => void handled.push(body)));
      await apps.send(4);
      await apps.pass(500);
      t.deepEqual(handled.sort(), apps.sent.slice(200).sort());
    });
  });
}
