// For the other packages of LedgerMQ. It may change at any time.
export { checkFates, type HandlerCall, type MessageFate } from './delivery/message-fate.ts';
export { checkKeyOrder } from './delivery/check-key-order.ts';
export type { Period } from './history/period.ts';
