import { isUnknownOutcome, ResponseCode } from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import { MQError } from '../errors.ts';
import type { HealthCause } from './consumer-health.ts';

/** A fault that ends within this time is part of a failover or a deploy, and nobody is told of it. */
export const GRACE_MS = 6_000;

/** Something that keeps a consumer from working fully. */
export interface Fault {
  readonly cause: HealthCause;
  /** Equal for faults that share one warning. */
  readonly key: string;
  readonly reason: string;
  /** The topic whose messages it stops. Default: all. */
  readonly topic?: string | undefined;
  /** The broker group whose messages it stops. Default: all. */
  readonly brokerName?: string | undefined;
  /** Whether messages arrive in spite of it. Default false. */
  readonly isHarmless?: boolean | undefined;
  /** False while it may still be part of a failover or a deploy. */
  readonly isLasting: boolean;
}

/** How LedgerMQ and RocketMQ begin the remark for a paused consumer group. Its code is also that of other refusals. */
const PAUSED = 'subscription group no permission';

/** The cause that a failed request to a broker shows. */
export function causeOf(error: unknown): HealthCause {
  if (error instanceof ConnectionError) return 'unavailable';
  if (!(error instanceof MQError)) return 'refused';
  const { code, responseCode, message } = error;
  if (code === 'ERR_MQ_ACCESS_DENIED') return 'access-denied';
  if (responseCode === ResponseCode.NO_PERMISSION && message.startsWith(PAUSED)) return 'paused';
  if (responseCode === ResponseCode.TOPIC_NOT_EXIST) return 'no-topic';
  const isOutage =
    code === 'ERR_MQ_CONNECT' ||
    responseCode === ResponseCode.SERVICE_NOT_AVAILABLE ||
    (responseCode === ResponseCode.SYSTEM_ERROR && isUnknownOutcome(message));
  return isOutage ? 'unavailable' : 'refused';
}

/** Whether a broker has refused a request because it is at one of its limits. */
export function isLimit(error: unknown): boolean {
  return error instanceof MQError && error.message.startsWith('[LIMIT]');
}

/** The key of all faults that come from the outage of one broker group. */
export function outageKey(brokerName: string): string {
  return `outage ${brokerName}`;
}

export function missingTopic(topic: string, isLasting: boolean): Fault {
  const reason = `the topic ${topic} does not exist: create it, or correct its name`;
  return { cause: 'no-topic', key: `no-topic ${topic}`, reason, topic, isLasting };
}

/** What a request is for. */
export interface RequestPurpose extends Pick<Fault, 'topic' | 'isHarmless'> {
  readonly brokerName: string;
  /** Completes "cannot ...", such as `receive orders`. */
  readonly action: string;
}

/** The fault that a failed request shows. */
export function faultOf(error: unknown, { action, ...scope }: RequestPurpose, isLasting: boolean): Fault {
  const { topic, brokerName } = scope;
  const cause = causeOf(error);
  const text = error instanceof MQError || error instanceof ConnectionError ? error.message : String(error);
  if (cause === 'no-topic' && topic !== undefined) return { ...missingTopic(topic, isLasting), ...scope };
  if (cause === 'paused') {
    const reason =
      'the consumer group is paused; the consumer goes on after `ledgermq groups update GROUP --consume`';
    return { ...scope, cause, key: cause, reason, isLasting: true };
  }
  if (cause === 'access-denied') return { ...scope, cause, key: cause, reason: text, isLasting };
  const key = cause === 'unavailable' ? outageKey(brokerName) : `refused ${topic ?? ''}`;
  return { ...scope, cause, key, reason: `cannot ${action} at ${brokerName}: ${text}`, isLasting };
}
