import type { Random } from '@ledgermq/platform';
import { ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import { BROKER_REQUESTS, isUnknownOutcome } from '@ledgermq/protocol/internal';

export const PAUSE_MS_MIN = 20;
export const PAUSE_MS_MAX = 500;

/** The pause before the next attempt, after this many earlier pauses. */
export function pauseMs(pauses: number): number {
  return Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** pauses);
}

/** The same for long polls, of which many fail together and should not return together. */
export function spreadPauseMs(pauses: number, random: Random): number {
  const half = pauseMs(pauses) / 2;
  return half + random.nextInt(half);
}

/** Whether a request may be sent again although a broker may have executed it. */
export function isRepeatable(code: number): boolean {
  const request = BROKER_REQUESTS.get(code);
  return request?.repeat === 'safe' || request?.clientRepeats === true;
}

/** Whether the master has changed, so that the request may or may not have an effect. */
export function isInDoubt({ code, remark }: RemotingCommand): boolean {
  return code === ResponseCode.SYSTEM_ERROR && isUnknownOutcome(remark);
}

/** Whether the response comes from a change of master. */
export function mustRepeat(response: RemotingCommand): boolean {
  return response.code === ResponseCode.SERVICE_NOT_AVAILABLE || isInDoubt(response);
}

/** Whether the same request may succeed soon. */
export function isPassing(response: RemotingCommand): boolean {
  return response.code === ResponseCode.SYSTEM_BUSY || mustRepeat(response);
}
