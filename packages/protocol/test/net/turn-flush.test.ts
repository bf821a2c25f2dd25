import { Buffer } from 'node:buffer';
import test from 'ava';

import { createRequest, encodeCommand } from '../../src/frame/command.ts';
import { RequestCode } from '../../src/frame/request-code.ts';
import { TurnWorld, requests } from './turn-world.ts';

const MIB = 1024 * 1024;
const PEERS = 60;

/** The beginning of a frame of 16 MB. */
function unfinished(bytes: number): Buffer {
  const begun = Buffer.alloc(bytes);
  begun.writeInt32BE(16_000_000, 0);
  return begun;
}

test('incomplete frames of many peers are read in small parts per iteration, and all arrive', (t) => {
  const world = new TurnWorld();
  const sockets = Array.from({ length: PEERS }, () => world.connect(() => 0));
  for (const socket of sockets) socket.unread = unfinished(2 * MIB);
  const first = world.turn().bytes;
  t.true(first < MIB + PEERS * 65_536, `${first} bytes in the first turn`);
  let turns = 1;
  while (sockets.some(({ unread }) => unread.length > 0)) {
    const { bytes } = world.turn();
    t.true(bytes <= 2 * MIB, `${bytes} bytes in a later one`);
    turns += 1;
    t.true(turns < 1_000, 'reading goes on');
  }
});

test('a single request starts in the iteration in which it arrives, even with thousands of others', (t) => {
  const world = new TurnWorld();
  const sockets = Array.from({ length: PEERS }, () => world.connect(() => 0.25));
  for (const socket of sockets) socket.unread = requests(400);
  for (let i = 0; i < 10; i += 1) t.true(world.turn().ms < 20);
  let begun = -1;
  const other = world.connect(
    () => 0.25,
    (now) => {
      begun = now;
    },
  );
  other.unread = requests(1);
  const from = world.now;
  world.turn();
  t.is(begun, from);
  t.true(sockets.every(({ paused }) => paused));
});

test('a waiting request starts before other peers get a second share', (t) => {
  const world = new TurnWorld();
  const sockets = Array.from({ length: PEERS }, () => world.connect(() => 0.25));
  for (const socket of sockets) socket.unread = requests(1_000);
  // Enough iterations to serve every peer.
  for (let i = 0; i < 2 * PEERS; i += 1) world.turn();
  let begun = -1;
  const busy = world.connect(() => 12);
  const other = world.connect(
    () => 0.25,
    (now) => {
      begun = now;
    },
  );
  // When the other request is read, there is no time left in this turn.
  busy.unread = requests(1);
  other.unread = requests(1);
  const from = world.now;
  world.turn();
  t.true(begun >= from && begun < from + 14, `${begun - from} ms`);
});

/** The time until the last request of a peer starts, after each of 2,000 other peers has made one with the other code. */
function waitMs(codes: readonly number[], otherCode: number): number {
  const world = new TurnWorld();
  const frame = (of: number): Buffer => encodeCommand(createRequest(of, {}, Buffer.alloc(0), 1));
  for (let i = 0; i < 2_000; i += 1) world.connect(() => 0.5).unread = frame(otherCode);
  const starts: number[] = [];
  world.connect(
    () => 1.5,
    (now) => starts.push(now),
  ).unread = Buffer.concat(codes.map(frame));
  while (starts.length < codes.length) world.turn();
  return Math.max(...starts);
}

test('a send does not wait for the heartbeats of thousands of peers, nor a pull for their sends', (t) => {
  const { SEND_MESSAGE_V2: send, HEART_BEAT: heartbeat, PULL_MESSAGE: pull } = RequestCode;
  t.true(waitMs([send], heartbeat) < 30);
  t.true(waitMs([heartbeat, send, send], heartbeat) < 30, 'as on a new link of a gateway');
  t.true(waitMs([pull], send) < 30);
  t.true(waitMs([pull], heartbeat) >= 1_000, 'equals keep their order');
});

test('each waiting peer gets a share before the first one gets another', (t) => {
  const world = new TurnWorld();
  const served = Array.from({ length: 8 }, () => 0);
  const sockets = served.map((_, i) =>
    world.connect(
      () => 0.25,
      () => {
        served[i] = (served[i] ?? 0) + 1;
      },
    ),
  );
  for (const socket of sockets) socket.unread = requests(200);
  world.turn();
  const [first = 0] = served;
  for (let i = 0; i < 20; i += 1) world.turn();
  const others = served.slice(1);
  t.true(Math.max(...others) - Math.min(...others) <= 4, `${first} at once, then ${others.join(', ')}`);
  t.true(Math.min(...others) > 0);
});

test('iterations are short while connections are being accepted, because each accepts only one', (t) => {
  const world = new TurnWorld();
  const sockets = Array.from({ length: PEERS }, () => world.connect(() => 0.25));
  for (const socket of sockets) socket.unread = requests(1_000);
  for (let i = 0; i < 5; i += 1) world.turn();
  const longestOf = (turns: number): number => {
    let longest = 0;
    for (let i = 0; i < turns; i += 1) {
      world.connect(() => 0);
      longest = Math.max(longest, world.turn().ms);
    }
    return longest;
  };
  t.true(longestOf(10) <= 6, 'while peers wait for their first turn');
  const longest = longestOf(100);
  t.true(longest < 4, `${longest} ms`);
  world.turn();
  t.true(world.turn().ms >= 5);
});

test('new connections are served as fast as they are accepted, also beside other requests', (t) => {
  const world = new TurnWorld();
  const waits: number[] = [];
  const others = Array.from({ length: 5_000 }, () => world.connect(() => 0.3));
  for (let i = 0; i < 250; i += 1) {
    // More than an iteration starts while connections arrive.
    for (const other of others.splice(0, 20)) other.unread = requests(1);
    const acceptedAt = world.now;
    world.connect(
      () => 0.3,
      (now) => waits.push(now - acceptedAt),
    ).unread = requests(4);
    world.turn();
  }
  t.true(waits.length >= 4 * 245, `${waits.length} requests were started`);
  t.true(Math.max(...waits) < 50);
});

test('expensive requests get a quarter of the time, regardless of the number of peers', (t) => {
  for (const peers of [1, 8]) {
    const world = new TurnWorld();
    let costlyMs = 0;
    const cost = (): number => {
      costlyMs += 12;
      return 12;
    };
    const sockets = Array.from({ length: peers }, () => world.connect(cost));
    for (const socket of sockets) socket.unread = requests(1_000);
    while (world.now < 10_000) {
      world.turn();
      world.now += 1;
    }
    t.true(costlyMs > 2_000 && costlyMs < 3_000, `${costlyMs} ms of 10 s for ${peers} peers`);
  }
});

test('frames count as unread while they wait to be read, but not while their peers stall', (t) => {
  const world = new TurnWorld();
  const begun = encodeCommand(createRequest(310, {}, Buffer.alloc(4 * MIB))).subarray(0, 3 * MIB);
  const sockets = Array.from({ length: 20 }, () => world.connect(() => 0));
  for (const connection of world.connections) connection.rejectLargeSends(() => false);
  for (const socket of sockets) socket.unread = begun;
  world.turn();
  t.true(world.unreadBytes > 64 * MIB);
  for (let i = 0; i < 400; i += 1) world.turn();
  t.is(world.unreadBytes, 0);
});

test('rejected frames are read faster than others, within a limit for each iteration', (t) => {
  const world = new TurnWorld();
  const frame = encodeCommand(createRequest(310, {}, Buffer.alloc(4 * MIB)));
  const sockets = Array.from({ length: 20 }, () => world.connect(() => t.fail()));
  for (const connection of world.connections) connection.rejectLargeSends(() => true);
  for (const socket of sockets) socket.unread = frame;
  for (let i = 0; i < 20; i += 1) t.true(world.turn().bytes < 10 * MIB);
  t.true(sockets.every(({ unread, written }) => unread.length === 0 && written > 0));
});
