import type { Random } from '@ledgermq/platform';
import { BROKER_REQUESTS, isUnknownOutcome, ResponseCode, type RemotingCommand } from '@ledgermq/protocol';

export const PAUSE_MS_MIN = 20;
export const PAUSE_MS_MAX = 500;
/** The pauses of a send stop growing early, because its caller waits for the end of an election. */
const SEND_DOUBLINGS_MAX = 3;
const BUSY_PAUSE_MS_PER_MIB = 500;
const TRANSFER_MS_PER_MIB = 1_000;
const MIB = 1024 * 1024;

/** Why a round of attempts at the replicas of a broker group has brought no result. */
export type Setback =
  /** No replica accepted the request. */
  | 'unreachable'
  /** A replica accepted it, but its outcome is unknown. */
  | 'in-doubt'
  /** SERVICE_NOT_AVAILABLE (14). */
  | 'unavailable'
  /** SYSTEM_BUSY (2). The time counts from the first such response. */
  | 'busy';

/** For how many ms a request is repeated after a setback. */
export type RetryPolicy = (setback: Setback) => number;

/** Each replica is tried once. */
export const NO_RETRY: RetryPolicy = () => 0;

/** Outlasts an election, and an overload of `busyMs`, but fails at once if the whole broker group is down. */
export function whileReachable(retryMs: number, busyMs: number = 0): RetryPolicy {
  return (setback) => (setback === 'unreachable' ? 0 : setback === 'busy' ? busyMs : retryMs);
}

/** Also waits for a broker group that is down. */
export function throughOutage(retryMs: number, busyMs: number = 0): RetryPolicy {
  return (setback) => (setback === 'busy' ? busyMs : retryMs);
}

/** Waits only for a broker that says that it is not available, as after its start. */
export function throughStartup(retryMs: number): RetryPolicy {
  return (setback) => (setback === 'unavailable' ? retryMs : 0);
}

export function longestOf(...policies: readonly RetryPolicy[]): RetryPolicy {
  return (setback) => Math.max(...policies.map((policy) => policy(setback)));
}

/** The pause before the next attempt, after this many earlier pauses. */
export function pauseMs(pauses: number): number {
  return Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** pauses);
}

/** The same for long polls, of which many fail together and should not return together. */
export function spreadPauseMs(pauses: number, random: Random): number {
  const half = pauseMs(pauses) / 2;
  return half + random.nextInt(half);
}

/** The same for sends. */
export function sendPauseMs(pauses: number, random: Random): number {
  return spreadPauseMs(Math.min(pauses + 1, SEND_DOUBLINGS_MAX), random);
}

/** Added to the pause after an overloaded broker has rejected this many bytes, because it has to read the retry too. */
export function busyPauseMs(bytes: number, random: Random): number {
  return random.nextInt(1 + Math.floor((bytes / MIB) * BUSY_PAUSE_MS_PER_MIB));
}

/** Time that an attempt gets in addition for the bytes that it sends or waits behind. Sending it again would only add load. */
export function transferMsOf(bytes: number): number {
  return Math.floor(bytes / MIB) * TRANSFER_MS_PER_MIB;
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
export function isTransient(response: RemotingCommand): boolean {
  return response.code === ResponseCode.SYSTEM_BUSY || mustRepeat(response);
}
