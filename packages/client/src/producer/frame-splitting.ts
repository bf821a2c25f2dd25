import type { KeyLayout, MessageQueue } from '@ledgermq/protocol';
import type { MQError } from '../errors.ts';
import type { RemarkReason } from '../network/failure-reason.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import { arePlacedByKey, isDown, layoutWithout, queueIn } from './moved-keys.ts';
import type { PendingSend, SendResult } from './pending-send.ts';

/** The new queue for each send of a frame. */
export type Rerouting = (send: PendingSend) => MessageQueue;

/** The new queues of refused sends. Null unless the broker has said where their keys have gone. */
export function reroutingInRefusal(
  sends: readonly PendingSend[],
  reason: RemarkReason | null,
): Rerouting | null {
  return reason?.type === 'keys-moved' && arePlacedByKey(sends) ? byLayout(reason.layout) : null;
}

/**
 * A broker group that is closed or removed cannot say where its keys have gone, but the route can. For one that is down, selectors are asked
 * again. Null if the sends stay in their queue.
 */
export function reroutingInRoute(
  sends: readonly PendingSend[],
  queue: MessageQueue,
  route: TopicRoute | null,
): Rerouting | null {
  if (arePlacedByKey(sends)) return byLayout(layoutWithout(route, queue));
  if (route === null || !sends.some(({ select }) => select) || !isDown(route, queue)) return null;
  return ({ select }) => {
    try {
      return select?.(route) ?? queue;
    } catch {
      // Its first choice stands, and the error would hide why the send fails.
      return queue;
    }
  };
}

/** One invalid message causes its whole batch to be rejected, so each is sent again in a frame of its own. */
export function sendSeparately(sends: readonly PendingSend[], start: (send: PendingSend) => void): void {
  if (sends[0]?.queueFixed === true) void sendInTurn(sends, start);
  else for (const send of sends) start(send);
}

/** Each send waits for the result of the one before, whose retry it could otherwise overtake. Never rejects. */
async function sendInTurn(sends: readonly PendingSend[], start: (send: PendingSend) => void): Promise<void> {
  for (const send of sends) {
    const { message, queueFixed, deadline, abortable } = send;
    await new Promise<SendResult>((resolve, reject) => {
      start({ message, queueFixed, deadline, abortable, resolve, reject });
    }).then(
      (result) => send.resolve(result),
      (error: MQError) => send.reject(error),
    );
  }
}

function byLayout(layout: KeyLayout | null): Rerouting | null {
  return layout === null ? null : (send) => queueIn(layout, send);
}
