/** Runs some clients of a fleet. Each line of its input is a `MembersOrder`, which it answers with the `Counts` since the last one. */
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { Tally, type FleetMember, type MemberSpec } from './fleet-member.ts';
import { memberOf } from './members.ts';

export type MembersOrder =
  /** Starts these clients evenly over this time. */
  | { readonly start: readonly MemberSpec[]; readonly overMs: number }
  /** Replaces each client by a new one, evenly over this time. */
  | { readonly restartOverMs: number }
  | { readonly stop: true }
  | { readonly count: true };

const LENGTH_BYTES = 4;
const tally = new Tally();
let running: { readonly spec: MemberSpec; member: FleetMember }[] = [];

async function evenly<Item>(
  items: readonly Item[],
  ms: number,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  await Promise.all(items.map((item, at) => delay((at * ms) / items.length).then(() => work(item))));
}

async function obey(order: MembersOrder): Promise<void> {
  if ('start' in order) {
    await evenly(order.start, order.overMs, (spec) => {
      const member = memberOf(spec, tally);
      running.push({ spec, member });
      return member.start();
    });
  } else if ('restartOverMs' in order) {
    await evenly(running, order.restartOverMs, async (one) => {
      await one.member.stop();
      one.member = memberOf(one.spec, tally);
      await one.member.start();
    });
  } else if ('stop' in order) {
    await Promise.all(running.map(({ member }) => member.stop()));
    running = [];
  }
}

/** Counts what any client writes, whatever its release. A frame begins with its length, which no client divides between writes. */
function countFrames(): void {
  const rests = new WeakMap<Socket, number>();
  const write = Reflect.get(Socket.prototype, 'write') as (...args: unknown[]) => boolean;
  Socket.prototype.write = function (this: Socket, ...args: unknown[]): boolean {
    const [bytes] = args;
    if (Buffer.isBuffer(bytes)) {
      let at = rests.get(this) ?? 0;
      for (; at < bytes.length; at += LENGTH_BYTES + bytes.readUInt32BE(at)) tally.frame();
      rests.set(this, at - bytes.length);
    }
    return write.apply(this, args);
  };
}

countFrames();
for await (const line of createInterface({ input: process.stdin })) {
  await obey(JSON.parse(line) as MembersOrder);
  console.log(JSON.stringify(tally.take()));
}
process.exit(0);
