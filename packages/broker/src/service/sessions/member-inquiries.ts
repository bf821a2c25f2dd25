import { Buffer } from 'node:buffer';
import { isObject, LinkedQueue, within, type Clock, type TimerHandle } from '@ledgermq/platform';
import {
  createRequest,
  ProtocolError,
  RequestCode,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { OtherReplicas } from '../clients/other-replicas.ts';

/** What another replica knows of a consumer group. */
export interface MemberReport {
  /** See `MemberNotices.backlogMs`. Null unless the replica is a master that all members have had time to find. */
  readonly backlogMs: number | null;
  /** For the members in question that are connected there: the time since their first heartbeat, ms. */
  readonly ages: ReadonlyMap<string, number>;
}

/** Asks for one member, or with null for all. The body of LEDGERMQ_FIND_MEMBERS is a JSON array of these. */
type Question = readonly [group: string, clientId: string | null];

/** The body of the response, with one item in `groups` for each question. */
interface Answers {
  readonly backlogMs: number | null;
  readonly groups: readonly (readonly (readonly [clientId: string, ageMs: number])[])[];
}

interface Waiting {
  readonly question: Question;
  readonly resolve: (reports: readonly MemberReport[]) => void;
}

const ANSWER_MS = 1_000;
/** Time after a response in which questions are gathered for the next request, unless they fill one. */
const GATHER_MS = 25;
/** Members that one request asks for. */
const MEMBERS_PER_REQUEST = 1_000;
/** A question for a whole group counts as this many members. */
const GROUP_WEIGHT = 50;
/** Further questions get no reports. */
const WAITING_MAX = 100_000;

/**
 * Asks the other replicas of the broker group about members of consumer groups, and answers their questions. One request is under way
 * at a time, and carries the questions that have come up meanwhile. So thousands of clients that move cause about 40 requests a second.
 */
export class MemberInquiries {
  readonly #replicas: OtherReplicas;
  readonly #clients: Pick<ClientRegistry, 'consumerGroup'>;
  readonly #clock: Clock;
  readonly #waiting = new LinkedQueue<Waiting>();
  /** The questions for whole groups that are not sent yet. */
  readonly #lists = new Map<string, Promise<readonly MemberReport[]>>();
  /** Replicas that have let their last request time out, with whether another one is under way. Nobody waits for them. */
  readonly #silent = new Map<string, boolean>();
  #timer: TimerHandle | null = null;
  #asking = false;
  #stopped = false;

  constructor(replicas: OtherReplicas, clients: Pick<ClientRegistry, 'consumerGroup'>, clock: Clock) {
    this.#replicas = replicas;
    this.#clients = clients;
    this.#clock = clock;
  }

  /** The reports of the replicas that respond in time. Never rejects. */
  about(group: string, clientId: string): Promise<readonly MemberReport[]> {
    return this.#enqueue([group, clientId]);
  }

  /** Like `about`, for all members of the group. */
  aboutAll(group: string): Promise<readonly MemberReport[]> {
    const reports = this.#lists.get(group) ?? this.#enqueue([group, null]);
    if (this.#waiting.size < WAITING_MAX) this.#lists.set(group, reports);
    return reports;
  }

  /**
   * The body of the response to another replica.
   *
   * @throws ProtocolError BODY_INVALID
   */
  answer(body: Buffer, backlogMs: number | null): Buffer {
    const now = this.#clock.monotonic();
    const groups = questionsIn(body).map(([group, clientId]): Answers['groups'][number] => {
      const members = this.#clients.consumerGroup(group)?.clients;
      const found =
        clientId === null ? [...(members?.values() ?? [])] : [members?.get(clientId) ?? []].flat();
      return found.map((one) => [one.clientId, Math.round(now - one.joinedAt)]);
    });
    return Buffer.from(JSON.stringify({ backlogMs, groups } satisfies Answers));
  }

  /** Questions that are not sent yet stay without an answer. */
  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
  }

  #enqueue(question: Question): Promise<readonly MemberReport[]> {
    if (this.#waiting.size >= WAITING_MAX) return Promise.resolve([]);
    if (!this.#asking) this.#clock.immediate(() => void this.#askAll());
    this.#asking = true;
    return new Promise((resolve) => this.#waiting.push({ question, resolve }));
  }

  async #askAll(): Promise<void> {
    this.#timer = null;
    this.#asking = this.#waiting.size > 0;
    if (this.#stopped || !this.#asking) return;
    const batch = this.#nextBatch();
    const pauseMs = this.#waiting.size > 0 ? 0 : GATHER_MS;
    const body = Buffer.from(JSON.stringify(batch.map(({ question }) => question)));
    const request = createRequest(RequestCode.LEDGERMQ_FIND_MEMBERS, {}, body);
    const all = await Promise.all(
      this.#replicas.addresses.map((address) => this.#askIfAwake(address, request)),
    );
    const answers = all.filter((one): one is Answers => one?.groups.length === batch.length);
    for (const [at, { resolve }] of batch.entries())
      resolve(answers.map(({ backlogMs, groups }) => ({ backlogMs, ages: new Map(groups[at]) })));
    if (!this.#stopped) this.#timer = this.#clock.setTimer(pauseMs, () => void this.#askAll());
  }

  #nextBatch(): Waiting[] {
    const batch: Waiting[] = [];
    for (let members = 0; members < MEMBERS_PER_REQUEST;) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      const [group, clientId] = next.question;
      if (clientId === null) this.#lists.delete(group);
      members += weightOf(next.question);
      batch.push(next);
    }
    return batch;
  }

  #askIfAwake(address: string, request: RemotingCommand): Promise<Answers | null> {
    const isAsked = this.#silent.get(address);
    if (isAsked === undefined) return this.#ask(address, request);
    if (!isAsked) {
      this.#silent.set(address, true);
      void this.#ask(address, request);
    }
    return Promise.resolve(null);
  }

  async #ask(address: string, request: RemotingCommand): Promise<Answers | null> {
    // The time limit of the request itself does not include connecting, and must not end first.
    const asked = this.#replicas.ask(address, request, 2 * ANSWER_MS).catch(() => null);
    const response = await within(this.#clock, ANSWER_MS, asked);
    if (response === undefined) this.#silent.set(address, false);
    else this.#silent.delete(address);
    return response?.code === ResponseCode.SUCCESS ? answersIn(response.body) : null;
  }
}

function questionsIn(body: Buffer): Question[] {
  const questions = parsed(body);
  if (!Array.isArray(questions) || !questions.every(isQuestion))
    throw new ProtocolError('BODY_INVALID', 'expected pairs of group and client id');
  if (questions.reduce((sum, one) => sum + weightOf(one), 0) >= MEMBERS_PER_REQUEST + GROUP_WEIGHT)
    throw new ProtocolError('BODY_INVALID', `a request may ask for ${MEMBERS_PER_REQUEST} members`);
  return questions;
}

function weightOf([, clientId]: Question): number {
  return clientId === null ? GROUP_WEIGHT : 1;
}

function isQuestion(value: unknown): value is Question {
  return (
    Array.isArray(value) &&
    typeof value[0] === 'string' &&
    (typeof value[1] === 'string' || value[1] === null)
  );
}

/** Null if the body is invalid. */
function answersIn(body: Buffer): Answers | null {
  const answers = parsed(body);
  if (!isObject(answers)) return null;
  const { backlogMs, groups } = answers;
  const isGroup = (ages: unknown): boolean => Array.isArray(ages) && ages.every((age) => Array.isArray(age));
  if (!Array.isArray(groups) || !groups.every(isGroup)) return null;
  return { backlogMs: typeof backlogMs === 'number' ? backlogMs : null, groups: groups as Answers['groups'] };
}

function parsed(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    return undefined;
  }
}
