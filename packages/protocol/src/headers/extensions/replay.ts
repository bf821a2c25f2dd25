// The requests of a replay, which gives a consumer group copies of messages that it has finished. See decision 120.
import { ProtocolError } from '../../errors.ts';
import { shape } from '../../json/shape.ts';
import { declareHeader, OPTIONAL_TEXT, TEXT, type DeclaredHeader } from '../../value/declared-header.ts';
import type { ExtFields } from '../../value/field.ts';
import { jsonDecoder } from './diagnostics.ts';

/** The property of a replayed copy. Its value is the id of the run. */
export const REPLAY_PROPERTY = 'LEDGERMQ_REPLAY';
/** Messages in one question. */
export const FINISHED_ASKED_MAX = 512;

export interface QueuedPlace {
  readonly queueId: number;
  readonly queueOffset: number;
}

/** LEDGERMQ_GET_FINISHED: which messages of a topic a group has finished. */
export interface FinishedQuery {
  readonly consumerGroup: string;
  readonly topic: string;
  /** Without any, the response describes all queues. */
  readonly places: readonly QueuedPlace[];
}

const FINISHED_QUERY: DeclaredHeader<Omit<FinishedQuery, 'places'> & { readonly places: string | null }> =
  declareHeader({ consumerGroup: TEXT, topic: TEXT, places: OPTIONAL_TEXT });

export function encodeFinishedQuery({ places, ...names }: FinishedQuery): Record<string, string> {
  const text = places.map(({ queueId, queueOffset }) => `${queueId}:${queueOffset}`).join();
  return FINISHED_QUERY.encode({ ...names, places: text || null });
}

/** @throws ProtocolError HEADER_INVALID */
export function decodeFinishedQuery(ext: ExtFields): FinishedQuery {
  const { places, ...names } = FINISHED_QUERY.decode(ext);
  const pairs = places?.split(',', FINISHED_ASKED_MAX + 1) ?? [];
  if (pairs.length > FINISHED_ASKED_MAX || !pairs.every((pair) => /^\d{1,9}:\d{1,15}$/.test(pair))) {
    const text = `places must be up to ${FINISHED_ASKED_MAX} pairs queueId:offset`;
    throw new ProtocolError('HEADER_INVALID', text, { field: 'places' });
  }
  const numbers = pairs.map((pair) => pair.split(':').map(Number));
  return { ...names, places: numbers.map(([queueId = 0, queueOffset = 0]) => ({ queueId, queueOffset })) };
}

/** All messages before `finishedTo` are finished, and none from `next` on. Those between have to be asked for. */
export interface FinishedInQueue {
  readonly queueId: number;
  readonly finishedTo: number;
  readonly next: number;
}

export interface Finished {
  /** The queues in which the group has an offset. Empty if the query has places. */
  readonly queues: readonly FinishedInQueue[];
  /** The positions of the places in the query that the group has not finished. */
  readonly unfinished: readonly number[];
  /** Whether this broker group has seen the group take leases in the topic, or read its retry topic. */
  readonly readsRetries: boolean;
  /** Whether it has seen consumers of the group that seek by themselves. They do not read the retry topic. */
  readonly polls: boolean;
  readonly broadcasts: boolean;
}

const { natural, flag, list, object } = shape;

export const decodeFinished: (body: Buffer) => Finished = jsonDecoder('the finished messages', {
  queues: list(object({ queueId: natural, finishedTo: natural, next: natural })),
  unfinished: list(natural),
  readsRetries: flag,
  polls: flag,
  broadcasts: flag,
});

/** LEDGERMQ_BEGIN_REPLAY: changes nothing. It checks the permission, and puts the run into the audit log. */
export interface ReplayHeader {
  readonly consumerGroup: string;
  readonly topic: string;
  readonly run: string;
  readonly from: string;
  readonly to: string;
  readonly key: string | null;
}

export const REPLAY_HEADER: DeclaredHeader<ReplayHeader> = declareHeader<ReplayHeader>({
  consumerGroup: TEXT,
  topic: TEXT,
  run: TEXT,
  from: TEXT,
  to: TEXT,
  key: OPTIONAL_TEXT,
});
