// The conformance suite of the Network port, and measurement of event-loop iterations.
export { networkSuite, type NetworkFixture } from './network-suite.ts';
export { blockingMs, isShortTurn, leastOf, longestTurn } from './turn-length.ts';
