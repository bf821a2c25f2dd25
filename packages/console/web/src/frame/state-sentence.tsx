import type { VNode } from 'preact';
import type { Findings } from '../data/api.ts';
import { href } from '../data/route.ts';
import { useSession } from '../data/session.ts';
import type { Resource } from '../data/use-resource.ts';
import { useWatch } from '../data/watch.ts';
import type { Tone } from '../parts/layout.tsx';
import { number } from '../text/format.ts';

function stateOf({ data, error }: Resource<Findings>): readonly [Tone, string] {
  if (error !== null) return ['critical', error.title];
  if (data === null) return ['neutral', 'Checking…'];
  const [worst] = data.items;
  if (worst === undefined || worst.severity === 'info')
    return data.missing.length > 0
      ? ['neutral', 'Nothing found, but some checks could not run']
      : ['good', 'All well'];
  const others = data.counts.critical + data.counts.warning - 1;
  return [
    worst.severity,
    `${worst.subject}: ${worst.cause}${others > 0 ? ` (and ${number(others)} more)` : ''}`,
  ];
}

export function StateSentence(): VNode {
  const findings = useWatch().findings;
  const { mayReadCluster } = useSession();
  const [tone, sentence] = mayReadCluster
    ? stateOf(findings)
    : ['neutral', 'Your policies do not cover the state of the cluster'];
  return (
    <div class="state">
      <a href={href([])} title={sentence}>
        <span class={`dot ${tone}`} />
        <span>{sentence}</span>
      </a>
    </div>
  );
}
