import type { AuditLog } from '@ledgermq/access';
import { publicView } from '@ledgermq/protocol';
import { Type, type SettingsOf } from '@ledgermq/settings';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { GroupChange } from '../../cluster/changes.ts';
import { clusterLimits } from '../../cluster/fact.ts';
import type { ChangeAnswer, ClusterAdministration } from '../membership/cluster-administration.ts';
import type { Operator } from './admin-authority.ts';
import { withBody } from './request-body.ts';

export interface ClusterRoutePorts {
  readonly cluster: Pick<ClusterAdministration, keyof ClusterAdministration>;
  readonly audit: Pick<AuditLog, 'change'>;
  readonly operatorOf: (request: FastifyRequest) => Operator;
}

const name = Type.String({ minLength: 1, maxLength: 255 });
const STATES = ['active', 'retiring'] as const;
/** Null would remove the preferred leader, and no node has this id. */
const UNCHANGED = '';

const nodeBody = Type.Object({ drained: Type.Boolean() });
const groupBody = Type.Object({
  brokerName: name,
  members: Type.Array(name, { minItems: 1, maxItems: clusterLimits.membersMax, uniqueItems: true }),
  port: Type.Union([Type.Integer({ minimum: 1_024, maximum: 65_535 }), Type.Null()], { default: null }),
  advertisedAddress: Type.Union([name, Type.Null()], { default: null }),
  preferredLeader: Type.Union([name, Type.Null()], { default: null }),
  state: Type.Enum(STATES, { default: 'active' }),
});
const stateBody = Type.Object({
  state: Type.Union([Type.Enum(STATES), Type.Null()], { default: null }),
  preferredLeader: Type.Union([Type.String({ maxLength: 255 }), Type.Null()], { default: UNCHANGED }),
});

/** The routes that read and change the nodes and groups of the cluster. */
export function addClusterRoutes(
  server: FastifyInstance,
  { cluster, audit, operatorOf }: ClusterRoutePorts,
): void {
  const config = { rule: 'change' } as const;
  const execute = async (
    request: FastifyRequest,
    reply: FastifyReply,
    subject: { readonly node: string } | { readonly group: string },
    make: () => ChangeAnswer,
  ): Promise<FastifyReply> => {
    const stateOf = (): Readonly<Record<string, unknown>> | null => {
      const { nodes, groups } = cluster.view();
      const found =
        'node' in subject
          ? nodes.find(({ id }) => id === subject.node)
          : groups.find(({ brokerName }) => brokerName === subject.group);
      return found === undefined ? null : { ...found };
    };
    const before = stateOf();
    const refusal = await make();
    audit.change({
      ...operatorOf(request),
      request: `${request.method} ${request.routeOptions.url ?? ''}`,
      ...('node' in subject
        ? { resource: `Node:${subject.node}` }
        : { ...subject, resource: `Broker:${subject.group}` }),
      before,
      after: stateOf(),
      ...(refusal === null
        ? { outcome: 'accepted' }
        : { outcome: refusal.reason === 'not-saved' ? 'unknown' : 'rejected', reason: refusal.reason }),
    });
    if (refusal === null) return reply.code(202).send({ accepted: true });
    const isMissing = refusal.reason === ('node' in subject ? 'unknown-node' : 'unknown-group');
    return reply.code(isMissing ? 404 : 409).send({ accepted: false, ...refusal });
  };

  server.get('/cluster', { config: { rule: 'status' } }, (request, reply) =>
    reply.send(operatorOf(request).restricted === true ? publicView(cluster.view()) : cluster.view()),
  );
  server.get('/settings', { config: { rule: 'status' } }, (request, reply) => {
    const shown = operatorOf(request).restricted === true ? {} : cluster.settings();
    return reply.send({ settings: Object.entries(shown).map(([name, value]) => ({ name, value })) });
  });
  server.post<{ Params: { id: string } }>(
    '/nodes/:id',
    { config, ...withBody(nodeBody) },
    (request, reply) => {
      const { id } = request.params;
      const { drained } = request.body as SettingsOf<typeof nodeBody>;
      return execute(request, reply, { node: id }, () => cluster.drainNode(id, drained));
    },
  );
  server.delete<{ Params: { id: string } }>('/nodes/:id', { config }, (request, reply) => {
    const { id } = request.params;
    return execute(request, reply, { node: id }, () => cluster.removeNode(id));
  });
  server.post('/groups', { config, ...withBody(groupBody) }, (request, reply) => {
    const wish = request.body as SettingsOf<typeof groupBody>;
    return execute(request, reply, { group: wish.brokerName }, () => cluster.createGroup(wish));
  });
  server.post<{ Params: { brokerName: string } }>(
    '/groups/:brokerName/state',
    { config, ...withBody(stateBody) },
    (request, reply) => {
      const { brokerName } = request.params;
      const change = groupChangeOf(request.body as SettingsOf<typeof stateBody>);
      return execute(request, reply, { group: brokerName }, () => cluster.changeGroup(brokerName, change));
    },
  );
  server.delete<{ Params: { brokerName: string } }>('/groups/:brokerName', { config }, (request, reply) => {
    const { brokerName } = request.params;
    return execute(request, reply, { group: brokerName }, () => cluster.removeGroup(brokerName));
  });
}

function groupChangeOf({ state, preferredLeader }: SettingsOf<typeof stateBody>): GroupChange {
  return {
    ...(state === null ? {} : { state }),
    ...(preferredLeader === UNCHANGED ? {} : { preferredLeader }),
  };
}
