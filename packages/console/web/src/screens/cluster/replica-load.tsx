import type { VNode } from 'preact';
import type { LongOperation, Replica } from '../../data/api.ts';
import { bytes, countOf, duration, timeOfDay, UNKNOWN } from '../../text/format.ts';

const WORDS: Readonly<Record<string, string>> = {
  replay: 'applies its log',
  'key-index': 'builds the key index',
  follower: 'sends the log to',
  'snapshot-out': 'sends a snapshot to',
  'snapshot-in': 'gets a snapshot from',
};

function textOf({ work, member, percent, msLeft }: LongOperation): string {
  const left = msLeft === null ? 'time left not known' : `about ${duration(msLeft)} left`;
  return `${WORDS[work] ?? work}${member === null ? '' : ` ${member}`}: ${percent} %, ${left}`;
}

function Syncs({ syncs }: Pick<Replica, 'syncs'>): VNode {
  if (syncs === null) return <>fsync p99 {UNKNOWN}</>;
  const { count, p99MsMax, since } = syncs;
  return (
    <span title={`${countOf(count, 'sync')} since ${since === null ? 'its start' : timeOfDay(since)}`}>
      fsync p99 {count === 0 ? UNKNOWN : p99MsMax === null ? '> 5 s' : `≤ ${p99MsMax} ms`}
    </span>
  );
}

/** Its line stays while a replica does not respond, so that the screen does not jump. */
export function ReplicaLoad({ replica }: { readonly replica: Replica }): VNode {
  const { role, logBytes, syncs, operations, work } = replica;
  const lines = operations?.map(textOf) ?? (work === '' ? [] : [work]);
  return (
    <>
      <p class="detail">
        log {logBytes === null ? UNKNOWN : bytes(logBytes)}
        {role !== null && (
          <>
            {' · '}
            <Syncs syncs={syncs} />
          </>
        )}
      </p>
      {lines.map((line) => (
        <p class="detail">{line}</p>
      ))}
    </>
  );
}
