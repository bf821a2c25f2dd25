import { attributeFault, attributeNamed, GROUP_ATTRIBUTES, validateTopic } from '@ledgermq/protocol';
import { normalizeAttributes, type Attributes } from '../../machine/attributes.ts';

export type GroupAttributesChanged =
  | { readonly type: 'changed'; readonly attributes: Attributes }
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
    const rule = attributeNamed(GROUP_ATTRIBUTES, name);
    if (rule === undefined) {
      const known = GROUP_ATTRIBUTES.map((one) => one.name + (one.perTopic ? 'TOPIC' : '')).join(', ');
      return { type: 'fault', fault: `unknown attribute ${name}: groups have only ${known}` };
    }
    if (rule.perTopic) validateTopic(name.slice(rule.name.length));
    const isRemoved = signed.startsWith('-') || value === rule.unset;
    const fault = isRemoved ? null : attributeFault(rule, name, value);
    if (fault !== null) return { type: 'fault', fault };
    if (isRemoved) attributes.delete(name);
    else attributes.set(name, value);
  }
  // Earlier releases have stored attributes without checking them.
  const known = [...attributes].filter(([name]) => attributeNamed(GROUP_ATTRIBUTES, name) !== undefined);
  return { type: 'changed', attributes: normalizeAttributes(Object.fromEntries(known)) };
}
