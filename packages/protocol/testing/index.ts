// The conformance suite of the Network port, and measurement of event-loop iterations.
export { networkSuite } from './network-suite.ts';
export type { NetworkFixture } from './network-suite.ts';
export { blockingMs, isShortTurn, leastOf, longestTurn, TURN_MS_MAX } from './turn-length.ts';
