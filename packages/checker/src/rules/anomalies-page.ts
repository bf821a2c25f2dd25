import { ANOMALY_TYPES } from '../log/anomaly.ts';
import { ANOMALY_TABLE } from './anomaly-table.ts';
import { FAULT_TABLE } from './fault-table.ts';

const INTRODUCTION = `# The checker

\`ledgermq check\` judges a [history](../../packages/checker/README.md#histories) of operations, faults and final logs.
\`node scripts/anomalies-page.mjs\` generates this page.

## Verdicts

A run is *invalid* if:

- it shows an anomaly that its conditions do not allow;
- final logs differ, or a replica had not caught up 10 s after a fault;
- a broker group that had to make progress acknowledged nothing for longer than the run's \`recoveryMs\`, or, with LedgerMQ's client,
  nearly throughout two faults of one kind that required progress for 3 s or more;
- a term had two masters, or the term of an undamaged replica decreased;
- a process ended by itself or logged a fatal error, unless a [fault](#faults) allows that.

It is *unknown*, which also fails, if it proves too little. For example, a replica was not read, consumers had not caught up, too few writes were
acknowledged, too few faults hit operations, or a kind of operation never succeeded. Otherwise it is *valid*.
A history without \`run.json\` is checked only for anomalies and differing final logs.
`;

const JEPSEN = `Names in parentheses are those of Jepsen's kafka workload. Its \`G0\` and \`G1c\` cannot occur, because a transaction has one message and each
queue is linearizable. Its \`int-send-skip\` is normal with several producers.
`;

const EXCEPTIONS = [...new Set(ANOMALY_TYPES.flatMap((type) => ANOMALY_TABLE[type].exceptions))];

/** docs/internals/checker.md. */
export function anomaliesPage(): string {
  const anomalies = ANOMALY_TYPES.map((type): Item => {
    const { jepsen, meaning, exceptions } = ANOMALY_TABLE[type];
    const alias = jepsen === null || jepsen === type ? '' : ` (${jepsen})`;
    const allowed = exceptions.map((exception) => EXCEPTIONS.indexOf(exception) + 1).join(' or ');
    const heading = allowed === '' ? 'Never allowed' : `Allowed under condition ${allowed}`;
    return { heading, text: `\`${type}\`${alias}: ${meaning}` };
  });
  const conditions = EXCEPTIONS.map(({ when, reason }, i) => `${i + 1}. ${when}: ${reason}.`);
  const faults = [...FAULT_TABLE].map(([kind, { meaning, progress, master, nodesMayExit }]): Item => {
    const serving = master ? 'Broker groups with an elected master' : 'All broker groups';
    const heading = progress ? `${serving} must keep acknowledging sends` : 'Sends may stop';
    return { heading, text: `\`${kind}\`: ${meaning}${nodesMayExit ? '; a node may exit' : ''}` };
  });
  return `${INTRODUCTION}
## Anomalies

These conditions allow some anomalies:

${conditions.join('\n')}

${JEPSEN}
${lists(anomalies)}
## Faults

${lists(faults)}`;
}

interface Item {
  readonly heading: string;
  readonly text: string;
}

/** One list for each heading. */
function lists(items: readonly Item[]): string {
  const headings = [...new Set(items.map(({ heading }) => heading))].sort();
  const linesOf = (wanted: string): string[] =>
    items.filter(({ heading }) => heading === wanted).map(({ text }) => `- ${text}\n`);
  return headings.map((heading) => `### ${heading}\n\n${linesOf(heading).join('')}`).join('\n');
}
