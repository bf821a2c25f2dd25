import type { Buffer } from 'node:buffer';
import { ProtocolError } from '../../errors.ts';
import { parseFastjson } from '../../json/java-json.ts';
import { encodeJavaJson } from '../../json/java-json-writer.ts';
import { asJsonObject, jsonText, jsonTextOrNull } from '../../json/json-field.ts';
import { REQUEST_MODE_PREFIX } from '../../topic/attribute-table.ts';
import type { SubscriptionGroupConfig } from '../../topic/subscription-group.ts';

/** How RocketMQ's push consumers read a topic if they let a broker select their queues. */
export type RequestMode = 'PULL' | 'POP';

type Group = Pick<SubscriptionGroupConfig, 'groupName' | 'attributes'>;

export function requestModeOf(group: Group | undefined, topic: string): RequestMode {
  return group?.attributes[REQUEST_MODE_PREFIX + topic] === 'POP' ? 'POP' : 'PULL';
}

export function poppedTopics({ attributes }: Group): string[] {
  return Object.keys(attributes)
    .filter((name) => name.startsWith(REQUEST_MODE_PREFIX) && attributes[name] === 'POP')
    .map((name) => name.slice(REQUEST_MODE_PREFIX.length));
}

/** The body of SET_MESSAGE_REQUEST_MODE (401), without `popShareQueueNum`: every member may take from every queue. */
export interface RequestModeChange {
  readonly consumerGroup: string;
  readonly topic: string;
  readonly mode: RequestMode;
}

/** Throws JSON_INVALID or JSON_TOO_LARGE. */
export function decodeRequestModeChange(body: Buffer): RequestModeChange {
  const limits = { lengthMax: 16_384, depthMax: 4, valuesMax: 64 };
  const object = asJsonObject(parseFastjson(body, limits), 'SetMessageRequestModeRequestBody');
  const mode = jsonTextOrNull(object, 'mode') ?? 'PULL';
  if (mode !== 'PULL' && mode !== 'POP')
    throw new ProtocolError('JSON_INVALID', 'mode is not PULL or POP', { field: 'mode' });
  return { consumerGroup: jsonText(object, 'consumerGroup'), topic: jsonText(object, 'topic'), mode };
}

/** The response body of GET_ALL_MESSAGE_REQUEST_MODE (402), by topic and then by group. */
export function encodeRequestModes(changes: readonly RequestModeChange[]): Buffer {
  const topics = Array.from(
    Map.groupBy(changes, ({ topic }) => topic),
    ([topic, own]) => {
      const groups = own.map((change) => [change.consumerGroup, { ...change, popShareQueueNum: 0 }] as const);
      return [topic, Object.fromEntries(groups)] as const;
    },
  );
  return encodeJavaJson({ messageRequestModeMap: Object.fromEntries(topics) });
}
