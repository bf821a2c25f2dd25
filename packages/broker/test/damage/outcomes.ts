import type { Outcome } from './cell.ts';
import { damages, type DamageName } from './damages.ts';
import { allFileKinds, fileKinds, type FileKindName } from './file-kinds.ts';
import { allRoles } from './roles.ts';

/** A voter of a group, the only member of a group, a learner, and a follower in a group with compacted logs. */
export type Company = 'group' | 'alone' | 'learner' | 'compacted';

/** Roles without an entry behave like `group`. */
type Expected = Readonly<Record<'group' | 'alone', string> & Partial<Record<Company, string>>>;

/** In the order of `damages`: flip, half, empty, zeros, missing, foreign, beside. "-" means not tested. */
const outcomes: Readonly<Record<FileKindName, Expected>> = {
  'hard-state': {
    group: 'unaffected unaffected repaired unaffected repaired repaired unaffected',
    alone: 'unaffected unaffected rebuilt unaffected rebuilt rebuilt unaffected',
  },
  'durable-mark': {
    group: 'unaffected unaffected repaired unaffected repaired repaired rebuilt',
    alone: 'unaffected unaffected refused unaffected refused refused rebuilt',
  },
  'first-segment': {
    group: 'repaired repaired repaired repaired repaired repaired -',
    alone: 'refused refused refused refused refused refused -',
  },
  'sealed-segment': {
    group: 'repaired repaired repaired repaired repaired repaired -',
    alone: 'refused refused refused refused refused refused -',
  },
  'last-segment': {
    group: 'repaired repaired repaired repaired repaired repaired -',
    alone: 'refused refused refused refused refused refused -',
  },
  hints: {
    group: 'unaffected unaffected unaffected unaffected unaffected unaffected -',
    alone: 'unaffected unaffected unaffected unaffected unaffected unaffected -',
  },
  'hint-folder': {
    group: '- - - - unaffected unaffected -',
    alone: '- - - - unaffected unaffected -',
  },
  'old-snapshot': {
    group: 'rebuilt rebuilt rebuilt rebuilt unaffected rebuilt -',
    alone: 'rebuilt rebuilt rebuilt rebuilt unaffected rebuilt -',
  },
  'new-snapshot': {
    group: 'rebuilt rebuilt rebuilt rebuilt unaffected rebuilt unaffected',
    alone: 'rebuilt rebuilt rebuilt rebuilt unaffected rebuilt unaffected',
  },
  'derived-number': {
    group: 'rebuilt unaffected rebuilt unaffected rebuilt unaffected unaffected',
    alone: 'rebuilt unaffected rebuilt unaffected rebuilt unaffected unaffected',
  },
  'queue-index': {
    group: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt unaffected',
    alone: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt unaffected',
  },
  'queue-tails': {
    group: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
    alone: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
  },
  'id-ring': {
    group: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
    alone: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
  },
  'db-current': {
    group: 'rebuilt rebuilt rebuilt rebuilt rebuilt unaffected -',
    alone: 'rebuilt rebuilt rebuilt rebuilt rebuilt unaffected -',
  },
  'db-manifest': {
    group: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
    alone: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
  },
  'db-table': {
    group: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
    alone: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
  },
  // Depends on how much LevelDB has moved to its tables.
  'db-log': {
    group: 'either either either either either rebuilt unaffected',
    alone: 'either either either either either rebuilt unaffected',
  },
  'db-notes': {
    group: 'unaffected unaffected unaffected unaffected unaffected unaffected -',
    alone: 'unaffected unaffected unaffected unaffected unaffected unaffected -',
  },
  'db-lock': {
    group: 'unaffected unaffected unaffected unaffected unaffected unaffected -',
    alone: 'unaffected unaffected unaffected unaffected unaffected unaffected -',
  },
  'key-mark': {
    group: 'unaffected unaffected rebuilt unaffected rebuilt rebuilt unaffected',
    alone: 'unaffected unaffected rebuilt unaffected rebuilt rebuilt unaffected',
  },
  'full-keys': {
    group: 'searched rebuilt rebuilt rebuilt rebuilt undetected -',
    alone: 'searched rebuilt rebuilt rebuilt rebuilt undetected -',
  },
  'new-keys': {
    group: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
    alone: 'rebuilt rebuilt rebuilt rebuilt rebuilt rebuilt -',
  },
  'log-folder': {
    group: '- - - - repaired repaired unaffected',
    alone: '- - - - refused refused unaffected',
  },
  'snapshot-folder': {
    group: '- - - - unaffected rebuilt -',
    alone: '- - - - unaffected rebuilt -',
  },
  'derived-folder': {
    group: '- - - - unaffected rebuilt -',
    alone: '- - - - unaffected rebuilt -',
    compacted: '- - - - rebuilt rebuilt -',
  },
  'state-folder': {
    group: '- - - - rebuilt rebuilt -',
    alone: '- - - - rebuilt rebuilt -',
  },
  'db-folder': {
    group: '- - - - unaffected rebuilt -',
    alone: '- - - - unaffected rebuilt -',
  },
  'key-folder': {
    group: '- - - - unaffected rebuilt -',
    alone: '- - - - unaffected rebuilt -',
  },
  'all-but-votes': {
    group: '- - - - repaired repaired -',
    alone: '- - - - refused refused -',
  },
  'all-but-snapshots': {
    group: '- - - - repaired repaired -',
    alone: '- - - - refused refused -',
  },
  'log-and-votes': {
    group: '- - - - repaired repaired -',
    alone: '- - - - refused refused -',
  },
  'member-folder': {
    group: '- - - - repaired repaired -',
    alone: '- - - - - refused -',
  },
};

const words: Readonly<Record<string, readonly Outcome[]>> = {
  '-': [],
  unaffected: ['unaffected'],
  rebuilt: ['rebuilt'],
  either: ['unaffected', 'rebuilt'],
  repaired: ['repaired'],
  refused: ['refused'],
  undetected: ['undetected'],
  // A search notices a flipped link if it has to follow it.
  searched: ['undetected', 'rebuilt'],
};
const damageNames = Object.keys(damages) as DamageName[];

/** Possible outcomes of a cell; empty if it is not tested. */
export function expectedOutcomes(
  kind: FileKindName,
  damage: DamageName,
  company: Company,
): readonly Outcome[] {
  const word =
    (outcomes[kind][company] ?? outcomes[kind].group).split(' ')[damageNames.indexOf(damage)] ?? '';
  const expected = words[word];
  if (expected === undefined) throw new Error(`${kind}, ${damage}: "${word}" is no outcome`);
  return expected;
}

const companies: readonly (readonly [Company, string])[] = [
  ['group', 'voter'],
  ['alone', 'single replica'],
  ['learner', 'learner'],
  ['compacted', 'compacted log'],
];

const CORRUPTIONS = 'bit flip, truncated to half, empty, last third zeroed';

/** The table in docs/internals/recovery.md, with one row per kind of file. */
export function outcomeTable(): string {
  const lines = [`| file | ${companies.map(([, title]) => title).join(' | ')} |`];
  lines.push(`|---${'|---'.repeat(companies.length)}|`);
  const rows = Map.groupBy(allFileKinds, (kind) =>
    companies.map(([company]) => cellText(kind, company)).join(' | '),
  );
  for (const [cells, kinds] of rows)
    lines.push(`| ${kinds.map((kind) => fileKinds[kind].title).join('; ')} | ${cells} |`);
  return `${lines.join('\n')}\n`;
}

function cellText(kind: FileKindName, company: Company): string {
  const isTried = allRoles.some((role) => role.company === company && role.kinds.includes(kind));
  if (!isTried) return '-';
  if (company !== 'group' && textOf(kind, company) === textOf(kind, 'group')) return 'as voter';
  return textOf(kind, company);
}

function textOf(kind: FileKindName, company: Company): string {
  const byOutcome = new Map<string, string[]>();
  for (const damage of damageNames) {
    const outcome = expectedOutcomes(kind, damage, company).join(' or ');
    if (outcome === '') continue;
    byOutcome.set(outcome, [...(byOutcome.get(outcome) ?? []), damages[damage].title]);
  }
  return [...byOutcome]
    .map(([outcome, titles]) => `**${outcome}**: ${titles.join(', ').replace(CORRUPTIONS, 'corrupt')}`)
    .join('; ');
}
