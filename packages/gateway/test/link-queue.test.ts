import { RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import { IDLE_OPENING_MAX, LinkQueue, OPENING_MAX, Urgency, urgencyOf } from '../src/relay/link-queue.ts';

/** A node that serves the links in the order in which they were dialled. */
function world() {
  const queue = new LinkQueue();
  const opening: { name: string; dial: () => void }[] = [];
  const add = (name: string, urgency: Urgency, count = 1): void => {
    for (let i = 0; i < count; i += 1) {
      const dial = (): void => void opening.push({ name, dial });
      queue.add(dial, urgency);
    }
  };
  const serve = (): string | undefined => {
    const first = opening.shift();
    if (first !== undefined) queue.remove(first.dial);
    return first?.name;
  };
  return { opening, add, serve };
}

const urgencyOfCode = (code: number): Urgency => urgencyOf({ code, oneway: false });

test('long polls move although the heartbeats of a fleet are as many as the node accepts', (t) => {
  const { add, serve } = world();
  add('poll', urgencyOfCode(RequestCode.PULL_MESSAGE), 400);
  const served = Array.from({ length: 400 }, (_, i) => {
    add('routine', urgencyOfCode(i % 2 ? RequestCode.HEART_BEAT : RequestCode.GET_CONSUMER_LIST_BY_GROUP));
    return serve();
  });
  t.deepEqual(new Set(served), new Set(['poll']));
});

test('an acknowledgement overtakes the long polls that wait, and a send does not wait at all', (t) => {
  const { opening, add, serve } = world();
  add('poll', urgencyOfCode(RequestCode.POP_MESSAGE), 400);
  add('ack', urgencyOfCode(RequestCode.ACK_MESSAGE));
  add('send', urgencyOfCode(RequestCode.SEND_MESSAGE_V2));
  serve();
  t.deepEqual(
    opening.slice(OPENING_MAX - 1).map(({ name }) => name),
    ['send', 'ack'],
  );
});

test('idle clients keep the accept queue short, and all of them move in the end', (t) => {
  const { opening, add, serve } = world();
  add('idle', Urgency.idle, 400);
  add('poll', Urgency.listens, 100);
  t.is(
    opening.findIndex(({ name }) => name === 'poll'),
    IDLE_OPENING_MAX,
  );
  let served = 0;
  while (serve() !== undefined) served += 1;
  t.is(served, 500);
});
