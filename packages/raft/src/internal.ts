// What only other LedgerMQ packages need. Any release may change it.
export { crc32 } from './wire/crc32.ts';
