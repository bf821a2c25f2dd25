import type { ProgramHost } from '../machines/program-host.ts';
import type { SimWorld } from '../world/sim-world.ts';

/** Mean lifetime of a client that is replaced, ms. */
const LIFE_MEAN_MS = 40_000;
const AWAY_MS_MIN = 300;
const AWAY_MS_MAX = 3_000;
/** Mean time between two pauses of a client, ms. */
const AWAKE_MEAN_MS = 20_000;
/** After a longer pause a client could not know in time that it has lost its locks. */
const PAUSE_MS_MAX = 1_000;
/** The event loops of other clients are blocked for up to this time, which is longer than the deadline of a send. */
const BLOCKED_MS_MAX = 12_000;
const UNBLOCKED_MEAN_MS = 60_000;
/** Mean time between two isolations, and their duration, ms. Some last longer than a queue lock. */
const CONTACT_MEAN_MS = 40_000;
const ISOLATED_MS_MIN = 5_000;
const ISOLATED_MS_MAX = 22_000;

/** Starts the faults of the clients that use the production library. */
export function disturbClients(world: SimWorld): void {
  const { producers, pushConsumers, orderlyConsumers, transactionProducers } = world.layout;
  for (const id of [...pushConsumers, ...orderlyConsumers, ...transactionProducers])
    churn(world, world.client(id));
  for (const id of [...producers, ...pushConsumers])
    pauses(world, world.client(id), UNBLOCKED_MEAN_MS, BLOCKED_MS_MAX);
  for (const id of orderlyConsumers) {
    pauses(world, world.client(id), AWAKE_MEAN_MS, PAUSE_MS_MAX);
    isolations(world, world.client(id));
  }
}

/** Kills and restarts a client until the world recovers, so that its queues and locks move to other members. */
function churn(world: SimWorld, host: ProgramHost): void {
  const random = world.random(`churn ${host.id}`);
  const next = (): void => {
    world.after(random.exponential(LIFE_MEAN_MS), () => {
      if (world.healing) return;
      host.kill('kill');
      world.count('client killed');
      world.after(random.between(AWAY_MS_MIN, AWAY_MS_MAX), () => host.start());
      next();
    });
  };
  next();
}

/** Pauses the process of a client now and then, until the world recovers. */
function pauses(world: SimWorld, host: ProgramHost, awakeMeanMs: number, pauseMsMax: number): void {
  const random = world.random(`pauses ${host.id}`);
  const next = (): void => {
    world.after(random.exponential(awakeMeanMs), () => {
      if (world.healing) return;
      const { life } = host;
      host.pause();
      world.count('client paused');
      world.after(random.nextInt(pauseMsMax), () => {
        if (host.life === life) host.resume();
      });
      next();
    });
  };
  next();
}

/** Cuts a client off from all brokers occasionally. They notice it at once, so that other members get its queues. */
function isolations(world: SimWorld, host: ProgramHost): void {
  const random = world.random(`isolations ${host.id}`);
  const { network } = world;
  const next = (): void => {
    world.after(random.exponential(CONTACT_MEAN_MS), () => {
      if (world.healing) return;
      world.count('client isolated');
      for (const { id } of world.nodes) {
        network.reset(host.id, id);
        network.separate([host.id], [id]);
      }
      world.after(random.between(ISOLATED_MS_MIN, ISOLATED_MS_MAX), () => {
        for (const { id } of world.nodes) {
          network.unblock(host.id, id);
          network.unblock(id, host.id);
        }
        next();
      });
    });
  };
  next();
}
