import type { Labels, SampledMetrics } from '@ledgermq/metrics';
import { isRetryTopic, isSystemGroup, isSystemTopic, type TopicBacklog } from '@ledgermq/protocol';
import type { ConsumerLag, MasterFigures } from './master-figures.ts';
import { byGroup, type MeasuredGroup } from './measured-group.ts';
import { PacedValue, type PacedClock } from './paced-value.ts';

type Groups = () => readonly MeasuredGroup[];
type Surveyed = MasterFigures & { readonly brokerName: string };

const REMOTING = { protocol_type: 'remoting' };
/** Smaller backlogs have no series, because those of consumers that keep up come and go. */
const BACKLOG_BYTES_MIN = 1024 * 1024;

const seriesCounters = [
  ['sent', 'messages', 'rocketmq_messages_in_total', 'Messages that producers have stored.'],
  ['sent', 'bytes', 'rocketmq_throughput_in_total', 'Bytes of the records that producers have stored.'],
  ['pulled', 'messages', 'rocketmq_messages_out_total', 'Messages that consumers have pulled.'],
  ['pulled', 'bytes', 'rocketmq_throughput_out_total', 'Bytes of the records that consumers have pulled.'],
  [
    'retries',
    'messages',
    'ledgermq_consumer_retries_total',
    'Messages that consumers have returned for a retry.',
  ],
  [
    'throttles',
    'messages',
    'ledgermq_consumer_throttles_total',
    'Deliveries after which a consumer has asked to pause its group.',
  ],
  [
    'lostLeases',
    'messages',
    'ledgermq_lost_leases_total',
    'Messages that were deleted or lost while they were leased or waited for a retry.',
  ],
  [
    'deadLetters',
    'messages',
    'rocketmq_send_to_dlq_messages_total',
    'Messages that have become dead letters.',
  ],
  ['steps', 'messages', 'ledgermq_steps_total', 'Messages that were acknowledged together with outputs.'],
  [
    'steps',
    'bytes',
    'ledgermq_step_output_bytes_total',
    'Bytes of the bodies and properties of those outputs.',
  ],
] as const;

const topicCounters = [
  [
    'keyDuplicates',
    'ledgermq_duplicate_keys_total',
    'Messages that were not stored because of their deduplication key.',
  ],
  ['scheduled', 'ledgermq_scheduled_messages_total', 'Messages that schedules have sent.'],
  [
    'scheduleOutages',
    'ledgermq_schedule_outages_total',
    'Times that a schedule was later than its catch-up time.',
  ],
] as const;

const masterGauges = [
  ['deduplicationKeys', 1, 'ledgermq_deduplication_keys', 'Deduplication keys that are remembered.'],
  [
    'deduplicationKeysMax',
    1,
    'ledgermq_deduplication_keys_limit',
    'Deduplication keys that can be remembered.',
  ],
  [
    'deduplicationKeysNeeded',
    1,
    'ledgermq_deduplication_keys_needed',
    'Deduplication keys that whole windows take at the present rates.',
  ],
  ['schedules', 1, 'ledgermq_schedules', 'Schedules of the broker group.'],
  [
    'scheduleOverdueMs',
    1_000,
    'ledgermq_schedule_overdue_seconds',
    'How late the latest schedule is that is not paused.',
  ],
  ['topics', 1, 'rocketmq_topic_number', 'Topics of the broker group.'],
  ['consumerGroups', 1, 'rocketmq_consumer_group_number', 'Consumer groups of the broker group.'],
  [
    'openTransactions',
    1,
    'rocketmq_half_messages',
    'Transactions that are neither committed nor rolled back.',
  ],
  [
    'oldestTransactionMs',
    1_000,
    'ledgermq_oldest_transaction_age_seconds',
    'Age of the oldest open transaction.',
  ],
  [
    'parkedTransactions',
    1,
    'ledgermq_parked_transactions',
    'Transactions that wait for an operator after their last check.',
  ],
] as const;

/** Traffic, consumers and transactions. The names `rocketmq_...` have the labels and units of RocketMQ's brokers. */
export function addMessageMetrics(metrics: SampledMetrics, groups: Groups, clock: PacedClock): void {
  addCounters(metrics, groups);
  const survey = new PacedValue<readonly Surveyed[]>([], () => surveyAll(groups()), clock);
  let surveyed: readonly Surveyed[] = [];
  metrics.before(async () => {
    for (const { counters } of groups()) counters.sweep();
    surveyed = await survey.latest();
  });
  // The survey may be older than a change of master, and two replicas must not report the same.
  const masters = (): Surveyed[] =>
    surveyed.filter(({ brokerName }) =>
      groups().some((one) => one.isMaster && one.brokerName === brokerName),
    );
  addMasterGauges(metrics, masters);
  addBacklogGauges(metrics, masters);
}

function* surveyAll(groups: readonly MeasuredGroup[]): Generator<void, Surveyed[]> {
  const all: Surveyed[] = [];
  for (const group of groups) {
    const figures = yield* group.survey();
    if (figures !== null) all.push({ brokerName: group.brokerName, ...figures });
  }
  return all;
}

function addCounters(metrics: SampledMetrics, groups: Groups): void {
  for (const [table, field, name, help] of seriesCounters) {
    const samples = byGroup(groups, function* ({ counters }): Generator<[Labels, number]> {
      for (const series of counters[table].all()) {
        const { topic, second } = series;
        const labels =
          table === 'sent'
            ? { topic, message_type: second, is_system: String(isSystemTopic(topic)) }
            : consumerLabels(second, topic);
        yield [labels, series[field]];
      }
    });
    metrics.add('counter', name, help, samples);
  }
  for (const [table, name, help] of topicCounters) {
    const samples = byGroup(groups, ({ counters }) =>
      Array.from(counters[table].all(), ({ topic, messages }) => [{ topic }, messages]),
    );
    metrics.add('counter', name, help, samples);
  }
  metrics.add(
    'counter',
    'ledgermq_deduplication_keys_forgotten_total',
    'Deduplication keys that were dropped before the end of their window.',
    byGroup(groups, ({ keysForgottenEarly }) => [[{}, keysForgottenEarly]]),
  );
  const succeeded = { response_code: 'success', is_long_polling: 'false', result: 'success' };
  metrics.addHistogram(
    'rocketmq_rpc_latency',
    'Milliseconds from the arrival of a successful send to its response.',
    byGroup(groups, ({ counters }) =>
      Object.entries(counters.sendMs).map(([code, ms]) => [
        { ...REMOTING, request_code: code, ...succeeded },
        ms,
      ]),
    ),
  );
  metrics.addHistogram(
    'ledgermq_send_wait_seconds',
    'Time before the log, of the sends that had to wait there.',
    byGroup(groups, ({ counters }) => [[{}, counters.sendWaits.seconds]]),
  );
  metrics.add(
    'gauge',
    'ledgermq_overloaded',
    '1 while this replica gets more sends than it can store.',
    byGroup(groups, ({ counters }) => [[{}, Number(counters.sendWaits.overload() !== null)]]),
  );
  metrics.add(
    'counter',
    'ledgermq_failed_sends_total',
    'Sends that were rejected or whose outcome is unknown, by reason.',
    byGroup(groups, ({ counters }) =>
      Array.from(counters.failedSends, ([reason, count]) => [{ reason }, count]),
    ),
  );
}

function addMasterGauges(metrics: SampledMetrics, masters: () => readonly Surveyed[]): void {
  const gauge = (name: string, help: string, of: (figures: Surveyed) => [Labels, number][]): void =>
    metrics.add('gauge', name, help, byGroup(masters, of));
  for (const [field, perUnit, name, help] of masterGauges)
    gauge(name, help, (figures) => [[{}, figures[field] / perUnit]]);
  const ofLags = (
    name: string,
    help: string,
    field: Exclude<keyof ConsumerLag, 'group' | 'topic'>,
    has: (lag: ConsumerLag) => boolean = () => true,
  ): void =>
    gauge(name, help, ({ lags }) =>
      lags
        .filter(has)
        .map((lag) => [
          { ...consumerLabels(lag.group, lag.topic), is_retry: String(isRetryTopic(lag.topic)) },
          lag[field],
        ]),
    );
  ofLags(
    'rocketmq_consumer_lag_messages',
    'Messages after the committed offsets of a consumer group.',
    'messages',
  );
  ofLags(
    'rocketmq_consumer_lag_latency',
    'Age of the oldest message that a group has not consumed, ms.',
    'ms',
  );
  const hasLeases = ({ inFlight, waitingForRetry }: ConsumerLag): boolean => inFlight + waitingForRetry > 0;
  ofLags(
    'rocketmq_consumer_inflight_messages',
    'Messages that consumers hold on lease.',
    'inFlight',
    hasLeases,
  );
  ofLags(
    'ledgermq_consumer_retry_waiting_messages',
    'Messages whose lease has ended without an acknowledgement.',
    'waitingForRetry',
    hasLeases,
  );
  ofLags(
    'ledgermq_consumer_set_aside_messages',
    'Messages that are kept for a filter without members, and are no lag.',
    'setAside',
    (lag) => lag.setAside > 0 || hasLeases(lag),
  );
  ofLags(
    'ledgermq_consumer_missed_messages',
    'Messages that retention has removed before the consumer group got them.',
    'missed',
    ({ missed }) => missed > 0,
  );
  gauge(
    'ledgermq_consumer_concurrency_used',
    'Leases that count towards a concurrency limit.',
    ({ limits }) => limits.map(({ group, topic, held }) => [consumerLabels(group, topic), held]),
  );
  gauge(
    'ledgermq_consumer_concurrency_limit',
    'The share of the broker group in a concurrency limit.',
    ({ limits }) => limits.map(({ group, topic, share }) => [consumerLabels(group, topic), share]),
  );
  gauge('ledgermq_dead_letters', 'Dead letters that are stored.', ({ deadLetters }) =>
    deadLetters.map(({ group, count }) => [{ consumer_group: group }, count]),
  );
  gauge('rocketmq_producer_connections', 'Members of producer groups.', ({ producers }) =>
    Array.from(producers, ([language, count]) => [{ language, ...REMOTING }, count]),
  );
  gauge('rocketmq_consumer_connections', 'Members of a consumer group.', ({ consumers }) =>
    consumers.map(({ group, language, mode, count }) => [
      {
        consumer_group: group,
        language,
        consume_mode: mode,
        ...REMOTING,
        is_system: String(isSystemGroup(group)),
      },
      count,
    ]),
  );
}

function addBacklogGauges(metrics: SampledMetrics, masters: () => readonly Surveyed[]): void {
  const gauge = (name: string, help: string, of: (figures: Surveyed) => [Labels, number][]): void =>
    metrics.add('gauge', name, help, byGroup(masters, of));
  gauge(
    'ledgermq_unfinished_bytes',
    'Bytes that retention keeps because they are unfinished.',
    ({ backlogs }) => (backlogs === undefined ? [] : [[{}, backlogs.bytes]]),
  );
  gauge(
    'ledgermq_unfinished_limit_bytes',
    'The unfinished bytes at which sends to the largest backlog are refused.',
    ({ backlogs }) => (backlogs === undefined || backlogs.bytesMax === 0 ? [] : [[{}, backlogs.bytesMax]]),
  );
  const ofTopics = (name: string, help: string, valueOf: (backlog: TopicBacklog) => number): void =>
    gauge(name, help, ({ backlogs }) =>
      (backlogs?.topics ?? [])
        .filter(({ bytes, refused }) => refused || bytes >= BACKLOG_BYTES_MIN)
        .map((backlog) => [{ topic: backlog.topic, consumer_group: backlog.group ?? '' }, valueOf(backlog)]),
    );
  ofTopics(
    'ledgermq_backlog_bytes',
    'Unfinished bytes of one of the largest backlogs.',
    ({ bytes }) => bytes,
  );
  ofTopics(
    'ledgermq_backlog_oldest_timestamp_seconds',
    'Store time of the oldest message of that backlog.',
    ({ since }) => since / 1_000,
  );
  ofTopics('ledgermq_backlog_refused', '1 while sends are refused because of that backlog.', ({ refused }) =>
    Number(refused),
  );
}

function consumerLabels(group: string, topic: string): Labels {
  return { consumer_group: group, topic, is_system: String(isSystemTopic(topic) || isSystemGroup(group)) };
}
