import {
  declareHeader,
  INT,
  LONG,
  named,
  OFFSET,
  OPTIONAL_BOOLEAN,
  TEXT,
  withDefault,
} from '../../value/declared-header.ts';
import type { ExtFields } from '../../value/field.ts';

/** The remark with which LedgerMQ refuses a query that has found nothing in an incomplete index. */
export const KEY_INDEX_BUILDING = 'the key index is still being built; try again later';

/** QUERY_MESSAGE (12): messages of a topic by key. */
export interface QueryMessageHeader {
  readonly topic: string;
  readonly key: string;
  readonly maxNum: number;
  /** Store times in ms since 1970, inclusive. */
  readonly beginTimestamp: number;
  readonly endTimestamp: number;
  /** The key is a UNIQ_KEY. Clients send this in a field that their header class does not declare. */
  readonly uniqueKey: boolean;
}

const UNIQUE_KEY_QUERY = '_UNIQUE_KEY_QUERY';

const QUERY_MESSAGE_HEADER = declareHeader<QueryMessageHeader>({
  topic: TEXT,
  key: TEXT,
  maxNum: INT,
  beginTimestamp: LONG,
  endTimestamp: LONG,
  uniqueKey: named(UNIQUE_KEY_QUERY, withDefault(false, OPTIONAL_BOOLEAN)),
});
export const decodeQueryMessageHeader: (ext: ExtFields) => QueryMessageHeader = QUERY_MESSAGE_HEADER.decode;
export const encodeQueryMessageHeader: (header: QueryMessageHeader) => Record<string, string> =
  QUERY_MESSAGE_HEADER.encode;

/** The response to 12: the progress of the broker's key index. */
export interface QueryMessageResponseHeader {
  /** Store time in ms of the last indexed message. */
  readonly indexLastUpdateTimestamp: number;
  /** Its byte address in the log. */
  readonly indexLastUpdatePhyoffset: number;
}

const QUERY_MESSAGE_RESPONSE_HEADER = declareHeader<QueryMessageResponseHeader>({
  indexLastUpdateTimestamp: LONG,
  indexLastUpdatePhyoffset: OFFSET,
});
export const decodeQueryMessageResponseHeader: (ext: ExtFields) => QueryMessageResponseHeader =
  QUERY_MESSAGE_RESPONSE_HEADER.decode;
export const encodeQueryMessageResponseHeader: (
  header: QueryMessageResponseHeader,
) => Record<string, string> = QUERY_MESSAGE_RESPONSE_HEADER.encode;
