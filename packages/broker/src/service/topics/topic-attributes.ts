import { attributeFault, attributeNamed, TOPIC_ATTRIBUTES } from '@ledgermq/protocol';

/** The attributes of a topic after a change, or the reason why the change is rejected. */
export type AttributesChanged =
  | { readonly type: 'changed'; readonly attributes: Readonly<Record<string, string>> }
  | { readonly type: 'fault'; readonly fault: string };

/**
 * Applies changes in RocketMQ's notation: `+name=value` sets an attribute, `-name` removes it. Changes are separated by
 * commas.
 *
 * @param current null for a new topic
 */
export function changeAttributes(
  current: Readonly<Record<string, string>> | null,
  changes: string | null,
): AttributesChanged {
  const attributes = new Map(Object.entries(current ?? {}));
  const named = new Set<string>();
  for (const item of (changes ?? '').split(',').filter((text) => text !== '')) {
    const equals = item.indexOf('=');
    const name = item.slice(1, equals < 0 ? undefined : equals);
    const value = equals < 0 ? null : item.slice(equals + 1);
    const fault = named.has(name)
      ? `attribute ${name} is specified twice`
      : faultOf(item.charAt(0), name, value, current);
    if (fault !== null) return { type: 'fault', fault };
    named.add(name);
    if (value === null) attributes.delete(name);
    else attributes.set(name, value);
  }
  return { type: 'changed', attributes: Object.fromEntries(attributes) };
}

function faultOf(
  sign: string,
  name: string,
  value: string | null,
  current: Readonly<Record<string, string>> | null,
): string | null {
  const rule = attributeNamed(TOPIC_ATTRIBUTES, name);
  const old = current !== null && Object.hasOwn(current, name) ? current[name] : undefined;
  if (sign === '-' && value === null) {
    if (old === undefined) return `the topic has no attribute ${name} to remove`;
    // Earlier versions stored any value without checking it. Such a value may be changed.
    // So may BatchCQ, which has no effect, and which masters of earlier releases refuse to repeat.
    const binding = rule?.isFixed === true && attributeFault(rule, name, old) === null && old !== 'BatchCQ';
    return binding ? `attribute ${name} cannot be changed once the topic exists` : null;
  }
  if (sign !== '+' || value === null || name === '') {
    return `attributes are set with +name=value and removed with -name, not with "${sign}${name}"`;
  }
  if (rule === undefined) {
    return `unknown attribute ${name}; supported are ${TOPIC_ATTRIBUTES.map((one) => one.name).join(', ')}`;
  }
  const fault = attributeFault(rule, name, value);
  if (fault !== null) return fault;
  // A repeated request may set the current value again.
  return current === null || rule.isFixed !== true || old === value
    ? null
    : `attribute ${name} cannot be changed once the topic exists`;
}
