import type { GroupMode } from '@ledgermq/cluster';

/** What slows each node down. */
export interface Throttle {
  readonly bytesPerSecond?: number;
  /** All files of a node share that rate: their syncs wait for each other. */
  readonly isShared?: true;
  /** Added to each sync. */
  readonly syncMs?: number;
  /** The share of a core that the event loop gets. */
  readonly coreShare?: number;
}

export type Client = 'producer' | 'one-way' | 'steps' | 'http' | 'java' | 'grpc' | 'go' | 'go-released';

export interface OverloadCase {
  readonly throttle: Throttle;
  readonly client: Client;
  /** Producers or workers of `@ledgermq/client`, each with its own connection. Other libraries have one producer. */
  readonly instances: number;
  readonly bodyBytes: number;
  /** Sends that start together, at the beginning. */
  readonly burst?: number;
  /** The send timeout of the Java client. Default: its own. */
  readonly timeoutMs?: number;
  /** The most sends that the Java client keeps in flight. Default: any number. */
  readonly inFlightMax?: number;
  /** Sends of the burst may be refused, but each must get a response that says so. */
  readonly mayBeRefused?: true;
  /** Clients reach the master without a gateway. */
  readonly isDirect?: true;
  /** Without it, the case ends with its burst, all of which must succeed. */
  readonly lasting?: LastingLoad;
  readonly groups?: number;
  readonly mode?: GroupMode;
}

export interface LastingLoad {
  /** Messages per second. Default: what the same clients reach with 512 sends in flight. */
  readonly capacity?: number;
  /** The offered rate, as a multiple of the capacity. */
  readonly factor?: number;
  /** Sends that are kept pending, instead of a rate. */
  readonly inFlight?: number;
  readonly killsMaster?: boolean;
  /** The share of the capacity that must be acknowledged. */
  readonly goal: number;
}

const DISK = {
  throttle: { bytesPerSecond: 4 * 2 ** 20 },
  client: 'producer',
  instances: 50,
  bodyBytes: 16_000,
} as const;
const CPU = { ...DISK, throttle: { coreShare: 0.06 }, bodyBytes: 2_048 } as const;
/** The header and the properties of a stored message. */
const RECORD_BYTES = 190;
const DISK_CAPACITY = Math.round(DISK.throttle.bytesPerSecond / (DISK.bodyBytes + RECORD_BYTES));
const TWICE = { capacity: DISK_CAPACITY, factor: 2, goal: 0.9 } as const;
const TWICE_MEASURED = { factor: 2, goal: 0.8 } as const;
const JAVA_IMPORT = { ...DISK, client: 'java', burst: 3_000, inFlightMax: 1_000, timeoutMs: 30_000 } as const;
const GO_BURST = { ...DISK, client: 'go-released', burst: 1_500, mayBeRefused: true } as const;

export const OVERLOAD_CASES: Readonly<Record<string, OverloadCase>> = {
  import: { throttle: {}, client: 'producer', instances: 1, bodyBytes: 100, burst: 200_000, groups: 3 },
  'after-burst': { ...DISK, burst: 10 * DISK_CAPACITY, lasting: { ...TWICE, factor: 0.7, goal: 0.68 } },
  twice: { ...DISK, lasting: TWICE },
  'twice-one': { ...DISK, instances: 1, lasting: TWICE },
  tenfold: { ...DISK, lasting: { ...TWICE, factor: 10 } },
  kill: { ...DISK, lasting: { ...TWICE, killsMaster: true, goal: 0.8 } },
  java: { ...DISK, client: 'java', lasting: TWICE },
  go: { ...DISK, client: 'go', lasting: TWICE },
  grpc: { ...DISK, client: 'grpc', lasting: TWICE },
  http: { ...DISK, client: 'http', lasting: TWICE },
  'one-way': { ...DISK, client: 'one-way', lasting: TWICE },
  steps: { ...DISK, client: 'steps', lasting: TWICE },
  fixed: { ...DISK, mode: 'classic-sync', lasting: TWICE },
  'three-groups': { ...DISK, throttle: { ...DISK.throttle, isShared: true }, groups: 3, lasting: TWICE },
  // Fuller frames about double the capacity that was measured.
  cpu: { ...CPU, lasting: { ...TWICE_MEASURED, factor: 4 } },
  'cpu-kill': { ...CPU, instances: 1, lasting: { ...TWICE_MEASURED, killsMaster: true } },
  'cpu-java': { ...CPU, client: 'java', lasting: TWICE_MEASURED },
  'long-syncs': {
    throttle: { syncMs: 400 },
    client: 'producer',
    instances: 1,
    bodyBytes: 1_024,
    // A send waits for the sync that is running, and then for its own.
    lasting: { capacity: 4_096 / 0.8, inFlight: 4_096, goal: 0.75 },
  },
  burst: { ...DISK, instances: 1, burst: 2_000 },
  'burst-java': { ...DISK, client: 'java', burst: 500 },
  'long-burst-java': { ...DISK, client: 'java', burst: 2_000, timeoutMs: 30_000 },
  'import-java': JAVA_IMPORT,
  'import-java-direct': { ...JAVA_IMPORT, isDirect: true },
  'burst-go': GO_BURST,
  'burst-go-direct': { ...GO_BURST, isDirect: true },
};
