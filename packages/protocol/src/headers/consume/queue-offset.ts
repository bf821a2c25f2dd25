import { ProtocolError } from '../../errors.ts';
import {
  declareHeader,
  INT,
  LONG,
  named,
  OFFSET,
  OPTIONAL_BOOLEAN,
  OPTIONAL_TEXT,
  TEXT,
} from '../../value/declared-header.ts';
import { readOptionalText, type ExtFields } from '../../value/field.ts';

/** GET_MIN_OFFSET (31) and GET_EARLIEST_MSG_STORETIME (32). */
export interface QueueHeader {
  readonly topic: string;
  readonly queueId: number;
  readonly brokerName: string | null;
}

const QUEUE_HEADER = declareHeader<QueueHeader>({
  topic: TEXT,
  queueId: INT,
  brokerName: named('bname', OPTIONAL_TEXT),
});
export const decodeQueueHeader: (ext: ExtFields) => QueueHeader = QUEUE_HEADER.decode;
export const encodeQueueHeader: (header: QueueHeader) => Record<string, string> = QUEUE_HEADER.encode;

/** GET_MAX_OFFSET (30): the next offset to be written. */
export interface MaxOffsetHeader extends QueueHeader {
  /** Default true: the offset visible to consumers. */
  readonly committed: boolean | null;
}

const MAX_OFFSET_HEADER = declareHeader<MaxOffsetHeader>({
  ...QUEUE_HEADER.fields,
  committed: OPTIONAL_BOOLEAN,
});
export const decodeMaxOffsetHeader: (ext: ExtFields) => MaxOffsetHeader = MAX_OFFSET_HEADER.decode;
export const encodeMaxOffsetHeader: (header: MaxOffsetHeader) => Record<string, string> =
  MAX_OFFSET_HEADER.encode;

/**
 * Result of a search by time: `LOWER` is the earliest message stored at or after the time, `UPPER` the latest one stored at
 * or before it.
 */
export type BoundaryType = 'LOWER' | 'UPPER';

/** SEARCH_OFFSET_BY_TIMESTAMP (29). */
export interface SearchOffsetHeader extends QueueHeader {
  /** Store time in ms since 1970; the largest int64 means the end of the queue. */
  readonly timestamp: number;
  readonly boundaryType: BoundaryType;
}

const SEARCH_OFFSET_HEADER = declareHeader<SearchOffsetHeader>({
  ...QUEUE_HEADER.fields,
  timestamp: LONG,
  boundaryType: { read: (ext, name) => parseBoundaryType(readOptionalText(ext, name)) },
});
export const decodeSearchOffsetHeader: (ext: ExtFields) => SearchOffsetHeader = SEARCH_OFFSET_HEADER.decode;
export const encodeSearchOffsetHeader: (header: SearchOffsetHeader) => Record<string, string> =
  SEARCH_OFFSET_HEADER.encode;

/** An ext field of request 29: search for the time that was this many ms ago by the broker's clock. Other brokers use `timestamp`. */
export const SEARCH_AGO_MS = 'agoMs';

/** Clients older than 4.9.4 do not send it and expect LOWER. Java uses upper or lower case. */
function parseBoundaryType(text: string | null): BoundaryType {
  switch (text?.toUpperCase()) {
    case undefined:
    case 'LOWER':
      return 'LOWER';
    case 'UPPER':
      return 'UPPER';
    default:
      throw new ProtocolError('HEADER_INVALID', 'boundaryType is neither LOWER nor UPPER', {
        field: 'boundaryType',
      });
  }
}

/** The response to 14, 29, 30 and 31. Java clients fail if `offset` is missing. */
export interface OffsetHeader {
  readonly offset: number;
}

const OFFSET_HEADER = declareHeader<OffsetHeader>({ offset: OFFSET });
export const decodeOffsetHeader: (ext: ExtFields) => OffsetHeader = OFFSET_HEADER.decode;
export const encodeOffsetHeader: (header: OffsetHeader) => Record<string, string> = OFFSET_HEADER.encode;

/** The response to 32: store time in ms of the earliest message, -1 for an empty queue. */
export interface TimestampHeader {
  readonly timestamp: number;
}

const TIMESTAMP_HEADER = declareHeader<TimestampHeader>({ timestamp: LONG });
export const decodeTimestampHeader: (ext: ExtFields) => TimestampHeader = TIMESTAMP_HEADER.decode;
export const encodeTimestampHeader: (header: TimestampHeader) => Record<string, string> =
  TIMESTAMP_HEADER.encode;
