import type { VNode } from 'preact';
import type { Finding } from '../data/api.ts';
import { href } from '../data/route.ts';
import { capitalised } from '../text/format.ts';
import { Command } from './command.tsx';
import { Badge } from './layout.tsx';
import { Sentence } from './notices.tsx';

type Shown = Pick<Finding, 'severity' | 'cause' | 'remedy' | 'command'> & Partial<Finding>;

const SCREENS = {
  cluster: 'cluster',
  group: 'groups',
  'dead-letters': 'dead-letters',
  waiting: 'waiting',
} as const;

function Subject({ finding: { subject, link } }: { readonly finding: Shown }): VNode | null {
  if (subject === undefined) return null;
  if (link === null || link === undefined) return <strong>{subject}: </strong>;
  return (
    <strong>
      <a href={href([SCREENS[link.kind], ...(link.name === null ? [] : [link.name])])}>{subject}</a>:{' '}
    </strong>
  );
}

export function FindingList({ findings }: { readonly findings: readonly Shown[] }): VNode {
  return (
    <ol class="entries">
      {findings.map((finding) => (
        <li key={`${finding.check} ${finding.subject} ${finding.remedy}`}>
          <Badge tone={finding.severity}>{finding.severity}</Badge>
          <div>
            <p>
              <Subject finding={finding} />
              <Sentence text={finding.cause} />
            </p>
            <div class="row">
              <p class="muted">
                <Sentence text={capitalised(finding.remedy)} />
              </p>
              {finding.command !== null && <Command text={finding.command} />}
            </div>
          </div>
        </li>
      ))}
    </ol>
  );
}
