import {
  diagnose,
  gatherFacts,
  type Check,
  type Diagnosis,
  type Finding,
  type Severity,
} from '@ledgermq/admin';
import { ledgermq } from '@ledgermq/client/internal';
import type { Figure } from '../../callers/caller.ts';
import { GROUPS, SURVEY, TOPIC_COUNT, type Survey } from '../../callers/survey.ts';
import { pageOf } from '../paging.ts';
import { route, type Route } from '../route.ts';
import { Findings, FindingsQuery, Overview, type BrokerCounters } from '../schemas/overview.ts';
import type { Finding as FindingJson } from '../schemas/overview.ts';
import { nodesOf } from './cluster.ts';
import { groupsByLag, summaryJson } from './groups.ts';

/** Leaves time to confirm the silence of a name server, a gateway and a node, one after the other. */
const DIAGNOSIS_MS_MAX = 15_000;
const MOST_BEHIND = 5;
const OF_GROUPS: readonly Check[] = [
  'no-consumers',
  'stuck-queue',
  'blocked-keys',
  'absent-filter',
  'idle-members',
];

const DIAGNOSIS: Figure<Diagnosis & { readonly groups: number }> = {
  freshMs: ({ groups }) => 3_000 + 30 * groups,
  async read(caller, gaps) {
    const own = caller.newGaps();
    const groups = await own.optional('consumer groups', () => caller.figure(GROUPS, own));
    const options = {
      namesrvs: caller.namesrvs,
      timeoutMs: DIAGNOSIS_MS_MAX,
      probes: caller.probes,
      summaries: own.list.length === 0 ? groups?.value : undefined,
    };
    const diagnosis = diagnose(await gatherFacts(caller.admin, options));
    for (const { checks, subject, reason } of diagnosis.unchecked)
      gaps.add({ source: subject, reason: `${reason}; not checked: ${checks.join(', ')}` });
    return { ...diagnosis, groups: groups?.value.length ?? 0 };
  },
};

export const overviewRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/findings',
    id: 'listFindings',
    summary: 'What needs attention, worst first, with cause and remedy',
    query: FindingsQuery,
    answer: Findings,
    async handle({ query, caller, gaps }) {
      const { value, time } = await caller.figure(DIAGNOSIS, gaps);
      const count = (wanted: Severity): number =>
        value.findings.filter(({ severity }) => severity === wanted).length;
      const { items, total } = pageOf(value.findings, query);
      return {
        items: items.map((finding) => ({ ...finding, link: linkOf(finding) })),
        total,
        time,
        counts: { critical: count('critical'), warning: count('warning'), info: count('info') },
        command: ledgermq('doctor'),
      };
    },
  }),
  route({
    method: 'GET',
    path: '/overview',
    id: 'getOverview',
    summary: 'Counters of traffic, and the lag',
    answer: Overview,
    async handle({ caller, gaps, nodes: { local } }) {
      const [survey, groups, topics] = await Promise.all([
        caller.figure(SURVEY, gaps),
        gaps.optional('consumer groups', () => caller.figure(GROUPS, gaps)),
        gaps.optional('topics', () => caller.figure(TOPIC_COUNT, gaps)),
      ]);
      const all = groups && groupsByLag(groups.value.filter(({ exists }) => exists));
      const nodes = nodesOf(survey.value, local).filter(({ spare }) => !spare);
      // A part of the lag would look as if consumers had caught up.
      const isWhole = all !== null && groups?.gaps.list.length === 0;
      return {
        time: survey.time,
        brokers: countersOf(survey.value),
        lag: isWhole ? all.reduce((sum, { lag }) => sum + lag, 0) : null,
        topics: topics?.value ?? null,
        groups: isWhole ? all.length : null,
        nodes: nodes.length,
        nodesUp: nodes.filter(({ reachable }) => reachable).length,
        mostBehind: (all ?? [])
          .slice(0, MOST_BEHIND)
          .filter(({ lag }) => lag > 0)
          .map(summaryJson),
        command: ledgermq('lag'),
      };
    },
  }),
];

function countersOf({ brokers }: Survey): BrokerCounters[] {
  return brokers.flatMap(({ state: { brokerName, master }, answers }) => {
    const facts = answers.answered.find((one) => one.facts.get('nodeId') === master)?.facts;
    if (facts === undefined) return [];
    const number = (name: string): number => Number(facts.get(name) ?? 0);
    return {
      brokerName,
      source: `${master} ${number('bootTimestamp')}`,
      stored: number('putMessageTimesTotal'),
      storedBytes: number('putMessageSizeTotal'),
      delivered: number('msgGetTotalTodayNow'),
    };
  });
}

function linkOf({ check, subject }: Finding): FindingJson['link'] {
  const name = subject.includes(' ') ? null : subject;
  if (OF_GROUPS.includes(check) || check === 'refused-subscription') return { kind: 'group', name };
  if (check === 'dead-letters') return { kind: 'dead-letters', name };
  if (check === 'transactions') return { kind: 'waiting', name: null };
  if (check === 'subscriptions') return { kind: 'group', name: null };
  return check === 'incomplete' || check === 'missing-topic' ? null : { kind: 'cluster', name: null };
}
