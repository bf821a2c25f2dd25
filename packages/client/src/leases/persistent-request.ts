import type { Clock } from '@ledgermq/platform';
import { sleep } from '@ledgermq/platform/internal';
import { ResponseCode, type MessageQueue, type RemotingCommand } from '@ledgermq/protocol';
import { RemotingConnectException, shutDownError } from '../errors.ts';
import type { ClientCore } from '../network/client-core.ts';
import { isPassing } from './lease-answers.ts';

const LIMITS = { timeoutMs: 5_000, repeatable: true };
/** A request is repeated for this long. The broker accepts it even after the end of a lease, unless another member has the message. */
export const PERSISTENCE_MS = 30_000;
const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 500;

/** The pause before the next attempt, after this many earlier pauses. */
export function pauseMs(pauses: number): number {
  return Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** pauses);
}

/** Repeats a request through a change of master or an overload, and returns the last response, whatever its code. */
export async function askPersistently(
  { core, clock }: { readonly core: ClientCore; readonly clock: Clock },
  { topic, brokerName }: Omit<MessageQueue, 'queueId'>,
  command: RemotingCommand,
): Promise<RemotingCommand> {
  const deadline = clock.monotonic() + PERSISTENCE_MS;
  for (let pauses = 0; ; pauses += 1) {
    if (core.stopped.aborted) throw shutDownError('unknown');
    const isLast = clock.monotonic() >= deadline;
    try {
      const response = await core.requests.request(brokerName, command, LIMITS);
      if (response.code === ResponseCode.SUCCESS || !isPassing(response) || isLast) return response;
    } catch (error) {
      if (!(error instanceof RemotingConnectException) || isLast) throw error;
    }
    void core.routes.refresh(topic).catch(() => null);
    await sleep(clock, pauseMs(pauses));
  }
}
