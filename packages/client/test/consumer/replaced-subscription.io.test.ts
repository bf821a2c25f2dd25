import test from 'ava';
import {
  Consumer,
  DefaultLitePullConsumer,
  MessageSelector,
  SimpleConsumer,
  Worker,
} from '../../src/index.ts';
import { startFakeCluster } from '../fake-cluster.ts';
import { RecordingLogger } from '../recording-logger.ts';

const [first, second] = [(): void => undefined, (): void => undefined];

/** The message of the error; empty if there is none. */
function refusalOf(subscribe: (options: { logger: false }) => unknown): string {
  try {
    subscribe({ logger: false });
    return '';
  } catch (error) {
    return (error as Error).message;
  }
}

test('a second subscribe before the start is an error with the right code, in every consumer', (t) => {
  const withHandlers =
    /^a consumer has one .*only 'paid' selects would be skipped.*subscribe\('orders', 'paid \|\| refunded', \(message, context\) => \(message.tags === 'paid' \? first : second\)[^\n]*$/;
  t.regex(
    refusalOf((options) =>
      new Worker('g', options).subscribe('orders', 'paid', first).subscribe('orders', 'refunded', second),
    ),
    withHandlers,
  );
  t.regex(
    refusalOf((options) =>
      new Consumer('g', options).subscribe('orders', 'paid', first).subscribe('orders', 'refunded', second),
    ),
    withHandlers,
  );
  const plain = /subscribe\('orders', 'paid \|\| refunded'\)/;
  t.regex(
    refusalOf((options) =>
      new SimpleConsumer('g', options).subscribe('orders', 'paid').subscribe('orders', 'refunded'),
    ),
    plain,
  );
  t.regex(
    refusalOf((options) =>
      new DefaultLitePullConsumer('g', options).subscribe('orders', 'paid').subscribe('orders', 'refunded'),
    ),
    plain,
  );
});

test('the error fits other selectors, and a call that changes nothing gets none', (t) => {
  const twice = (one: string | MessageSelector, other: string | MessageSelector, handler = second): string =>
    refusalOf((options) =>
      new Worker('g', options).subscribe('orders', one, first).subscribe('orders', other, handler),
    );
  t.regex(twice('*', '*'), /the first handler would never be called/);
  t.regex(twice('*', 'paid'), /subscribe\('orders', '\*', handler\)/);
  t.regex(
    twice('paid', MessageSelector.bySql('amount > 5')),
    /bySql\(.*\(TAGS IN \('paid'\)\) OR \(amount > 5\)/,
  );
  t.regex(twice('paid', 'refunded', first), /'paid \|\| refunded', handler/);
  t.is(twice('paid', 'paid', first), '');
});

test('a running consumer changes its selector, but not its handler', async (t) => {
  const { namesrvAddr } = await startFakeCluster(t, { topics: { Orders: 1 } });
  const logger = new RecordingLogger();
  await using consumer = await new Consumer('g', { namesrvAddr, logger })
    .subscribe('Orders', 'paid', first)
    .start();
  t.throws(() => consumer.subscribe('Orders', 'refunded', second), {
    code: 'ERR_MQ_BAD_OPTIONS',
    message: /only 'paid' selects/,
  });
  consumer.subscribe('Orders', 'refunded', first);
  t.deepEqual(logger.lines, []);
});
