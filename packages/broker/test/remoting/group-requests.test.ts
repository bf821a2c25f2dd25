import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { ManualClock } from '@ledgermq/harness';
import {
  createResponse,
  KEY_QUESTION,
  RequestCode,
  ResponseCode,
  type KeyAnswer,
  type KeyQuestion,
} from '@ledgermq/protocol';
import { GroupRequests } from '../../src/remoting/group-requests.ts';
import { decodeKeyAnswer, encodeKeyAnswer } from '../../src/remoting/key-answers.ts';
import { GONE } from '../../src/service/keys/other-groups.ts';
import { FakeMaster, withTopic } from '../server-fixture.ts';

const ADDRESSES = ['n1:10911', 'n2:10911', 'n3:10911'];
const ABOUT_MOVE: KeyQuestion = { topic: 'T', epoch: 0, group: null, isMoving: true };
const FOR_FILTERS: KeyQuestion = { ...ABOUT_MOVE, filtersOf: 'billing', hasFilters: false };

/** A replica of broker-a that asks broker-b. */
class Asker {
  readonly clock = new ManualClock();
  readonly master = new FakeMaster();
  readonly #requests = new GroupRequests({
    brokerName: 'broker-a',
    masterClient: this.master,
    addresses: { reach: () => [...ADDRESSES] },
    clusterView: () => ({
      version: 1,
      nodes: [],
      groups: [
        {
          brokerName: 'broker-b',
          advertisedAddress: null,
          preferredLeader: null,
          state: 'active',
          members: [],
        },
      ],
    }),
    clock: this.clock,
  });

  ask(question: KeyQuestion = FOR_FILTERS): Promise<KeyAnswer | null> {
    return this.#requests.ask('broker-b', question);
  }

  async pass(seconds: number): Promise<void> {
    await turn();
    for (let second = 0; second < seconds; second += 1) {
      this.clock.advance(1_000);
      await turn();
    }
  }

  async respond(from: number): Promise<void> {
    for (const sent of this.master.forwarded.slice(from))
      sent.answer(createResponse(sent.command, ResponseCode.SUCCESS, encodeKeyAnswer('broker-b', GONE)));
    await turn();
  }
}

test('a busy broker group gets no further questions for filters until it has caught up', async (t) => {
  const asker = new Asker();
  for (let round = 0; round < 3; round += 1) {
    const answer = asker.ask();
    await asker.pass(5);
    t.is(await answer, null);
  }
  t.is(asker.master.forwarded.length, ADDRESSES.length);
  const answer = asker.ask();
  await asker.respond(0);
  await asker.respond(ADDRESSES.length);
  t.not(await answer, null);
});

test('prompts and other questions are sent although questions for filters are overdue', async (t) => {
  const asker = new Asker();
  void asker.ask();
  await asker.pass(5);
  void asker.ask({ ...FOR_FILTERS, hasFilters: true });
  void asker.ask(ABOUT_MOVE);
  t.is(asker.master.forwarded.length, ADDRESSES.length + 2);
});

test('one silent replica holds up no later question for filters', async (t) => {
  const asker = new Asker();
  const first = asker.ask();
  await asker.pass(1);
  await asker.respond(1);
  t.not(await first, null);
  void asker.ask();
  t.is(asker.master.forwarded[2]?.address, ADDRESSES[1]);
});

test('the answer to a question for filters does not list all groups of the topic', (t) => {
  const fixture = withTopic();
  const answerTo = (question: KeyQuestion): KeyAnswer =>
    decodeKeyAnswer(fixture.ask(RequestCode.LEDGERMQ_COMPARE_KEYS, KEY_QUESTION.encode(question)));
  t.deepEqual(answerTo(ABOUT_MOVE).consumers, []);
  t.like(answerTo(FOR_FILTERS), { consumers: null, filters: [] });
});
