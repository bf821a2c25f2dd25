import test from 'ava';
import { assertLoads, IMPORT } from './send-loads.ts';

test.serial('an import through a gateway is stored whole although its master is killed', async (t) => {
  await assertLoads(t, true, [{ ...IMPORT, seconds: 8 }], { fault: { kind: 'kill-master', atMs: 4_000 } });
});

test.serial('a gateway learns waitTimeMillsInSendQueue from the master', async (t) => {
  const load = { seconds: 10, factor: 2, timeoutMs: 30_000, expects: 'stored' } as const;
  await assertLoads(t, true, [load], { bodyBytes: 32_000, waitTimeMillsInSendQueue: 20_000 });
});

for (const gateway of [false, true]) {
  test.serial(
    `a Go client gets its responses in time while the disks stall, ${gateway ? 'with' : 'without'} a gateway`,
    async (t) => {
      const load = { seconds: 1, factor: 0.2, language: 'GO', expects: 'answered' } as const;
      await assertLoads(t, gateway, [load], { fault: { kind: 'stall-disks', atMs: 1_000 } });
    },
  );

  test.serial(
    `a later Go build with a long timeout outlasts a stall of the disks, ${gateway ? 'with' : 'without'} a gateway`,
    async (t) => {
      const habits = { language: 'GO', brokerName: 'broker-a', timeoutMs: 10_000 } as const;
      const load = { seconds: 1, factor: 0.2, ...habits, expects: 'stored' } as const;
      await assertLoads(t, gateway, [load], { fault: { kind: 'stall-disks', atMs: 1_000 } });
    },
  );
}
