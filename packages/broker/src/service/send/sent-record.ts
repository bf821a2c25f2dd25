import { MessageProperty, UniqKeyGenerator, type HostAddress, type RecordSpec } from '@ledgermq/protocol';
import { refused, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { delayProperties, type Delay } from '../delay/message-delays.ts';
import { rewriteProperties } from '../properties/rewritten-properties.ts';
import { StoredProperties, valueOf } from '../properties/stored-properties.ts';
import type { MessagePlace } from './half-message.ts';
import type { Holders } from './held-messages.ts';
import type { SendTarget } from './send-target.ts';
import type { SentMessage } from './sent-message.ts';

export function storedProperties({ config, clock, random }: ServiceContext): StoredProperties {
  const generator = new UniqKeyGenerator({
    fillRandom: (target) => {
      for (let i = 0; i < target.length; i += 1) target[i] = random.nextInt(0x100);
    },
    now: () => clock.now(),
  });
  return new StoredProperties({
    clusterName: config.brokerClusterName,
    regionId: 'DefaultRegion',
    nextUniqKey: () => generator.next(),
  });
}

/** Null if the size is within the limit. */
export function bodyRefusal(
  { config: { maxMessageSize } }: ServiceContext,
  bodyBytes: number,
): Refusal | null {
  if (bodyBytes <= maxMessageSize) return null;
  return refused(
    'body-too-large',
    `the message body size ${bodyBytes} is over the maximum of ${maxMessageSize}`,
  );
}

/** Null for a message that does not wait. */
export function holdersOf(
  { topic, half }: SendTarget,
  delay: Delay | null,
  properties: string,
): Holders | null {
  if (delay === null && half !== true) return null;
  return {
    delayed: delay === null ? null : topic,
    half: half === true ? (valueOf(properties, MessageProperty.PRODUCER_GROUP) ?? '') : null,
  };
}

export function delayedProperties(
  properties: string,
  { topic, queueId }: MessagePlace,
  delay: Delay,
): Buffer {
  return rewriteProperties(properties, delayProperties(delay, topic, queueId));
}

export function specOf(
  { clock, storeHost }: ServiceContext,
  message: SentMessage,
  place: MessagePlace,
  body: Buffer,
  properties: string | Buffer,
  { bornHost }: { readonly bornHost: HostAddress },
  flag: number = message.flag,
): RecordSpec {
  return {
    topic: place.topic,
    queueId: place.queueId,
    flag,
    sysFlag: message.sysFlag,
    bornTimestamp: message.bornTimestamp,
    bornHost,
    storeTimestamp: clock.now(),
    storeHost,
    reconsumeTimes: message.reconsumeTimes,
    preparedTransactionOffset: 0,
    queueOffset: 0,
    physicalOffset: 0,
    body,
    properties,
  };
}
