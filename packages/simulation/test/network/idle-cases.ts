import test from 'ava';
import type { OpenConnection } from '../../src/machines/sim-network.ts';
import { GATEWAY } from '../../src/world/layout.ts';
import { IdleConsumers, type Kind } from './idle-consumers.ts';

/** Each consumer has all eight queues and three retry queues. A `Consumer` polls each of them, and renews its claims on them. */
const FRAMES_PER_SECOND_MAX: Readonly<Record<Kind, number>> = { worker: 1.4, consumer: 2, resting: 1.4 };
/** The times of docs/reference/networking.md, docs/guarantees.md and docs/developing/health.md. */
const REPLACED_MS = 5_000;
const LINK_REPLACED_MS = 7_000;
const RESUMED_MS = 10_000;
const FAILOVER_MS = { pause: 5_000, kill: 1_500 } as const;
const REPORTED_MS = 10_000;
/** After this time without messages, a consumer checks as rarely as it ever will. */
const SETTLE_MS = 9_000;
/** Their starts cover the time between two checks. */
const SWEEP: readonly Kind[] = ['worker', 'consumer', 'worker', 'resting', 'consumer', 'worker'];

function wayOf(gateway: boolean): string {
  return gateway ? 'behind a gateway' : 'without a gateway';
}

export function testFrames(): void {
  test.serial(
    'an idle consumer writes at most two frames a second and no pings, also after a failover',
    (t) =>
      IdleConsumers.run({ gateway: true, groups: 3 }, async (idle) => {
        const { cluster, master } = idle;
        const consumers = await idle.start(['worker', 'consumer', 'resting']);
        master.kill('kill');
        await cluster.pass(2_000);
        master.start();
        // A new `Consumer` looks up its retry topic every second, until it has had a route for 10 s.
        await cluster.pass(10_000);
        t.true((await idle.deliveryMs()) < 1_000);
        await cluster.pass(SETTLE_MS);
        const sockets = consumers.map(({ host }) => host.machine.sockets());
        const counters = sockets.map((some) => idle.count(some));
        t.true(idle.links().length > 0);
        const ofGateway = idle.count(idle.links());
        await cluster.pass(60_000);
        const rates = counters.map((counter) => counter());
        t.log(JSON.stringify(rates));
        for (const [at, { kind }] of consumers.entries()) {
          t.true((rates[at]?.frames ?? Infinity) <= FRAMES_PER_SECOND_MAX[kind], kind);
          t.is(rates[at]?.pings, 0, kind);
        }
        t.is(ofGateway().pings, 0);
        t.false(sockets.flat().some(({ destroyed }) => destroyed));
        t.deepEqual(idle.changes(), []);
      }),
  );
}

export function testForgotten(gateway: boolean): void {
  test.serial(`idle consumers ${wayOf(gateway)} replace forgotten connections in time`, (t) =>
    IdleConsumers.run({ gateway }, async (idle) => {
      const { cluster, world } = idle;
      await idle.start(SWEEP);
      const entrance = gateway ? GATEWAY : idle.master.id;
      const toBrokers = ({ from, port }: OpenConnection): boolean =>
        idle.isConsumer(from) && port === idle.port;
      const within = async (ms: number, chosen: (connection: OpenConnection) => boolean): Promise<void> => {
        await cluster.pass(SETTLE_MS);
        const taken = await idle.forgottenMs(chosen);
        t.log(taken);
        t.true(taken <= ms, `${taken} ms`);
      };
      await within(REPLACED_MS, (one) => toBrokers(one) && one.to === entrance);
      await within(REPLACED_MS, toBrokers);
      // The oldest connection of a gateway to a node is its watch.
      let seen = 0;
      if (gateway)
        await within(
          LINK_REPLACED_MS,
          ({ from, to }) => from === GATEWAY && to === idle.master.id && ++seen > 1,
        );
      await cluster.pass(SETTLE_MS);
      world.network.forget(() => true);
      t.true((await idle.deliveryMs()) <= RESUMED_MS);
      t.deepEqual(idle.changes(), []);
    }),
  );
}

export function testFailover(gateway: boolean): void {
  test.serial(
    `idle consumers ${wayOf(gateway)} fail over in time after their connections to followers were forgotten`,
    (t) =>
      IdleConsumers.run({ gateway }, async (idle) => {
        const { cluster, world } = idle;
        await idle.start(SWEEP);
        for (const fault of ['pause', 'kill'] as const) {
          await cluster.pass(SETTLE_MS);
          const spares = idle.followers.map(({ id }) => id);
          const isSpare = ({ from, to }: OpenConnection): boolean =>
            idle.isConsumer(from) && spares.includes(to);
          t.true(world.network.forget(isSpare) > 0);
          const { master } = idle;
          master[fault]('kill');
          const ms = await idle.deliveryMs();
          t.log(fault, ms);
          t.true(ms <= FAILOVER_MS[fault], `${fault}: ${ms} ms`);
          if (fault === 'pause') master.resume();
        }
        t.deepEqual(idle.changes(), []);
      }),
  );
}

export function testOutages(gateway: boolean): void {
  test.serial(
    `idle consumers ${wayOf(gateway)} report each silent outage within 10 s, but no short one`,
    (t) =>
      IdleConsumers.run({ gateway }, async (idle) => {
        const { cluster, world } = idle;
        const { network, usedNodes } = world;
        const consumers = (await idle.start(SWEEP)).map(({ host }) => host.id);
        const ids = usedNodes.map(({ id }) => id);
        const others = [
          ...consumers,
          ...(gateway ? [GATEWAY] : []),
          ...world.nameServers.map(({ id }) => id),
        ];
        const split = (): void => ids.forEach((id, at) => network.separate([id], ids.slice(at + 1)));
        const outages: Record<string, () => void> = {
          'all nodes are frozen': () => usedNodes.forEach((node) => node.pause()),
          'the followers are frozen': () => idle.followers.forEach((node) => node.pause()),
          'the nodes are cut off from each other': split,
          'the nodes are cut off from all others': () => network.separate(ids, others),
          'the consumers are cut off': () => network.separate(consumers, gateway ? [...ids, GATEWAY] : ids),
        };
        const mend = async (): Promise<void> => {
          network.heal();
          for (const node of usedNodes) if (node.process?.paused === true) node.resume();
          await cluster.pass(SETTLE_MS);
        };
        await cluster.pass(SETTLE_MS);
        for (const [what, begin] of Object.entries(outages)) {
          if (what.endsWith('frozen')) {
            begin();
            await cluster.pass(3_000);
            await mend();
          }
          t.deepEqual(idle.changes(), [], what);
          begin();
          const { first, last } = await idle.reportMs();
          t.log(what, first, last);
          t.true(first >= 4_900 && last <= REPORTED_MS, `${what}: ${first} to ${last} ms`);
          await mend();
          for (const { changes } of idle.all) changes.length = 0;
        }
      }),
  );
}

export function testLostGateway(): void {
  test.serial(
    'idle consumers ask little while their gateway is down, and report a further outage in time',
    (t) =>
      IdleConsumers.run({ gateway: true }, async (idle) => {
        const { cluster, world } = idle;
        await idle.start(['worker', 'consumer', 'resting']);
        world.gateway?.kill('kill');
        await cluster.pass(SETTLE_MS);
        const counter = idle.count(idle.sockets());
        await cluster.pass(20_000);
        const frames = counter().frames / idle.all.length;
        t.true(frames <= 2, `${frames} frames a second`);
        t.true((await idle.deliveryMs()) < 1_000);
        t.deepEqual(idle.changes(), []);
        for (const node of world.usedNodes) node.pause();
        const { first, last } = await idle.reportMs();
        t.log(frames, first, last);
        t.true(first >= 4_900 && last <= REPORTED_MS, `${first} to ${last} ms`);
      }),
  );
}

export function testSecondFaults(): void {
  test.serial(
    'idle consumers without their gateway leave a follower that is cut off from the other nodes',
    (t) =>
      IdleConsumers.run({ gateway: true }, async (idle) => {
        const { cluster, world } = idle;
        await idle.start(['worker', 'consumer']);
        world.gateway?.kill('kill');
        for (const { id } of idle.followers) {
          const others = world.usedNodes.map((node) => node.id).filter((other) => other !== id);
          world.network.separate([id], others);
          await cluster.pass(SETTLE_MS);
          t.true((await idle.deliveryMs()) <= RESUMED_MS, id);
          world.network.heal();
          await cluster.pass(2_000);
        }
      }),
  );

  test.serial('idle consumers replace a forgotten connection in time after their master has been slow', (t) =>
    IdleConsumers.run({ gateway: true }, async (idle) => {
      const { cluster, world } = idle;
      await idle.start(SWEEP);
      world.network.slow(idle.master.id, GATEWAY, 1_000);
      await cluster.pass(2 * SETTLE_MS);
      const ms = await idle.forgottenMs(
        ({ from, to, port }) => idle.isConsumer(from) && to === GATEWAY && port === idle.port,
      );
      t.true(ms <= REPLACED_MS, `${ms} ms`);
    }),
  );
}

export function testSlowNetwork(gateway: boolean): void {
  test.serial(`idle consumers ${wayOf(gateway)} keep their connections on a slow network`, (t) =>
    IdleConsumers.run({ gateway }, async (idle) => {
      const { cluster, world } = idle;
      const { network } = world;
      const consumers = (await idle.start(SWEEP)).map(({ host }) => host.id);
      const servers = [...world.usedNodes.map(({ id }) => id), ...(gateway ? [GATEWAY] : [])];
      await cluster.pass(SETTLE_MS);
      const sockets = [...idle.sockets(), ...idle.links()];
      const keeps = async (what: string): Promise<void> => {
        await cluster.pass(SETTLE_MS);
        t.false(
          sockets.some(({ destroyed }) => destroyed),
          what,
        );
        t.deepEqual(idle.changes(), [], what);
      };
      network.separate(consumers, servers);
      await cluster.pass(1_500);
      network.heal();
      await keeps('an interruption');
      for (const roundTripMs of [450, 700, 1_400]) {
        for (const consumer of consumers) {
          for (const server of servers) {
            network.slow(consumer, server, roundTripMs / 2);
            network.slow(server, consumer, roundTripMs / 2);
          }
        }
        const counter = idle.count(idle.sockets());
        await keeps(`round trips of ${roundTripMs} ms`);
        const frames = counter().frames / consumers.length;
        t.log(roundTripMs, frames);
        // By now the consumers have learned that the master is slow, and do not add to its load.
        if (roundTripMs === 700) t.true(frames <= 2, `${frames} frames a second`);
      }
      t.true((await idle.deliveryMs()) <= RESUMED_MS);
    }),
  );
}
