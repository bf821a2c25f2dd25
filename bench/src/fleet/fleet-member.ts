export type MemberKind = 'Java' | 'gRPC' | 'Worker' | 'Consumer';

export interface MemberSpec {
  readonly kind: MemberKind;
  readonly namesrvAddr: string;
  readonly grpcAddress?: string | undefined;
  /** Set if the cluster uses TLS. */
  readonly ca?: string | undefined;
  readonly group: string;
  readonly topic: string;
}

/** One client of a fleet. */
export interface FleetMember {
  start(): Promise<unknown>;
  stop(): Promise<unknown>;
}

/** What the clients of a fleet have done and seen in some time. */
export interface Counts {
  /** The frames that they have written. */
  frames: number;
  /** By request code. Only imitated clients count these, and the next two. */
  requests: Record<number, number>;
  notices: number;
  /** Connections that a gateway or name server has closed. */
  closed: number;
  /** The different messages that have arrived, once for each consumer group. */
  deliveries: number;
  /** The longest time from the start of a send to its first delivery. */
  deliveryMsMax: number;
}

const BODY_BYTES = 16;

/** The body of a message whose delivery is timed. */
export function timedBody(number: number): Buffer {
  const body = Buffer.alloc(BODY_BYTES);
  body.writeDoubleBE(Date.now(), 0);
  body.writeDoubleBE(number, 8);
  return body;
}

export function noCounts(): Counts {
  return { frames: 0, requests: {}, notices: 0, closed: 0, deliveries: 0, deliveryMsMax: 0 };
}

export function addCounts(a: Counts, b: Counts): Counts {
  const requests = { ...a.requests };
  for (const [code, count] of Object.entries(b.requests))
    requests[Number(code)] = (requests[Number(code)] ?? 0) + count;
  return {
    frames: a.frames + b.frames,
    requests,
    notices: a.notices + b.notices,
    closed: a.closed + b.closed,
    deliveries: a.deliveries + b.deliveries,
    deliveryMsMax: Math.max(a.deliveryMsMax, b.deliveryMsMax),
  };
}

/** Collects the `Counts` of the clients in one process. */
export class Tally {
  readonly #delivered = new Map<string, Set<number>>();
  #counts = noCounts();

  /** Returns the counts since the last call. */
  take(): Counts {
    const counts = this.#counts;
    this.#counts = noCounts();
    return counts;
  }

  frame(): void {
    this.#counts.frames += 1;
  }

  request(code: number): void {
    this.#counts.requests[code] = (this.#counts.requests[code] ?? 0) + 1;
  }

  notice(): void {
    this.#counts.notices += 1;
  }

  closed(): void {
    this.#counts.closed += 1;
  }

  delivery(group: string, body: Buffer): void {
    const number = body.readDoubleBE(8);
    const delivered = this.#delivered.get(group) ?? new Set();
    if (delivered.has(number)) return;
    this.#delivered.set(group, delivered.add(number));
    this.#counts.deliveries += 1;
    this.#counts.deliveryMsMax = Math.max(this.#counts.deliveryMsMax, Date.now() - body.readDoubleBE(0));
  }
}
