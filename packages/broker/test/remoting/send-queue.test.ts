import type { Buffer } from 'node:buffer';
import test from 'ava';
import { ManualClock } from '@ledgermq/harness';
import { silentLogger } from '@ledgermq/platform';
import { CommandFlag, createRequest, HELD_BACK_FLAG, ResponseCode } from '@ledgermq/protocol';
import { MessageCounters } from '../../src/metrics/message-counters.ts';
import { FairQueue } from '../../src/remoting/overload/fair-queue.ts';
import { SendQueue } from '../../src/remoting/overload/send-queue.ts';
import { RequestContext } from '../../src/remoting/request/request-context.ts';
import { MemoryGroup } from '../memory-group.ts';
import { RecordingConnection } from '../recording-connection.ts';

const MIB = 2 ** 20;
const SIZE = 16_384;
/** 4 MiB/s are 256 sends per second. */
const SLOW_DISK = (bytes: number): number => 2 + (bytes / (4 * MIB)) * 1_000;

class Client extends RecordingConnection {
  hasTasks = false;
  readonly sends: Send[] = [];

  override write(_frame: Buffer): void {}
}

interface Send {
  readonly context: RequestContext;
  outcome: 'stored' | 'busy' | 'retried' | null;
  ms: number;
  remark?: string | null;
}

/** The queue in front of a log that syncs everything that has gathered, one sync at a time. */
class Master {
  readonly clock = new ManualClock();
  readonly counters = new MessageCounters(this.clock);
  readonly queue: SendQueue;
  readonly log: Send[] = [];
  syncMs: (bytes: number) => number;
  memoryBytes = 128 * MIB;
  stored = 0;
  readonly #group = { faults: new MemoryGroup().faults, proposalCount: 0, appliedEnd: 0 };
  #syncing = false;

  constructor(syncMs: (bytes: number) => number, waitMs = 2_000) {
    this.syncMs = syncMs;
    const pendingBytes = (): number => (this.log.length - this.stored) * SIZE;
    const memoryUsage = (): number => (this.queue.bytes + pendingBytes()) / this.memoryBytes;
    this.queue = new SendQueue({
      ...this,
      pendingBytes,
      memoryUsage,
      waitMs,
      logger: silentLogger,
    });
  }

  send(
    client: Client,
    count = 1,
    { oneway = false, reachesLog = true, failsIfRefused = true, flag = 0, language = 'JAVA' } = {},
  ): void {
    for (let i = 0; i < count; i += 1) {
      const identity = { ...createRequest(310, {}), language, flag: oneway ? CommandFlag.oneway : flag };
      const context = new RequestContext(this.#group, client, identity, this.clock.monotonic());
      const send: Send = { context, outcome: null, ms: 0 };
      context.onRetry(() => (send.outcome = 'retried'));
      context.onResponse((code, remark) => {
        send.remark = remark;
        send.outcome = code === ResponseCode.SYSTEM_BUSY ? 'busy' : 'stored';
        send.ms = this.clock.monotonic() - context.arrivedAt;
      });
      client.sends.push(send);
      const queued = {
        context,
        bytes: SIZE,
        failsIfRefused,
        hasFixedTimeout: language === 'GO',
        execute: () => (reachesLog ? this.#append(send) : (this.#group.proposalCount += 1)),
      };
      if (!this.queue.tryAdmit(queued)) this.queue.push(queued);
    }
  }

  /** Calls `each` every 10 ms. */
  run(ms: number, each: (tick: number) => void = () => undefined): void {
    for (let tick = 0; tick < ms / 10; tick += 1) {
      each(tick);
      this.clock.advance(10);
      this.clock.endTurn();
    }
  }

  #append(send: Send): void {
    this.#group.proposalCount += 1;
    this.log.push(send);
    this.#sync();
  }

  #sync(): void {
    if (this.#syncing || this.stored === this.log.length) return;
    const sends = this.log.slice(this.stored);
    this.#syncing = true;
    this.clock.setTimer(this.syncMs(sends.length * SIZE), () => {
      this.#syncing = false;
      this.stored += sends.length;
      for (const { context } of sends) context.respond(ResponseCode.SUCCESS);
      this.#sync();
    });
  }
}

const count = ({ sends }: Client, outcome: Send['outcome']): number =>
  sends.filter((one) => one.outcome === outcome).length;
const slowest = ({ sends }: Client): number => sends.reduce((ms, one) => Math.max(ms, one.ms), 0);

for (const perTick of [3, 5, 25]) {
  test(`${perTick}00 sends a second on a disk for 256: it stays busy, all are answered in time and in order, and a light client passes`, (t) => {
    const master = new Master(SLOW_DISK);
    const [heavy, light] = [new Client(), new Client()];
    master.memoryBytes = 32 * MIB;
    master.run(20_000, (tick) => {
      master.send(heavy, perTick);
      if (tick % 100 === 0) master.send(light);
    });
    t.true(master.stored > 0.93 * 256 * 20, `${master.stored}`);
    t.true(master.counters.sendWaits.overload()!.refused > 0);
    master.run(6_000);
    t.is(master.counters.sendWaits.overload(), null);
    t.is(count(heavy, null), 0);
    t.true(slowest(heavy) < 3_000, `${slowest(heavy)}`);
    t.is(count(light, 'stored'), 20);
    t.true(slowest(light) < 1_500, `${slowest(light)}`);
    const stored = heavy.sends.filter(({ outcome }) => outcome === 'stored');
    t.true(
      master.log.filter(({ context }) => context.connection === heavy).every((one, i) => one === stored[i]),
    );
  });
}

test('a burst of four seconds is stored whole, and is no overload', (t) => {
  const master = new Master(SLOW_DISK);
  const client = new Client();
  master.send(client, 1_024);
  master.run(4_500);
  t.is(count(client, 'stored'), 1_024);
  t.is(master.counters.sendWaits.overload(), null);
});

test('a burst of 32 MiB waits for a client with a long timeout, and a light client passes', (t) => {
  const master = new Master(SLOW_DISK);
  const [client, light] = [new Client(), new Client()];
  master.send(client, 2_048);
  master.run(10_000, (tick) => master.send(light, tick % 10 === 0 ? 1 : 0));
  t.is(count(client, 'stored'), 2_048);
  t.is(count(light, 'busy'), 0);
  t.true(slowest(light) < 1_500, `${slowest(light)}`);
});

for (const [cause, perTick, failsIfRefused] of [
  ['much load follows it', 2, true],
  ['its client retries', 0, false],
] as const) {
  test(`the rest of such a burst is refused in time if ${cause}`, (t) => {
    const master = new Master(SLOW_DISK);
    const client = new Client();
    master.send(client, 2_048, { failsIfRefused });
    master.run(10_000, () => master.send(client, perTick));
    t.true(count(client, 'busy') > 1_000);
    t.true(slowest(client) < 3_000, `${slowest(client)}`);
  });
}

test('load that a gateway cuts off after two seconds is no burst', (t) => {
  const master = new Master(SLOW_DISK);
  const client = new Client();
  master.run(2_000, () => master.send(client, 10));
  master.run(3_000);
  t.is(count(client, null), 0);
  t.true(slowest(client) < 3_000, `${slowest(client)}`);
});

test('the rest of such a burst is refused when the log stops', (t) => {
  const master = new Master(SLOW_DISK);
  const client = new Client();
  master.send(client, 2_048);
  master.run(3_000);
  master.syncMs = () => 1e9;
  master.run(3_000);
  t.is(count(client, 'busy'), 2_048 - master.log.length);
});

/** Tops the pending sends of a client up to `inFlight`, by at most `perTick`, until it has sent `total`. */
function topUp(
  master: Master,
  client: Client,
  inFlight: number,
  total: number,
  { perTick = Infinity, ...options }: { perTick?: number; flag?: number; language?: string } = {},
): void {
  master.send(
    client,
    Math.min(perTick, inFlight - count(client, null), total - client.sends.length),
    options,
  );
}

for (const [clients, inFlight, perTick] of [
  [1, 1_000, Infinity],
  [1, 2_000, Infinity],
  [1, 1_000, 8],
  [20, 50, Infinity],
] as const) {
  test(`an import is stored whole: ${clients} × ${inFlight} sends in flight, up to ${perTick} new ones in 10 ms`, (t) => {
    const master = new Master(SLOW_DISK);
    const importers = Array.from({ length: clients }, () => new Client());
    master.run(12_500, () => {
      for (const client of importers) topUp(master, client, inFlight, 3_000 / clients, { perTick });
    });
    t.is(master.stored, 3_000);
  });
}

test('an import is stored beside a client that sends too much, which is refused in time', (t) => {
  const [master, importer, heavy] = [new Master(SLOW_DISK), new Client(), new Client()];
  master.run(13_000, () => {
    topUp(master, importer, 1_000, 1_500);
    master.send(heavy, 5);
  });
  t.is(count(importer, 'stored'), 1_500);
  t.true(slowest(heavy) < 3_000, `${slowest(heavy)}`);
});

test('an import survives a pause of its own, and one of the disk', (t) => {
  const [master, client] = [new Master(SLOW_DISK), new Client()];
  master.run(6_000, () => topUp(master, client, 1_000, 4_000));
  master.run(1_000);
  master.run(2_000, () => topUp(master, client, 1_000, 4_000, { perTick: 5 }));
  master.syncMs = () => ((master.syncMs = SLOW_DISK), 3_000);
  master.run(11_000, () => topUp(master, client, 1_000, 4_000));
  t.is(count(client, 'stored'), 4_000);
});

for (const [cause, options] of [
  ['a gateway holds back more', { flag: HELD_BACK_FLAG }],
  ['they are those of a Go client', { language: 'GO' }],
] as const) {
  test(`a constant number of pending sends is refused in time if ${cause}`, (t) => {
    const [master, client] = [new Master(SLOW_DISK), new Client()];
    master.run(8_000, () => topUp(master, client, 1_000, Infinity, options));
    t.true(slowest(client) < 3_000, `${slowest(client)}`);
  });
}

test('load that only the memory limit keeps constant is refused in time', (t) => {
  const [master, client] = [new Master(SLOW_DISK), new Client()];
  master.memoryBytes = 16 * MIB;
  master.run(8_000, () => master.send(client, 25));
  t.true(slowest(client) < 3_000, `${slowest(client)}`);
});

test('a client that replaces sends after a timeout of 3 s is refused in time from then on', (t) => {
  const [master, client] = [new Master(SLOW_DISK), new Client()];
  const isAwaited = ({ outcome, context }: Send): boolean =>
    outcome === null && master.clock.monotonic() - context.arrivedAt < 3_000;
  master.run(10_000, () => master.send(client, 1_000 - client.sends.filter(isAwaited).length));
  const lastLate = client.sends.findLast(({ ms }) => ms >= 3_000)?.context.arrivedAt ?? Infinity;
  const first = client.sends[0]?.context.arrivedAt ?? 0;
  t.true(lastLate - first < 1_000, `${lastLate - first}`);
});

test('a client that closes its connection at a timeout is refused in time on the next', (t) => {
  const [master, first, second] = [new Master(SLOW_DISK), new Client(), new Client()];
  master.run(3_000, () => topUp(master, first, 1_000, Infinity));
  first.close();
  master.run(8_000, () => topUp(master, second, 1_000, Infinity));
  t.true(slowest(second) < 3_000, `${slowest(second)}`);
});

for (const [waitMs, language, fromMs, toMs] of [
  [200, 'JAVA', 2_000, 3_000],
  [5_000, 'JAVA', 5_000, 6_000],
  [5_000, 'GO', 2_000, 3_000],
] as const) {
  test(`with waitTimeMillsInSendQueue=${waitMs}, sends of ${language} wait for ${fromMs} ms under overload`, (t) => {
    const [master, client] = [new Master(SLOW_DISK, waitMs), new Client()];
    master.run(9_000, () => master.send(client, 10, { language }));
    const refused = client.sends.filter(({ outcome }) => outcome === 'busy');
    t.true(refused.every(({ ms }) => ms >= fromMs) && slowest(client) < toMs, `${slowest(client)}`);
    t.regex(refused[0]?.remark ?? '', /^\[OVERLOAD\]system busy, too many requests are waiting to be stored/);
    t.is(refused[0]?.remark?.includes('waitTimeMillsInSendQueue'), language !== 'GO');
  });
}

test('the rest of a much longer burst is refused after two seconds', (t) => {
  const master = new Master(SLOW_DISK);
  const client = new Client();
  master.send(client, 3_000);
  master.run(3_000);
  t.deepEqual([count(client, null), count(client, 'busy')], [0, 3_000 - master.log.length]);
});

for (const quickMs of [0, 200]) {
  test(`syncs of 400 ms that begin after ${quickMs} ms of load do not limit the sends in the log`, (t) => {
    const master = new Master(() => 20);
    const client = new Client();
    const refill = (): void => master.send(client, 400 - (client.sends.length - master.stored));
    master.run(quickMs, refill);
    master.syncMs = () => 400;
    master.run(8_000, refill);
    const before = master.stored;
    master.run(8_000, refill);
    t.true(master.stored - before >= 0.95 * 400 * 10, `${master.stored - before}`);
    t.is(count(client, 'busy'), 0);
  });
}

test('one-way sends pause their connection, and are stored however long they wait, also after it has closed', (t) => {
  const master = new Master(() => 5_000);
  const client = new Client();
  while (!master.queue.pausesOneway(client)) master.send(client, 1, { oneway: true });
  t.true(master.queue.count > 0 && master.queue.bytes < MIB);
  t.false(master.queue.pausesOneway(new Client()));
  client.close();
  master.run(20_000);
  t.is(master.stored, client.sends.length);
});

test('the waiting sends of a closed connection are dropped', (t) => {
  const master = new Master(SLOW_DISK);
  const client = new Client();
  master.send(client, 200);
  const admitted = master.log.length;
  client.close();
  master.run(1_000);
  t.deepEqual([master.log.length, master.queue.bytes], [admitted, 0]);
});

test('sends that never get a response hold up others for one second', (t) => {
  const master = new Master(SLOW_DISK);
  const client = new Client();
  master.send(new Client(), 61, { reachesLog: false });
  master.send(client);
  master.run(900);
  t.is(master.stored, 0);
  master.run(200);
  t.is(count(client, 'stored'), 1);
});

test('a waiting send does not overtake the postponed batch of its connection, and other clients go on', (t) => {
  const master = new Master(SLOW_DISK);
  const [batching, other] = [new Client(), new Client()];
  master.send(other, 100);
  master.send(batching);
  batching.hasTasks = true;
  master.run(1_000);
  t.deepEqual([count(other, 'stored'), count(batching, 'stored')], [100, 0]);
  batching.hasTasks = false;
  master.run(100);
  t.is(count(batching, 'stored'), 1);
});

test('a former master hands back all that waits', (t) => {
  const master = new Master(SLOW_DISK);
  const client = new Client();
  master.send(client, 200);
  master.queue.handBack();
  master.run(3_000);
  t.deepEqual([count(client, 'stored'), count(client, 'retried'), master.queue.bytes], [61, 139, 0]);
});

test('a master that stops stores the one-way sends that wait, and hands back the others', (t) => {
  const master = new Master(SLOW_DISK);
  const [waiting, oneway] = [new Client(), new Client()];
  master.send(waiting, 100);
  master.send(oneway, 10, { oneway: true });
  master.queue.flush();
  master.send(oneway, 5, { oneway: true });
  t.deepEqual([master.log.length, count(waiting, 'retried')], [76, 39]);
});

test('a client with rare large sends gets its share beside fifty busy ones', (t) => {
  const queue = new FairQueue<number, { load: number }>();
  for (let i = 0; i < 5_000; i += 1) queue.push(i % 50, { load: SIZE });
  const takenBefore = (item: { load: number }): number => {
    queue.push(50, item);
    let taken = 0;
    while (queue.take(() => true) !== item) taken += 1;
    return taken;
  };
  for (let i = 0; i < 2_000; i += 1) queue.take(() => true);
  t.true(takenBefore({ load: MIB / 2 }) <= 50);
  t.true(takenBefore({ load: MIB / 2 }) > 1_000, 'the first has used up what was saved');
});

test('the quick commits after a late one do not open the window', (t) => {
  const master = new Master(() => 1e9);
  const { clock, log } = master;
  master.send(new Client(), 600);
  let inLogMax = 0;
  // The disk stores 15 sends in 120 ms. The first commit is reported only just before the second.
  for (const [ms, sends] of [
    [480, 15],
    [10, 46],
    [120, 15],
  ] as const) {
    clock.advance(ms);
    for (const { context } of log.slice(master.stored, (master.stored += sends)))
      context.respond(ResponseCode.SUCCESS);
    clock.endTurn();
    inLogMax = Math.max(inLogMax, log.length - master.stored);
  }
  t.true(inLogMax < 80, `${inLogMax}`);
});

for (const [failsIfRefused, stored] of [
  [true, 'all'],
  [false, 'those of one second'],
] as const) {
  test(`of the repeated sends of a client that ${failsIfRefused ? 'gives up' : 'retries'}, ${stored} are stored`, (t) => {
    const [master, client] = [new Master(SLOW_DISK), new Client()];
    master.send(client, 1_200, { failsIfRefused, flag: CommandFlag.repeated });
    master.run(failsIfRefused ? 5_500 : 1_800);
    const outcomes = new Set(client.sends.map(({ outcome }) => outcome));
    t.deepEqual([...outcomes], failsIfRefused ? ['stored'] : ['stored', 'busy']);
    t.true(master.stored >= 256);
  });
}

test('repeated sends that return to their client do not fail the burst of another', (t) => {
  const [master, retrying, stock] = [new Master(SLOW_DISK), new Client(), new Client()];
  master.send(retrying, 400, { failsIfRefused: false, flag: CommandFlag.repeated });
  master.send(stock, 700);
  master.run(5_000);
  t.true(retrying.sends.some(({ outcome }) => outcome === 'busy'));
  t.true(stock.sends.every(({ outcome }) => outcome === 'stored'));
});
