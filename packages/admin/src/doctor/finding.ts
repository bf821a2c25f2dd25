/**
 * - `critical`: clients are refused or get no messages now.
 * - `warning`: the cluster works, but has lost redundancy, is open to others, or will fail if nobody acts.
 * - `info`: worth knowing, and often intended.
 */
export const SEVERITIES = ['critical', 'warning', 'info'] as const;
export type Severity = (typeof SEVERITIES)[number];

/** The names of all checks; see docs/reference/doctor.md. */
export const CHECKS = [
  'name-server',
  'registration',
  'master',
  'gateway',
  'replica',
  'peer-link',
  'admin-port',
  'copies',
  'membership',
  'placement',
  'release',
  'cluster-version',
  'clock',
  'disk',
  'overload',
  'backlog',
  'held-bytes',
  'capacity',
  'settings',
  'topic-placement',
  'forgotten-keys',
  'schedules',
  'limits',
  'no-consumers',
  'missed-messages',
  'throttled',
  'stuck-queue',
  'blocked-keys',
  'absent-filter',
  'moved-keys',
  'idle-members',
  'subscriptions',
  'refused-subscription',
  'missing-topic',
  'dead-letters',
  'set-aside',
  'transactions',
  'access-control',
  'tls',
  'certificate',
  'incomplete',
] as const;
export type Check = (typeof CHECKS)[number];

export interface Finding {
  readonly severity: Severity;
  readonly check: Check;
  /** The node, broker, group or address that it is about. */
  readonly subject: string;
  readonly cause: string;
  readonly remedy: string;
  /** The command for the remedy, with words in capitals to be replaced; null if there is none. */
  readonly command: string | null;
}

/** Checks that could not be made. */
export interface Unchecked {
  readonly checks: readonly Check[];
  readonly subject: string;
  readonly reason: string;
}
