import type { NeededAction, Needs } from '@ledgermq/protocol';

const CHANGING: ReadonlySet<NeededAction> = new Set(['Create', 'Update', 'Delete']);

/**
 * Whether a request is an administrative change: it needs a Super user, or a permission that only `Create`, `Update` or `Delete`
 * gives. Every request must state its needs, so none can be left out of the audit log.
 */
export function isAdministrative(needs: Needs): boolean {
  if (typeof needs === 'string') return needs === 'super';
  return needs.some(({ actions }) => actions.every((action) => CHANGING.has(action)));
}
