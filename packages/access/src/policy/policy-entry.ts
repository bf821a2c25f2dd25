import type { PolicyEntryInfo } from '@ledgermq/protocol';
import { AccessError } from '../errors.ts';
import { actionNames, parseActions, type Actions } from './action.ts';
import { keyword } from './keyword.ts';
import { accessLimits } from './limits.ts';
import { parsePattern, patternText, type ResourcePattern } from './resource.ts';
import { parseAddressRange, type AddressRange } from './source-address.ts';

export const POLICY_TYPES = ['Custom', 'Default'] as const;
/** Default entries count only if no Custom entry matches. */
export type PolicyType = (typeof POLICY_TYPES)[number];

/** Allows or denies actions on resources. A user has at most one entry for each policy type and resource. */
export interface PolicyEntry {
  readonly policyType: PolicyType;
  /** `pattern` as text. */
  readonly resource: string;
  readonly pattern: ResourcePattern;
  readonly actions: Actions;
  /** The entry concerns only clients with these addresses; all clients if there are none. */
  readonly sourceIps: readonly string[];
  readonly sources: readonly AddressRange[];
  readonly decision: 'Allow' | 'Deny';
}

/** A policy entry as people write it. */
export interface PolicyEntryText extends PolicyEntryInfo {
  readonly policyType?: string | undefined;
}

/** @throws AccessError */
export function policyEntry(text: PolicyEntryText): PolicyEntry {
  const pattern = parsePattern(text.resource);
  const sourceIps = [...new Set(items(text.sourceIps ?? []))];
  if (sourceIps.length > accessLimits.sourceAddressesMax)
    throw new AccessError(
      'limit',
      `a policy entry may have ${accessLimits.sourceAddressesMax} source addresses`,
    );
  return {
    policyType: parsePolicyType(text.policyType),
    resource: patternText(pattern),
    pattern,
    actions: parseActions(items(text.actions)),
    sourceIps,
    sources: sourceIps.map(parseAddressRange),
    decision: keyword('the decision', text.decision, ['Allow', 'Deny']),
  };
}

/** @throws AccessError */
export function parsePolicyType(text: string = ''): PolicyType {
  return text.trim() === '' ? 'Custom' : keyword('the policy type', text, POLICY_TYPES);
}

/** Such as "Allow Pub,Sub on Topic:orders* from 10.0.0.0/8". */
export function entryText({ policyType, decision, actions, resource, sourceIps }: PolicyEntry): string {
  const from = sourceIps.length === 0 ? '' : ` from ${sourceIps.join(',')}`;
  const rank = policyType === 'Default' ? ' by default' : '';
  return `${decision} ${actionNames(actions).join(',')} on ${resource}${from}${rank}`;
}

/** Forms send an empty field as one blank item. */
function items(list: readonly string[]): string[] {
  return list.map((item) => item.trim()).filter((item) => item !== '');
}
