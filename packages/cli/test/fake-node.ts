import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { json } from 'node:stream/consumers';

interface Membership {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

const VIEW = { version: 1, nodes: [], groups: [] };

/** The admin port of a node that is master of broker-a. A new member catches up after a few status requests. */
export class FakeNode {
  members: Membership = { voters: ['n1', 'n2', 'n3'], learners: [] };
  leader = 'n1';
  mode = 'raft';
  term = 1;
  /** What the next status requests find: no master, or one that has not heard from its followers. */
  handover: ('no master' | 'probe')[] = [];
  /** The reasons for which the next orders are refused. */
  refusals: string[] = [];
  /** Requested changes, and the tokens that came with them. */
  readonly orders: object[] = [];
  readonly tokens: (string | undefined)[] = [];
  readonly #known: readonly string[];
  readonly #server: Server;
  readonly #lags = new Map<string, number>();
  #port = 0;

  constructor(known: readonly string[] = ['n1', 'n2', 'n3', 'n4']) {
    this.#known = known;
    this.#server = createServer((request, response) => {
      if (request.method === 'GET') {
        response.end(JSON.stringify(request.url === '/cluster' ? VIEW : this.#status()));
        return;
      }
      // It takes no part in locks.
      if (request.method === 'PUT') return void response.writeHead(404).end('{}');
      this.tokens.push(request.headers.authorization);
      void json(request).then((body) =>
        response.end(JSON.stringify(this.#order(body as Membership & { to?: string }))),
      );
    });
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  async start(): Promise<void> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    const address = this.#server.address();
    this.#port = typeof address === 'object' && address !== null ? address.port : 0;
  }

  stop(): void {
    this.#server.close();
  }

  #order(body: Membership & { readonly to?: string }): object {
    this.orders.push(body);
    const reason = this.refusals.shift();
    if (reason !== undefined) return { accepted: false, reason };
    if ('preferredLeader' in body) return { accepted: true };
    if (body.to !== undefined) {
      this.leader = body.to;
      return { accepted: true };
    }
    const { voters, learners } = body;
    if ([...voters, ...learners].some((id) => !this.#known.includes(id))) {
      return { accepted: false, reason: 'unknown-node', leader: this.leader };
    }
    if (voters.some((id) => this.#lagOf(id) > 100)) return { accepted: false, reason: 'members-not-ready' };
    for (const id of learners) if (!this.members.voters.includes(id)) this.#lags.set(id, 1_400);
    this.members = { voters, learners };
    return { accepted: true };
  }

  #lagOf(id: string): number {
    return this.#lags.get(id) ?? (this.members.voters.includes(id) ? 0 : 1_000);
  }

  #status(): object {
    for (const [id, lag] of this.#lags) this.#lags.set(id, Math.max(0, lag - 400));
    const { voters, learners } = this.members;
    const stage = this.handover.shift();
    const followers = [...voters, ...learners]
      .filter((id) => id !== this.leader)
      .map((id) => ({ id, lag: this.#lagOf(id), state: stage ?? 'replicate' }));
    const role = stage === 'no master' ? 'candidate' : 'leader';
    const group = { brokerName: 'broker-a', role, term: this.term, leader: this.leader, mode: this.mode };
    const versions = { clusterVersion: 7, memberVersions: {} };
    return {
      nodeId: this.leader,
      groups: [{ ...group, ...versions, lastIndex: 5_000, voters, learners, followers }],
    };
  }
}
