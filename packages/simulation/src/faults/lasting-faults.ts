import type { ProgramHost } from '../machines/program-host.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { fillDisk } from './disk-faults.ts';

const SLOW_SYNC_MS = 1_500;
/** Probability that links break in addition to the fault of a server. */
const BROKEN_LINKS_CHANCE = 0.2;
const NODE_FAULTS = {
  'hung syncs': 4,
  'stalled disk': 1,
  'slow syncs': 3,
  'full disk': 1,
  killed: 1,
  'no power': 1,
  paused: 1,
  deaf: 1,
  mute: 1,
  'cut off': 1,
  'broken links': 3,
} as const;
const NAME_SERVER_FAULTS = [
  'killed',
  'no power',
  'paused',
  'deaf',
  'mute',
  'cut off',
  'broken links',
  'knows no brokers',
] as const;

export type LastingFault = keyof typeof NODE_FAULTS | (typeof NAME_SERVER_FAULTS)[number];

/**
 * Gives a node or name server a fault that lasts until the world is healed.
 *
 * One fault is never drawn, because it needs an operator: a node that its peers reach, but clients or the gateway do not. Its
 * peers have no reason to replace it as master.
 */
export function strikeForGood(world: SimWorld, host: ProgramHost, random: SeededRandom): LastingFault {
  const fault = world.nodes.includes(host) ? random.weighted(NODE_FAULTS) : random.pick(NAME_SERVER_FAULTS);
  world.note({ node: host.id, kind: 'fault', text: `lasting: ${fault}` });
  apply(world, host, fault, random);
  // A node with a sick disk depends on all its peers.
  const links = random.stream(`links of ${host.id}`);
  if (links.chance(BROKEN_LINKS_CHANCE)) apply(world, host, 'broken links', links);
  return fault;
}

/** A firewall forgets all open connections, those of one machine, or single ones. Any machine can be hit. */
export function forgetConnections(world: SimWorld, machine: string, random: SeededRandom): void {
  const which = random.pick(['all', 'of one machine', 'single ones'] as const);
  const count = world.network.forget(({ from, to }) =>
    which === 'single ones' ? random.chance(0.3) : which === 'all' || from === machine || to === machine,
  );
  world.count(`lasting: forgotten connections, ${which}`);
  world.note({
    node: which === 'of one machine' ? machine : null,
    kind: 'fault',
    text: `lasting: ${count} forgotten connections, ${which}`,
  });
}

function apply(world: SimWorld, host: ProgramHost, fault: LastingFault, random: SeededRandom): void {
  const { network } = world;
  const others = (hosts: readonly ProgramHost[]): string[] =>
    hosts.filter((one) => one !== host).map(({ id }) => id);
  switch (fault) {
    case 'hung syncs':
      return host.setSyncDelay(Infinity);
    case 'slow syncs':
      return host.setSyncDelay(SLOW_SYNC_MS);
    case 'stalled disk':
      return host.setDiskStalled(true);
    case 'full disk':
      return fillDisk(host.disk, 0);
    case 'killed':
      return host.kill('kill');
    case 'no power':
      host.machine.cutPower();
      // With ASYNC_FLUSH the loss of the page cache is damage, which only the fault atlas may allow.
      return host.kill(world.parameters.flushDiskType === 'SYNC_FLUSH' ? 'tear' : 'kill');
    case 'paused':
      return host.pause();
    case 'deaf':
      return others(world.hosts).forEach((id) => network.block(id, host.id));
    case 'mute':
      return others(world.hosts).forEach((id) => network.block(host.id, id));
    case 'cut off':
      return network.separate([host.id], others(world.hosts));
    case 'knows no brokers':
      host.kill('kill');
      network.separate([host.id], others(world.nodes));
      return host.start();
    case 'broken links':
      for (const id of others([...world.nodes, ...world.nameServers])) {
        for (const [from, to] of [
          [id, host.id],
          [host.id, id],
        ] as const) {
          if (!random.chance(0.4)) continue;
          network.block(from, to);
          world.note({ node: host.id, kind: 'fault', text: `lasting: ${from}>${to} is blocked` });
        }
      }
  }
}
