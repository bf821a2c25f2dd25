import type { Clock } from '@ledgermq/platform';
import { TASK_LOCK_MS, type TaskLockAnswer } from '@ledgermq/protocol';
import { Type, type SettingsOf } from '@ledgermq/settings';
import type { FastifyInstance } from 'fastify';
import { withBody } from './request-body.ts';

const lockBody = Type.Object({
  holder: Type.String({ minLength: 1, maxLength: 1_024 }),
  release: Type.Boolean({ default: false }),
});

/** The lock of the tasks that change members. It is in the memory of each node, so that a rescue can take it without a quorum. */
export function addLockRoutes(server: FastifyInstance, clock: Pick<Clock, 'monotonic'>): void {
  let lock: { readonly holder: string; readonly endsAt: number } | null = null;
  server.put('/locks/members', { config: { rule: 'change' }, ...withBody(lockBody) }, (request, reply) => {
    const { holder, release } = request.body as SettingsOf<typeof lockBody>;
    const now = clock.monotonic();
    if (lock !== null && lock.holder !== holder && now <= lock.endsAt)
      return reply.code(409).send({ state: 'busy', holder: lock.holder } satisfies TaskLockAnswer);
    const state = lock?.holder === holder ? 'kept' : 'taken';
    lock = release ? null : { holder, endsAt: now + TASK_LOCK_MS };
    return reply.send({ state, holder } satisfies TaskLockAnswer);
  });
}
