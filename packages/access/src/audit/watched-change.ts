import { isUnknownOutcome, ProtocolError, ResponseCode } from '@ledgermq/protocol';
import type { Change } from './audit-log.ts';
import type { State } from './state.ts';

/**
 * Something that a request may change. Entries show its stored state and never the values in the request, which may be secrets.
 */
export interface Subject {
  readonly resource: string | null;
  readonly read: () => State;
  /** Replaces the second reading if the request succeeds. */
  readonly afterSuccess?: State;
}

/** What became of one subject of a request. */
export type Effect = Pick<Change, 'resource' | 'outcome' | 'reason' | 'before' | 'after'>;

const UNNAMED: readonly Subject[] = [{ resource: null, read: () => null }];

/**
 * Reads the subjects of a request before it is executed. The result reads them again for its response. There is always at least one
 * effect.
 *
 * @param find may throw the ProtocolError with which the execution will fail too
 */
export function watchChange(
  find: () => readonly Subject[],
): (code: number, remark: string | null) => Effect[] {
  const watched = subjectsOf(find).map((subject) => ({ ...subject, before: subject.read() }));
  return (code, remark) => {
    const result = resultOf(code, remark);
    return watched.map(({ resource, before, read, afterSuccess }) => {
      const after = result.outcome === 'done' && afterSuccess !== undefined ? afterSuccess : read();
      return { resource, ...result, before, after };
    });
  };
}

function subjectsOf(find: () => readonly Subject[]): readonly Subject[] {
  try {
    const subjects = find();
    return subjects.length === 0 ? UNNAMED : subjects;
  } catch (error) {
    if (error instanceof ProtocolError) return UNNAMED;
    throw error;
  }
}

function resultOf(code: number, remark: string | null): Pick<Change, 'outcome' | 'reason'> {
  if (code === ResponseCode.SUCCESS) return { outcome: 'done' };
  return {
    outcome: isUnknownOutcome(remark) ? 'unknown' : 'rejected',
    reason: remark ?? `response code ${code}`,
  };
}
