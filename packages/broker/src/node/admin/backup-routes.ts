import type { Buffer } from 'node:buffer';
import { Readable } from 'node:stream';
import type { AuditLog } from '@ledgermq/access';
import { addressesIn, Type } from '@ledgermq/settings';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { addressesOf } from '../../config/addresses.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { GroupDefinition } from '../../cluster/fact.ts';
import type { KnownGroup } from '../../cluster/topology.ts';
import type { Faults } from '../../metrics/faults.ts';
import type { BackupOffer } from '../../replica/backup-source.ts';
import type { HoldWish } from '../../replica/retention/backup-holds.ts';
import type { Operator } from './admin-authority.ts';
import { withBody } from './request-body.ts';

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
  /** See `addressesOf`. */
  readonly addresses?: readonly string[];
  readonly placement: Placement;
  /** The groups that were removed from the cluster. */
  readonly retired: readonly string[];
}

/** Entries of the log, or the snapshot after an entry. */
export type BackupRange = { readonly first: number; readonly last: number } | { readonly index: number };
export type NoBackup = 'unknown-group' | 'not-held';

/** See `BackupSource`. */
export interface BackupReader {
  /** Undefined if the replica does not run. */
  offer(): Promise<BackupOffer | null | undefined>;
  hold(wish: HoldWish): Promise<boolean | undefined>;
  read(range: BackupRange): Promise<AsyncIterable<Buffer> | NoBackup>;
}

export interface BackupPorts {
  readonly state: Pick<ClusterState, 'config' | 'topology'>;
  readonly readerOf: (brokerName: string) => BackupReader | null;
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

const holdBody = Type.Object({
  holder: Type.String({ minLength: 1, maxLength: 64 }),
  release: Type.Boolean({ default: false }),
});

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
    server.put(`${path}/hold`, { ...options, ...withBody(holdBody) }, (request: BackupRequest, reply) =>
      this.#hold(request, reply),
    );
    server.get(`${path}/entries`, options, (request: BackupRequest, reply) =>
      this.#transfer(request, reply, ['first', 'last'], ([first = 0, last = 0]) => ({ first, last })),
    );
    server.get(`${path}/snapshot`, options, (request: BackupRequest, reply) =>
      this.#transfer(request, reply, ['index'], ([index = 0]) => ({ index })),
    );
  }

  async #hold({ params, body }: BackupRequest, reply: FastifyReply): Promise<FastifyReply> {
    const accepted = await this.#ports.readerOf(params.brokerName)?.hold(body as HoldWish);
    if (accepted === undefined) return refuse(reply, 404, 'unknown-group');
    return accepted ? reply.send({ accepted }) : refuse(reply, 429, 'too-many-backups');
  }

  async #offer({ params }: BackupRequest, reply: FastifyReply): Promise<FastifyReply> {
    const offer = await this.#ports.readerOf(params.brokerName)?.offer();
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
      addresses: [...addressesOf(config), ...addressesIn(offer.extraNamesrvAddr ?? '')],
      placement: placementOf(group),
      retired: stated.filter((name) => topology.isRemovedGroup(name)),
    } satisfies NodeOffer);
  }

  /** @param names of the indexes in the query */
  async #transfer(
    request: BackupRequest,
    reply: FastifyReply,
    names: readonly string[],
    rangeOf: (indexes: number[]) => BackupRange,
  ): Promise<FastifyReply> {
    const { readerOf, audit, operatorOf } = this.#ports;
    const { brokerName } = request.params;
    const given = names.map((name) => request.query[name]);
    if (!given.every((text) => typeof text === 'string' && /^\d{1,15}$/.test(text)))
      return refuse(reply, 400, 'invalid-query', `the query needs ${names.join(' and ')}, as whole numbers`);
    const range = rangeOf(given.map(Number));
    const content = (await readerOf(brokerName)?.read(range)) ?? 'unknown-group';
    if (content === 'unknown-group') return refuse(reply, 404, content);
    if (this.#transfers >= TRANSFERS_MAX)
      return refuse(reply, 429, 'too-many-backups', `this node serves ${TRANSFERS_MAX} transfers already`);
    if (content === 'not-held')
      return refuse(reply, 409, content, 'this replica does not have that data now');
    audit.change({
      ...operatorOf(request),
      request: `GET ${request.routeOptions.url ?? ''}`,
      group: brokerName,
      resource: `Broker:${brokerName}`,
      outcome: 'accepted',
      before: null,
      after: range,
    });
    const stream = Readable.from(this.#reported(content, brokerName), { objectMode: false });
    this.#transfers += 1;
    stream.once('close', () => (this.#transfers -= 1));
    reply.raw.setTimeout(STALLED_MS, () => reply.raw.destroy());
    return reply.type('application/octet-stream').send(stream);
  }

  async *#reported(content: AsyncIterable<Buffer>, brokerName: string): AsyncGenerator<Buffer> {
    const { faults } = this.#ports;
    try {
      yield* content;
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
