/** The resources of a task, as `ledgermq acl grant` names them. T is its topic, G its consumer group and C the cluster. */
export type GrantedResource = 'Topic:T' | 'Group:G' | 'Topic:%DLQ%G' | 'Cluster:C' | 'Topic:*' | 'Group:*';

/** Actions, separated by commas, by resource; or only for a Super user. */
export type Grants = Readonly<Partial<Record<GrantedResource, string>>> | 'Super';

const SEND = { 'Topic:T': 'Pub' } as const;
const READ_TOPIC = { 'Topic:T': 'Get' } as const;
const READ_GROUP = { 'Topic:T': 'Get', 'Group:G': 'Get' } as const;
const READ_CLUSTER = { 'Cluster:C': 'Get' } as const;
const READ_TOPICS = { 'Cluster:C': 'Get', 'Topic:*': 'Get' } as const;
const READ_ALL = { 'Cluster:C': 'Get', 'Topic:*': 'Get', 'Group:*': 'Get' } as const;
const CHANGE_CLUSTER = { 'Cluster:C': 'Get,Update' } as const;

/**
 * The grants that suffice for each command, and for the variants of a command that need others. Servers decide by the rules of each
 * request, not by this table. It generates docs/reference/permissions.md, and a test runs the tasks with these grants alone.
 */
export const TASK_GRANTS: Readonly<Record<string, Grants>> = {
  send: SEND,
  tail: { 'Topic:T': 'Sub,Get' },
  'messages list': { 'Topic:T': 'Sub,Get' },
  'messages show': READ_TOPIC,
  'messages explain': READ_GROUP,
  timeline: READ_GROUP,
  'topics show': READ_TOPIC,
  'topics create': { 'Topic:T': 'Create' },
  'topics update': { 'Topic:T': 'Get,Create' },
  'topics purge': { 'Topic:T': 'Get,Delete' },
  'topics delete': { 'Topic:T': 'Get,Delete' },
  'lag G': READ_GROUP,
  'groups show': READ_GROUP,
  'groups create': { 'Group:G': 'Get,Create' },
  'groups update': { 'Group:G': 'Get,Update' },
  'groups replay': { 'Topic:T': 'Sub,Get', 'Group:G': 'Sub,Get,Update', 'Topic:%DLQ%G': 'Sub,Get' },
  'groups reset': { 'Topic:T': 'Get,Update', 'Group:G': 'Get,Update' },
  'groups drop-filter': { 'Group:G': 'Get,Update', 'Topic:T': 'Get,Update' },
  'groups drop-topic': { 'Group:G': 'Get,Update', 'Topic:T': 'Get,Update' },
  'groups delete': { 'Group:G': 'Get,Delete' },
  'groups delete --dead-letters': { 'Group:G': 'Get,Delete', 'Topic:%DLQ%G': 'Get,Delete' },
  'dlq list G': { ...READ_GROUP, 'Topic:%DLQ%G': 'Sub,Get' },
  'dlq show': { 'Topic:%DLQ%G': 'Get' },
  'dlq resend': { 'Topic:T': 'Get', 'Group:G': 'Sub,Get', 'Topic:%DLQ%G': 'Sub,Get' },
  'dlq resend --to-topic': { 'Topic:T': 'Pub,Get', 'Group:G': 'Get', 'Topic:%DLQ%G': 'Sub,Get' },
  'dlq delete': { 'Topic:%DLQ%G': 'Sub,Get,Delete' },
  'dlq delete --resent': { ...READ_GROUP, 'Topic:%DLQ%G': 'Sub,Get,Delete' },
  'timers deliver': { 'Topic:T': 'Get,Update' },
  'timers cancel': { 'Topic:T': 'Get,Update' },
  'timers cancel --deduplication-key': SEND,
  'schedules list T': READ_TOPIC,
  'schedules show': READ_TOPIC,
  'schedules set': SEND,
  'schedules pause': SEND,
  'schedules resume': SEND,
  'schedules delete': SEND,
  'transactions check': { 'Topic:T': 'Get,Update' },
  'transactions commit': { 'Topic:T': 'Pub,Get' },
  'transactions rollback': { 'Topic:T': 'Pub,Get' },

  status: READ_CLUSTER,
  changes: READ_CLUSTER,
  'nodes list': READ_CLUSTER,
  'brokers list': READ_CLUSTER,
  'users list': READ_CLUSTER,
  'acl list': READ_CLUSTER,
  'acl check': READ_CLUSTER,
  'schedules list': READ_CLUSTER,
  'topics list': READ_TOPICS,
  'dlq list': READ_TOPICS,
  'transactions list': READ_TOPICS,
  'groups list': { 'Cluster:C': 'Get', 'Group:*': 'Get' },
  'timers list': READ_ALL,
  lag: READ_ALL,
  doctor: READ_ALL,

  transfer: CHANGE_CLUSTER,
  members: CHANGE_CLUSTER,
  mode: CHANGE_CLUSTER,
  promote: CHANGE_CLUSTER,
  recover: CHANGE_CLUSTER,
  'upgrade finalize': CHANGE_CLUSTER,
  'nodes add': CHANGE_CLUSTER,
  'nodes replace': CHANGE_CLUSTER,
  'nodes remove': CHANGE_CLUSTER,
  'nodes drain': CHANGE_CLUSTER,
  'nodes resume': CHANGE_CLUSTER,
  'brokers update': CHANGE_CLUSTER,
  'brokers add': { ...CHANGE_CLUSTER, 'Group:*': 'Get,Update' },
  'brokers spread': { ...CHANGE_CLUSTER, 'Topic:T': 'Get,Create,Update', 'Group:*': 'Get,Update' },

  'brokers retire': 'Super',
  'backup create': 'Super',
  'migrate plan': 'Super',
  'migrate start': 'Super',
  'migrate status': 'Super',
  'migrate finish': 'Super',
  'migrate rollback': 'Super',
  'users create': 'Super',
  'users update': 'Super',
  'users rotate': 'Super',
  'users delete': 'Super',
  'acl grant': 'Super',
  'acl deny': 'Super',
  'acl revoke': 'Super',
};
