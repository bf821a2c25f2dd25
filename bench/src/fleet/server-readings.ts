import type { LocalCluster, ServerProcess } from '@ledgermq/cluster';
import type { Verdict } from '../report.ts';
import type { ServerReading } from './server-probe.ts';

/** By the name of the server. */
export type Readings = ReadonlyMap<string, ServerReading>;

const MIB = 2 ** 20;
const TURN_MS_MAX = 50;
/** What a server may keep after its clients have gone: compiled code, bounded caches, and links to other servers. */
const KEPT_MAX = { heapBytes: 16 * MIB, timers: 50, sockets: 20 } as const;

/** Loads the probe into all servers that this process starts from now on. */
export function probeServers(): void {
  const probe = new URL('server-probe.js', import.meta.url).href;
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --import ${probe}`;
}

export function readServer(server: ServerProcess): Promise<ServerReading> {
  return new Promise((resolve) => {
    server.onMessage((message) => {
      if ((message as ServerReading).type === 'server-reading') resolve(message as ServerReading);
    });
    server.signal('SIGUSR2');
  });
}

/** Reads the servers that run. They take turns, because a reading blocks its server. */
export async function readServers(cluster: LocalCluster): Promise<Readings> {
  const nodes = cluster.layout.nodes.map(({ id }) => cluster.node(id));
  const readings = new Map<string, ServerReading>();
  for (const server of [...nodes, cluster.gateway, cluster.namesrv(0)])
    if (server?.running === true) readings.set(server.name, await readServer(server));
  return readings;
}

export function judgeTurns(step: string, readings: Readings): Verdict {
  return {
    figure: `${step}: longest turn of the event loop, in CPU time`,
    asked: `<= ${TURN_MS_MAX} ms`,
    reached: [...readings].map(([name, { turnMs }]) => `${name} ${turnMs.toFixed(0)} ms`).join(', '),
    met: [...readings.values()].every(({ turnMs }) => turnMs <= TURN_MS_MAX),
  };
}

export function judgeRemains(before: Readings, after: Readings): Verdict {
  const grown = [...after].map(([name, now]) => {
    const growth = (what: keyof typeof KEPT_MAX): number => now[what] - (before.get(name)?.[what] ?? 0);
    return { name, heapBytes: growth('heapBytes'), timers: growth('timers'), sockets: growth('sockets') };
  });
  const text = ({ heapBytes, timers, sockets }: Record<keyof typeof KEPT_MAX, number>): string =>
    `${(heapBytes / MIB).toFixed(1)} MiB, ${timers}, ${sockets}`;
  return {
    figure: 'left behind: heap, timers, sockets',
    asked: `<= ${text(KEPT_MAX)}`,
    reached: grown.map((one) => `${one.name} ${text(one)}`).join('; '),
    met: grown.every(
      ({ heapBytes, timers, sockets }) =>
        heapBytes <= KEPT_MAX.heapBytes && timers <= KEPT_MAX.timers && sockets <= KEPT_MAX.sockets,
    ),
  };
}
