import { isRetryTopic, validateTopic } from '@ledgermq/protocol';
import {
  FILTER_WAIT,
  FILTER_WAIT_MS,
  filterWaitFault,
  PRIORITY_FACTOR,
  REQUEST_MODE_PREFIX,
  decodeLimits,
  LIMITS_PREFIX,
} from '@ledgermq/protocol/internal';
import { normalizeAttributes, type Attributes } from '../../machine/attributes.ts';
import { Since } from '../../machine/cluster-version.ts';

interface AttributeRule {
  /** The name, or with `perTopic` the part of it before a topic. */
  readonly name: string;
  readonly perTopic: boolean;
  /** As the subject of a sentence. */
  readonly feature: string;
  /** The first `ClusterVersion` in which every master follows it. */
  readonly since: number;
  /** The value that means the same as no attribute. It is not stored. */
  readonly usual: string;
  fault(name: string, value: string, topic: string): string | null;
}

const RULES: readonly AttributeRule[] = [
  {
    name: REQUEST_MODE_PREFIX,
    perTopic: true,
    feature: 'POP consumption',
    since: Since.leases,
    usual: 'PULL',
    fault(name, value, topic) {
      if (value !== 'POP') return `attribute ${name} must be POP or PULL, not "${value}"`;
      return isRetryTopic(topic) ? `${topic} is a retry topic, which consumers always pull` : null;
    },
  },
  {
    name: LIMITS_PREFIX,
    perTopic: true,
    feature: 'a limit of a consumer group',
    since: Since.jobs,
    usual: '',
    fault(name, value, topic) {
      if (isRetryTopic(topic))
        return `${topic} is a retry topic, whose messages count towards the limits of their own topic`;
      return decodeLimits(value) === null
        ? `attribute ${name} must be like concurrency:5;rate:100/1000, not "${value}"`
        : null;
    },
  },
  {
    name: PRIORITY_FACTOR,
    perTopic: false,
    feature: PRIORITY_FACTOR,
    since: Since.jobs,
    usual: '100',
    fault: (name, value) =>
      /^\d{1,2}$/.test(value) ? null : `attribute ${name} must be from 0 to 100, not "${value}"`,
  },
  {
    name: FILTER_WAIT,
    perTopic: false,
    feature: 'a longer wait for filters',
    since: Since.filterWait,
    usual: String(FILTER_WAIT_MS.usual),
    fault: (name, value) => filterWaitFault(`attribute ${name}`, Number(value)),
  },
];

export type GroupAttributesChanged =
  | {
      readonly type: 'changed';
      readonly attributes: Attributes;
      /** The one of them that needs the highest cluster version; null if there are none. */
      readonly newest: Pick<AttributeRule, 'feature' | 'since'> | null;
    }
  | { readonly type: 'fault'; readonly fault: string };

/**
 * Changes only the attributes that are named, because RocketMQ's tools send none with other settings. As in their notation, a name may
 * begin with + to set the attribute, or with - to remove it.
 *
 * @throws ProtocolError TOPIC_INVALID
 */
export function changeGroupAttributes(current: Attributes, changes: Attributes): GroupAttributesChanged {
  const attributes = new Map(Object.entries(current));
  for (const [signed, value] of Object.entries(changes)) {
    const name = signed.replace(/^[+-]/, '');
    const rule = ruleOf(name);
    if (rule === undefined) {
      const known = RULES.map((one) => one.name + (one.perTopic ? 'TOPIC' : '')).join(', ');
      return { type: 'fault', fault: `unknown attribute ${name}: groups have only ${known}` };
    }
    const topic = name.slice(rule.name.length);
    if (rule.perTopic) validateTopic(topic);
    const isRemoved = signed.startsWith('-') || value === rule.usual;
    const fault = isRemoved ? null : rule.fault(name, value, topic);
    if (fault !== null) return { type: 'fault', fault };
    if (isRemoved) attributes.delete(name);
    else attributes.set(name, value);
  }
  // Earlier releases have stored attributes without checking them.
  const kept = [...attributes].filter(([name]) => ruleOf(name) !== undefined);
  const newest = RULES.findLast((rule) => kept.some(([name]) => ruleOf(name) === rule)) ?? null;
  return { type: 'changed', attributes: normalizeAttributes(Object.fromEntries(kept)), newest };
}

function ruleOf(name: string): AttributeRule | undefined {
  return RULES.find((rule) => (rule.perTopic ? name.startsWith(rule.name) : name === rule.name));
}
