import { runAtOnce } from '@ledgermq/platform';
import type { HeldQueue } from '@ledgermq/protocol';
import { perform } from '../../../src/service/common/operation.ts';
import type { LeaseOrder, ReceiveRequest } from '../../../src/service/leases/lease-requests.ts';
import { queueHolders } from '../../../src/service/sessions/queue-holders.ts';
import type { LeaseCluster } from './lease-cluster.ts';

// Members of the group g that come and go.

export type Member = Partial<ReceiveRequest>;

/** @param tags as in a tag expression, which is also the id of the member */
export function member(tags: string, order: LeaseOrder = 'key', type = 'TAG'): Member {
  const condition = tags.split(' || ').map((tag) => (tag === '*' ? 'TAGS IS NOT NULL' : `TAGS = '${tag}'`));
  const text = type === 'TAG' ? tags : condition.join(' OR ');
  return { clientId: tags, expression: { type, text }, order, countMax: 1_000, runMax: 256, holdMs: 500 };
}

export async function leave(leases: LeaseCluster, { clientId }: Member): Promise<void> {
  (await leases.master()).leases.ownerLeft('g', clientId ?? '');
}

/** The member subscribes and leaves. */
export async function visit(leases: LeaseCluster, one: Member): Promise<void> {
  await leases.receive(one);
  await leave(leases, one);
}

export async function work(leases: LeaseCluster, one: Member, ms: number): Promise<string[]> {
  const { clock } = leases.cluster;
  const bodies: string[] = [];
  for (const end = clock.monotonic() + ms; clock.monotonic() < end;)
    bodies.push(...(await leases.drain({ ...one, holdMs: 2_000 })));
  return bodies;
}

/** Returns the type of the result. */
export async function dropFilter(leases: LeaseCluster, { expression }: Member): Promise<string> {
  const results: { type: string }[] = [];
  const dropping = (await leases.master()).leases.dropFilter('g', 'T', expression?.text ?? '');
  perform<{ type: string }>(dropping, (one) => results.push(one));
  return (await leases.result(results)).type;
}

/** Queue 0 as tools see it. */
export async function shown(leases: LeaseCluster): Promise<HeldQueue | undefined> {
  const queue = { topic: 'T', queueId: 0, brokerName: '' };
  return runAtOnce(queueHolders(await leases.master(), 'g', [queue])).queues[0];
}
