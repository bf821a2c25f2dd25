import type { Missing } from './api.ts';

/** These leave out whole figures, and all others are true. */
const WHOLE_FIGURES: ReadonlySet<string> = new Set(['size, oldest message and type', 'some topics']);

/**
 * Whether the sums of an answer may lack a part, such as that of a broker group.
 *
 * @param unrelated sources that add nothing to them
 */
export function isPartial(
  { missing }: { readonly missing: readonly Missing[] },
  unrelated: readonly string[] = [],
): boolean {
  return missing.some(({ source }) => !WHOLE_FIGURES.has(source) && !unrelated.includes(source));
}
