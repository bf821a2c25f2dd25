import test from 'ava';
import { createProducer } from '@ledgermq/client/ports';
import type { ProgramHost } from '../../src/machines/program-host.ts';
import { Applications, TOPIC } from './applications.ts';
import { consumers } from './consumer-programs.ts';

const WINDOW = 16;

/** Holds up what a producer sends to the master, until the result is called. */
type Fault = (apps: Applications, producer: ProgramHost, master: ProgramHost) => () => void;

const frozen: Fault = (_apps, _producer, master) => {
  master.pause();
  return () => master.resume();
};

const cutOff: Fault = (apps, producer, master) => {
  const releases = apps
    .followers()
    .flatMap((one) => [apps.holdPackets(one, master), apps.holdPackets(master, one)]);
  releases.push(apps.holdPackets(producer, master));
  return () => releases.forEach((release) => release());
};

const delayed: Fault = (apps, producer, master) => apps.holdPackets(producer, master);

for (const [where, fault, ms] of [
  ['in the socket of a master that is frozen for 2500 ms', frozen, 2_500],
  ['in the socket of a master that is frozen for 6000 ms', frozen, 6_000],
  ['in the network on its way to a master that is cut off', cutOff, 3_000],
  ['in the network on its way to a master that stays', delayed, 1_000],
] as const) {
  test.serial(`a send that waits ${where} is not stored after the window has forgotten its retry`, (t) =>
    Applications.run(
      1,
      async (apps) => {
        const bodies = Array.from({ length: 3 + WINDOW }, (_, i) => String(i + 1));
        const handled: string[] = [];
        await apps.start(
          consumers['push consumers in order of queues'](async (body) => void handled.push(body)),
        );
        await apps.pass(2_000);
        let [allowed, sent] = [1, 0];
        const host = apps.launch(({ options, ports, sleep }) => {
          const producer = createProducer('shop', options, ports);
          const mustWait = () => sent === allowed;
          const start = async () => {
            for (const body of bodies) {
              while (mustWait()) await sleep(10);
              await producer.send({ topic: TOPIC, body, shardingKey: 'k' });
              sent += 1;
            }
          };
          return { start, stop: () => producer.shutdown() };
        });
        await apps.until('the first is sent', () => sent === 1);
        const endsAt = apps.now + ms;
        // No rule may depend on the producer's clock.
        host.jumpWallClock(3_600_000);
        const release = fault(apps, host, apps.master());
        allowed = 3;
        await apps.until('the retry is stored', () => sent === 3);
        apps.shrinkRetryWindow(WINDOW);
        allowed = Infinity;
        await apps.until('the window is full', () => sent === bodies.length);
        await apps.pass(Math.max(0, endsAt - apps.now));
        release();
        await apps.pass(4_000);
        t.deepEqual(handled, bodies);
      },
      3,
    ),
  );
}
