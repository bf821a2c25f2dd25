import { setTimeout as delay } from 'node:timers/promises';
import type { FastifyInstance } from 'fastify';
import type { BrokerStatus } from './broker-status.ts';
import { readinessOf } from './probes.ts';

export interface ProbePorts {
  status(): BrokerStatus;
  /** Whether a fatal error has occurred. */
  failed(): boolean;
  /**
   * Whether this node is the master of a group, confirmed by a quorum after the call; null if the node does not have this
   * group.
   */
  isMaster(brokerName: string): Promise<boolean> | null;
  /** The group of this node if it has exactly one. */
  onlyGroup(): string | null;
}

/** A master notices the loss of its quorum only after an election timeout, which is too long for load balancers. */
const CONFIRM_MS_MAX = 1_000;

/**
 * Probes for orchestrators and load balancers, which may use any Host. The result is the status code; HEAD and OPTIONS
 * return the same as GET.
 */
export function addProbes(server: FastifyInstance, ports: ProbePorts): void {
  const probe = (url: string, answer: () => { readonly well: boolean; readonly body: object }): void => {
    server.route({
      method: ['GET', 'OPTIONS'],
      url,
      config: { rule: 'public' },
      handler: (_request, reply) => {
        const { well, body } = answer();
        return reply.code(well ? 200 : 503).send(body);
      },
    });
  };
  // A response proves that the event loop is running. After a disk failure the process exits.
  probe('/livez', () => {
    const well = !ports.failed();
    return { well, body: { live: well } };
  });
  probe('/readyz', () => {
    const readiness = readinessOf(ports.status());
    return { well: readiness.ready, body: readiness };
  });
  addLeader(server, ports);
}

function addLeader(server: FastifyInstance, ports: ProbePorts): void {
  server.route<{ Querystring: { readonly group?: string | readonly string[] } }>({
    method: ['GET', 'OPTIONS'],
    url: '/leader',
    config: { rule: 'public' },
    handler: async ({ query }, reply) => {
      const group = query.group ?? ports.onlyGroup();
      if (typeof group !== 'string')
        return reply.code(400).send({ reason: 'this node has several groups: select one with ?group=NAME' });
      const asked = ports.isMaster(group);
      if (asked === null) return reply.code(404).send({ group, reason: 'unknown-group' });
      const leader = await Promise.race([asked, delay(CONFIRM_MS_MAX, false, { ref: false })]);
      return reply.code(leader ? 200 : 503).send({ group, leader });
    },
  });
}
