import type { Buffer } from 'node:buffer';
import { Readable } from 'node:stream';
import type { AuditLog } from '@ledgermq/access/internal';
import type { Clock } from '@ledgermq/platform';
import { addressesIn } from '@ledgermq/settings';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { GroupDefinition } from '../../cluster/fact.ts';
import type { KnownGroup } from '../../cluster/topology.ts';
import type { Faults } from '../../metrics/faults.ts';
import type { BackupOffer, BackupSource } from '../../replica/backup-source.ts';
import type { ColdReadThrottle } from '../../service/pull/cold-read-throttle.ts';
import type { Operator } from './admin-authority.ts';

/** What the cluster's state says about a group. */
export interface Placement extends Omit<GroupDefinition, 'founders' | 'acceptNewSlaves'> {
  /** 0 for a group from a file. */
  readonly incarnation: number;
  readonly members: readonly string[];
}

/** The response of GET /groups/NAME/backup. */
export interface NodeOffer extends BackupOffer {
  readonly clusterName: string;
  readonly nodeId: string;
  /** This node, and those whose addresses it knows. */
  readonly nodes: readonly { readonly id: string; readonly peerAddress: string }[];
  readonly nameServers: readonly string[];
  readonly placement: Placement;
  /** The groups that were removed from the cluster. */
  readonly retired: readonly string[];
}

export interface BackupPorts {
  readonly state: Pick<ClusterState, 'config' | 'topology'>;
  /** Null unless this node runs a replica of the group. */
  readonly sourceOf: (brokerName: string) => Pick<BackupSource, keyof BackupSource> | null;
  readonly throttle: Pick<ColdReadThrottle, 'take' | 'wait'>;
  readonly clock: Pick<Clock, 'setTimer'>;
}

export interface BackupRoutesPorts extends BackupPorts {
  readonly audit: Pick<AuditLog, 'change'>;
  readonly faults: Faults | undefined;
  readonly operatorOf: (request: FastifyRequest) => Operator;
}

/** Each transfer has at most two parts in memory, of half a MiB or one entry. */
const TRANSFERS_MAX = 4;
/** A reader that takes no data for this long loses its connection, ms. */
const STALLED_MS = 60_000;
/** Pause while the throttle has no place for another reader, ms. */
const CROWDED_MS = 100;

type BackupRequest = FastifyRequest<{
  Params: { readonly brokerName: string };
  Querystring: Readonly<Record<string, unknown>>;
}>;

/** The routes from which `ledgermq backup` reads a replica. */
export class BackupRoutes {
  readonly #ports: BackupRoutesPorts;
  #transfers = 0;

  constructor(ports: BackupRoutesPorts) {
    this.#ports = ports;
  }

  addTo(server: FastifyInstance): void {
    const options = { config: { rule: 'backup' }, exposeHeadRoute: false } as const;
    const path = '/groups/:brokerName/backup';
    server.get(path, options, (request: BackupRequest, reply) => this.#offer(request, reply));
    server.get(`${path}/entries`, options, (request: BackupRequest, reply) =>
      this.#transfer(request, reply, ['first', 'last'], (source, [first = 0, last = 0]) =>
        source.entries(first, last),
      ),
    );
    server.get(`${path}/snapshot`, options, (request: BackupRequest, reply) =>
      this.#transfer(request, reply, ['index'], (source, [index = 0]) => source.snapshot(index)),
    );
  }

  #offer({ params }: BackupRequest, reply: FastifyReply): FastifyReply {
    const offer = this.#ports.sourceOf(params.brokerName)?.offer();
    const { config, topology } = this.#ports.state;
    const group = topology.group(params.brokerName);
    if (offer === undefined || group === undefined) return refuse(reply, 404, 'unknown-group');
    if (offer === null) return refuse(reply, 409, 'no-data');
    const { brokerClusterName: clusterName, nodeId, peers, peerListen, namesrvAddr } = config;
    const own = peers.some(({ id }) => id === nodeId) ? [] : [{ id: nodeId, peerAddress: peerListen }];
    const nodes = [...own, ...peers.filter(({ peerAddress }) => !peerAddress.endsWith(':0'))];
    const stated = topology.facts.ofKind('state').map(({ name }) => name);
    return reply.send({
      ...offer,
      retiring: offer.retiring || group.state === 'retiring',
      clusterName,
      nodeId,
      nodes,
      nameServers: addressesIn(namesrvAddr),
      placement: placementOf(group),
      retired: stated.filter((name) => topology.isRemovedGroup(name)),
    } satisfies NodeOffer);
  }

  /** @param names of the indexes in the query */
  #transfer(
    request: BackupRequest,
    reply: FastifyReply,
    names: readonly string[],
    open: (source: Pick<BackupSource, keyof BackupSource>, indexes: number[]) => AsyncIterable<Buffer> | null,
  ): FastifyReply {
    const { sourceOf, audit, operatorOf } = this.#ports;
    const { brokerName } = request.params;
    const given = names.map((name) => request.query[name]);
    if (!given.every((text) => typeof text === 'string' && /^\d{1,15}$/.test(text)))
      return refuse(reply, 400, 'invalid-query', `the query needs ${names.join(' and ')}, as whole numbers`);
    const source = sourceOf(brokerName);
    if (source === null) return refuse(reply, 404, 'unknown-group');
    if (this.#transfers >= TRANSFERS_MAX)
      return refuse(reply, 429, 'too-many-backups', `this node serves ${TRANSFERS_MAX} transfers already`);
    const indexes = given.map(Number);
    const content = open(source, indexes);
    if (content === null) return refuse(reply, 409, 'not-held', 'this replica does not have that data now');
    audit.change({
      ...operatorOf(request),
      request: `GET ${request.routeOptions.url ?? ''}`,
      group: brokerName,
      resource: `Broker:${brokerName}`,
      outcome: 'accepted',
      before: null,
      after: Object.fromEntries(names.map((name, at) => [name, indexes[at] ?? 0])),
    });
    const stream = Readable.from(this.#paced(content, brokerName), { objectMode: false });
    this.#transfers += 1;
    stream.once('close', () => (this.#transfers -= 1));
    reply.raw.setTimeout(STALLED_MS, () => reply.raw.destroy());
    return reply.type('application/octet-stream').send(stream);
  }

  /** Gives way to sends, like a consumer of old messages. */
  async *#paced(content: AsyncIterable<Buffer>, brokerName: string): AsyncGenerator<Buffer> {
    const { throttle, clock, faults } = this.#ports;
    try {
      for await (const part of content) {
        const { length: bytes } = part;
        if (!throttle.take(bytes)) {
          await new Promise<void>((resume) => {
            if (!throttle.wait({ connection: this, bytes, resume })) clock.setTimer(CROWDED_MS, resume);
          });
        }
        yield part;
      }
    } catch (error) {
      // The response has begun, so the reader only sees that it ends early.
      if (isOfStore(error)) faults?.report('admin', 'cannot read for a backup', error, { group: brokerName });
      throw error;
    }
  }
}

function placementOf({ incarnation, members, definition }: KnownGroup): Placement {
  const { port, advertisedAddress, preferredLeader, inSyncReplicas, minInSyncReplicas, slaveTimeout } =
    definition;
  const copies = { inSyncReplicas, minInSyncReplicas, slaveTimeout };
  return { incarnation, members, port, advertisedAddress, preferredLeader, ...copies };
}

/** Other errors come from a reader that has closed its connection. */
function isOfStore(error: unknown): boolean {
  return error instanceof Error && ['StoreError', 'BrokerError'].includes(error.name);
}

function refuse(reply: FastifyReply, code: number, reason: string, message?: string): FastifyReply {
  return reply.code(code).send({ accepted: false, reason, message });
}
