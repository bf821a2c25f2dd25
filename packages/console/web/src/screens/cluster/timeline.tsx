import type { VNode } from 'preact';
import type { ClusterState } from '../../data/api.ts';
import { Card } from '../../parts/layout.tsx';
import { timeOfDay } from '../../text/format.ts';
import { LeaderTerms, type LeaderTerm } from './leader-terms.ts';

/** The timeline is as long as the shortest of these that shows the last election. */
const SPANS_MS = [60_000, 300_000, 900_000, 3_600_000];
const LISTED = 4;
const leaderTerms = new LeaderTerms();

interface TimelineProps {
  readonly cluster: ClusterState;
  readonly colourOf: (nodeId: string) => string;
}

function wordsFor({ master, term }: LeaderTerm): string {
  if (master === null) return 'no master';
  return term === null ? master : `${master} · term ${term}`;
}

export function Timeline({ cluster, colourOf }: TimelineProps): VNode {
  leaderTerms.observe(cluster);
  const { time: now, brokers } = cluster;
  const latest = brokers
    .flatMap(({ brokerName }) =>
      leaderTerms.of(brokerName).map((leaderTerm, index, all) => ({
        ...leaderTerm,
        brokerName,
        before: all.slice(0, index).findLast(({ master }) => master !== null)?.master,
      })),
    )
    .sort((a, b) => b.from - a.from)
    .slice(0, LISTED);
  const span = SPANS_MS.find((ms) => ms > now - (latest[0]?.from ?? now)) ?? Math.max(...SPANS_MS);
  const percent = (time: number): number => Math.min(100, Math.max(0, 100 - (100 * (now - time)) / span));

  return (
    <Card title="Elections">
      <div class="padded elections">
        <div class="lanes" aria-hidden="true">
          {brokers.map(({ brokerName }) => (
            <>
              <span>{brokerName}</span>
              <div class="lane">
                {leaderTerms.of(brokerName).map((leaderTerm, index, all) => {
                  const [left, right] = [percent(leaderTerm.from), percent(all[index + 1]?.from ?? now)];
                  return (
                    right > 0 && (
                      <span
                        key={leaderTerm.from}
                        class={leaderTerm.master === null ? 'critical' : colourOf(leaderTerm.master)}
                        style={{ left: `${left}%`, width: `${right - left}%` }}
                        title={`${wordsFor(leaderTerm)}, from ${timeOfDay(leaderTerm.from)}`}
                      >
                        {wordsFor(leaderTerm)}
                      </span>
                    )
                  );
                })}
              </div>
            </>
          ))}
          <div class="axis">
            <span>{timeOfDay(now - span)}</span>
            <span>{timeOfDay(now - span / 2)}</span>
            <span>now</span>
          </div>
        </div>
        <ol aria-label="Latest elections">
          {latest.map(({ from, brokerName, master, term, before }) => (
            <li key={`${brokerName} ${from}`}>
              <time class="mono muted">{timeOfDay(from)}</time> {brokerName}:{' '}
              {master === null ? (
                'no master'
              ) : (
                <>
                  <strong>{master}</strong> {term === null ? 'is master' : `won term ${term}`}
                </>
              )}
              {typeof before === 'string' && before !== master && `, after ${before}`}
            </li>
          ))}
        </ol>
      </div>
    </Card>
  );
}
