export const BODY_BYTES = 1024;
/** Of each topic in every system: what three broker groups have by default. */
export const QUEUES = 12;
export const TOPICS = {
  send: 'Sends',
  backlog: 'Backlog',
  latency: 'Latency',
  independent: 'Sends',
  jobs: 'Backlog',
} as const;
/** It is written once with single sends, and stays in the page cache. */
export const BACKLOG = { messages: 160_000, leadInMessages: 10_000 } as const;

/** Messages that a consumer may ask for. Client and brokers also limit a pull to 256 KiB. */
export const LARGE_PULL = 256;

/** Handlers that run at once in a load of jobs. */
export const CONCURRENCY = 100;

/** `syncMs` is added to each sync. */
export type Load = { readonly title: string; readonly syncMs?: number } & (
  | { readonly action: 'send'; readonly inFlight: number; readonly batch: number }
  | { readonly action: 'backlog'; readonly pullBatchSize?: number }
  | { readonly action: 'latency' | 'independent'; readonly rate: number }
  | { readonly action: 'jobs'; readonly handlerMs: number }
);

export type LoadName =
  | 'send-1'
  | 'send-64'
  | 'send-512'
  | 'batches'
  | 'backlog'
  | 'backlog-256'
  | 'latency-200'
  | 'latency-1000'
  | 'latency-10000'
  | 'slow-1'
  | 'slow-64'
  | 'slow-500'
  | 'slow-2000'
  | 'jobs-0'
  | 'jobs-10';

const SLOW = { syncMs: 4 } as const;

/** `inFlight` counts messages. */
export const LOADS: Readonly<Record<LoadName, Load>> = {
  'send-1': { title: '1 send in flight', action: 'send', inFlight: 1, batch: 1 },
  'send-64': { title: '64 sends in flight', action: 'send', inFlight: 64, batch: 1 },
  'send-512': { title: '512 sends in flight', action: 'send', inFlight: 512, batch: 1 },
  batches: { title: '32 batches of 16 in flight', action: 'send', inFlight: 512, batch: 16 },
  backlog: { title: 'reading a backlog', action: 'backlog' },
  'backlog-256': {
    title: 'reading a backlog, pullBatchSize 256',
    action: 'backlog',
    pullBatchSize: LARGE_PULL,
  },
  'latency-200': { title: 'send to handler at 200 msg/s', action: 'latency', rate: 200 },
  'latency-1000': { title: 'send to handler at 1,000 msg/s', action: 'latency', rate: 1_000 },
  'latency-10000': { title: 'send to handler at 10,000 msg/s', action: 'latency', rate: 10_000 },
  'slow-1': { title: 'slow disk, 1 send in flight', action: 'send', inFlight: 1, batch: 1, ...SLOW },
  'slow-64': { title: 'slow disk, 64 sends in flight', action: 'send', inFlight: 64, batch: 1, ...SLOW },
  'slow-500': { title: 'slow disk, 500 independent sends/s', action: 'independent', rate: 500, ...SLOW },
  'slow-2000': { title: 'slow disk, 2,000 independent sends/s', action: 'independent', rate: 2_000, ...SLOW },
  'jobs-0': { title: 'jobs with empty handlers', action: 'jobs', handlerMs: 0 },
  'jobs-10': { title: 'jobs with handlers of 10 ms', action: 'jobs', handlerMs: 10 },
};
export const LOAD_NAMES = Object.keys(LOADS) as readonly LoadName[];

/** Whether the rate is given, so that the latency is what counts. */
export function isPaced(name: LoadName): boolean {
  return 'rate' in LOADS[name];
}

export interface Timing {
  /** Under load, but not measured. */
  readonly leadInMs: number;
  readonly ms: number;
}

/** What a client reports of a turn. */
export interface Outcome {
  readonly messages: number;
  readonly seconds: number;
  readonly failed: number;
  /** From the planned time of the send to the handler, or to the acknowledgement of an independent send. */
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly p999Ms?: number;
  /** Messages that were acknowledged in each second since the turn began. */
  readonly bySecond?: readonly number[];
}
