import { ledgermq, operand } from '@ledgermq/client/internal';
import { editDistance, roughly } from '@ledgermq/platform';
import type { BrokerFacts, MissingTopicFacts } from './facts.ts';
import type { Finding } from './finding.ts';

/** A consumer that runs repeats a refused request within seconds, and its heartbeat within 30 s. */
const REPEATED_MS = 60_000;
/** Longer than the services of one deploy take to start, of which another may create the topic. */
const MISSING_MS = 300_000;
const TYPO_LETTERS_MAX = 2;

export function checkRefusedSubscriptions(brokers: readonly BrokerFacts[]): Finding[] {
  const refused = brokers
    .flatMap(({ reports }) => reports.flatMap(({ refusedSubscriptions }) => refusedSubscriptions))
    .sort((a, b) => a.agoMs - b.agoMs);
  return Array.from(
    Map.groupBy(refused, ({ group, topic }) => `${group} ${topic}`).values(),
    ([latest]): Finding => {
      const { group, topic, reason, agoMs } = latest!;
      const what = topic === '' ? 'the heartbeat of a member' : `a subscription to ${topic}`;
      return {
        severity: agoMs < REPEATED_MS ? 'warning' : 'info',
        check: 'refused-subscription',
        subject: group,
        cause: `${what} ${agoMs < REPEATED_MS ? 'is refused' : `was refused ${roughly(agoMs)} ago`}: ${reason}`,
        remedy:
          'that consumer gets no messages; correct its subscription, or the setting or limit that the reason names',
        command: null,
      };
    },
  );
}

/** A consumer may rightly wait for a topic that its first message will create, so only a likely misspelling is a warning. */
export function checkMissingTopic({ topic, askedMs, client, similar }: MissingTopicFacts): Finding {
  const withoutDigits = (name: string): string => name.replaceAll(/\d/g, '');
  const isMisspelt =
    similar !== null &&
    withoutDigits(similar) !== withoutDigits(topic) &&
    editDistance(similar.toLowerCase(), topic.toLowerCase()) <= TYPO_LETTERS_MAX;
  return {
    severity: isMisspelt && askedMs >= MISSING_MS ? 'warning' : 'info',
    check: 'missing-topic',
    subject: topic,
    cause: `this topic does not exist, but clients have asked for it for ${roughly(askedMs)}, last from ${client}${isMisspelt ? `; did they mean ${similar}?` : ''}`,
    remedy: 'correct the name in that client, or create the topic',
    command: ledgermq('topics', 'create', operand(topic)),
  };
}
