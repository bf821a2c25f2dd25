// Names that have moved or were renamed since a release.
export {
  /** @deprecated Import it from `@ledgermq/protocol/net`. */
  freePorts,
  /** @deprecated Import it from `@ledgermq/protocol/net`. */
  isPortFree,
} from '@ledgermq/protocol/net';

/** @deprecated Servers choose the growth of their heap by their load. */
export const HEAP_GROWTH_FLAG = '--heap-growing-percent=400';

/** @deprecated `ServerProcess` chooses the arguments of Node. */
export const SERVER_NODE_ARGUMENTS: readonly string[] = [
  '--enable-source-maps',
  '--max-semi-space-size=32',
  HEAP_GROWTH_FLAG,
];
