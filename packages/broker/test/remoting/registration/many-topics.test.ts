import test from 'ava';
import * as fc from 'fast-check';
import { ManualClock } from '@ledgermq/harness';
import {
  handleRequest,
  KvConfig,
  RouteTable,
  type ProcessorPorts,
  type RequestContext,
} from '@ledgermq/namesrv';
import { runAtOnce, silentLogger } from '@ledgermq/platform';
import {
  createResponse,
  decodeRegisterBrokerBody,
  defaultSubscriptionGroup,
  plainTopic,
  RequestCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { ChangedNames } from '../../../src/machine/tables/changed-names.ts';
import { SubscriptionGroupTable } from '../../../src/machine/tables/subscription-groups.ts';
import { TopicTable } from '../../../src/machine/tables/topics.ts';
import {
  NamesrvRegistration,
  namesrvRegistrationDefaults,
} from '../../../src/remoting/registration/namesrv-registration.ts';
import { RoutedTopics } from '../../../src/remoting/registration/routed-topics.ts';

const CREATION = { autoCreate: false, timestamp: 1 };
const ROUTE_LIMITS = { brokerNamesMax: 9, replicasPerBrokerMax: 9, routesMax: 1e6, nameCharsMax: 99 };

/** The tables of a broker group, its master's registration, and one name server. */
class World {
  readonly clock = new ManualClock();
  readonly topics = new TopicTable();
  readonly groups = new SubscriptionGroupTable();
  routes: RouteTable;
  readonly requests: RemotingCommand[] = [];
  /** What becomes of the next request. */
  loses: 'request' | 'response' | null = null;
  role = { brokerId: 0, masterAway: false };
  /** Called after each request. */
  onAnswer: () => void = () => undefined;
  serve: (request: RemotingCommand) => RemotingCommand = (request) => this.answer(request);
  #term = 0;
  #registration: NamesrvRegistration | null = null;
  #onClose: () => void = () => undefined;

  constructor(topicsMax = 200_000) {
    this.routes = new RouteTable({ ...ROUTE_LIMITS, topicsMax });
  }

  answer(request: RemotingCommand): RemotingCommand {
    const ports = {
      routes: this.routes,
      kv: new KvConfig({}),
      settings: { brokerExpiryMs: 120_000 },
      access: { refusal: () => null, userOf: () => null },
    };
    const context = { connectionId: 1, now: 0, asker: {}, listener: null };
    return runAtOnce(handleRequest(request, context as RequestContext, ports as unknown as ProcessorPorts));
  }

  /** Another replica with the same tables becomes master, under the address of the group. */
  elect(): void {
    void this.#registration?.stop();
    const term = (this.#term += 1);
    const topics = new RoutedTopics(this.topics, this.groups);
    const snapshot = { clusterName: 'C', brokerName: 'a', brokerAddr: 'a:1', peerAddress: '', nodeId: 'n' };
    const rest = { advertisedAddresses: [], ofGroup: true, term, topics, brokerPermission: 6 };
    this.#registration = new NamesrvRegistration(
      {
        clock: this.clock,
        logger: silentLogger,
        connect: (_, onClose) => {
          this.#onClose = onClose;
          return Promise.resolve({ request: (request) => this.#request(request), close: () => undefined });
        },
        snapshot: () => ({ ...snapshot, ...rest, ...this.role }),
        seeksMaster: () => false,
        onMaster: () => undefined,
      },
      { ...namesrvRegistrationDefaults, addresses: ['namesrv:1'] },
    );
    this.#registration.start();
  }

  restartNamesrv(): void {
    this.routes = new RouteTable();
    this.#onClose();
  }

  addGroups(prefix: string, count: number): void {
    for (let i = 0; i < count; i += 1) this.groups.put(defaultSubscriptionGroup(prefix + i), CREATION);
    this.#registration?.changed();
  }

  deleteGroups(prefix: string, count: number): void {
    for (let i = 0; i < count; i += 1) this.groups.delete(prefix + i, false, 1);
    this.#registration?.changed();
  }

  /** @param queues 0 deletes the topic */
  setTopic(name: string, queues: number): void {
    if (queues === 0) this.topics.delete(name, 1, { deleteTopic: () => undefined });
    else this.topics.put(plainTopic(name, queues, 6), CREATION);
    this.#registration?.changed();
  }

  async turns(count = 100): Promise<void> {
    for (let turn = 0; turn < count; turn += 1) {
      this.clock.endTurn();
      for (let i = 0; i < 8; i += 1) await Promise.resolve();
    }
  }

  async repeat(): Promise<void> {
    this.clock.advance(namesrvRegistrationDefaults.periodMs);
    await this.turns();
  }

  /** The topics whose routes are missing, outdated or left over. */
  wrongRoutes(): string[] {
    const wanted = new Map<string, number>();
    for (const { groupName } of this.groups.all()) wanted.set(`%RETRY%${groupName}`, 1);
    for (const { topicName, readQueueNums } of this.topics.all()) wanted.set(topicName, readQueueNums);
    return [...new Set([...wanted.keys(), ...this.routes.topics()])].filter(
      (name) => this.routes.lookup(name)?.queues[0]?.readQueueNums !== wanted.get(name),
    );
  }

  async #request(request: RemotingCommand): Promise<RemotingCommand> {
    await new Promise<void>((resolve) => this.clock.immediate(resolve));
    const { loses } = this;
    this.loses = null;
    if (loses === 'request') throw new Error('timeout');
    if (request.code === RequestCode.REGISTER_BROKER) this.requests.push(request);
    const response = this.serve(request);
    this.onAnswer();
    if (loses === 'response') throw new Error('timeout');
    return response;
  }
}

function namesIn({ body }: RemotingCommand): string[] {
  return [...decodeRegisterBrokerBody(body).topicConfigTable.keys()];
}

test('after 21,000 groups a name server gets each retry topic, and then only what changes', async (t) => {
  const world = new World();
  world.addGroups('abandoned-', 21_000);
  world.elect();
  await world.turns();
  t.deepEqual(world.wrongRoutes(), []);
  t.is(namesIn(world.requests.splice(0)[0] as RemotingCommand).length, 20_000);
  world.addGroups('new', 1);
  await world.turns();
  await world.repeat();
  t.deepEqual(world.requests.map(namesIn), [['%RETRY%new0'], []]);
  t.deepEqual(world.wrongRoutes(), []);
});

test("RocketMQ's name servers get all stored topics, and the retry topics of the groups that were used last", async (t) => {
  const world = new World();
  world.serve = (request) => createResponse(request, 0);
  for (let i = 0; i < 16_000; i += 1) world.setTopic(`t${i}`, 1);
  world.addGroups('g', 6_000);
  world.groups.passTime(1_000, ['g0']);
  world.addGroups('new', 1);
  world.elect();
  await world.turns();
  const bodies = world.requests.map(({ body }) => decodeRegisterBrokerBody(body));
  t.deepEqual(
    bodies.map(({ topicConfigTable: { size } }) => size),
    [20_000, 21_000],
  );
  t.notDeepEqual(bodies[0]?.dataVersion, bodies[1]?.dataVersion);
  const has = (name: string): boolean | undefined => bodies[1]?.topicConfigTable.has(name);
  t.deepEqual(['t15999', '%RETRY%new0', '%RETRY%g0', '%RETRY%g1'].map(has), [true, true, true, false]);
});

test('a slave lists no topics unless its master is away, and a new master keeps all routes while it sends pages', async (t) => {
  const world = new World();
  world.addGroups('g', 4_500);
  world.role = { brokerId: 1, masterAway: false };
  world.elect();
  await world.turns();
  await world.repeat();
  t.deepEqual(namesIn(world.requests.at(-1) as RemotingCommand), []);
  world.role = { brokerId: 1, masterAway: true };
  await world.repeat();
  t.deepEqual(world.wrongRoutes(), []);
  world.requests.length = 0;
  world.role = { brokerId: 0, masterAway: false };
  const wrong: string[][] = [];
  world.onAnswer = () => wrong.push(world.wrongRoutes());
  world.deleteGroups('g', 1);
  await world.turns();
  t.deepEqual(wrong, [['%RETRY%g0'], ['%RETRY%g0'], []]);
});

test('a full name server still takes changes, and gets the rest once it has room', async (t) => {
  const world = new World(2_500);
  world.elect();
  await world.turns();
  world.addGroups('a', 1_000);
  world.addGroups('b', 2_000);
  await world.turns();
  world.requests.length = 0;
  await world.repeat();
  t.deepEqual([world.wrongRoutes().length, world.requests.length], [500, 1]);
  world.deleteGroups('a', 1_000);
  await world.turns();
  await world.repeat();
  t.deepEqual(world.wrongRoutes(), []);
});

test('a name server that asks for all topics after every page does not keep the master busy', async (t) => {
  const world = new World();
  world.addGroups('g', 2_500);
  world.elect();
  await world.turns();
  world.serve = (request) =>
    request.extFields['changesSince'] === undefined
      ? world.answer(request)
      : createResponse(request, 1, { extFields: { allTopicsNeeded: 'true' } });
  world.requests.length = 0;
  await world.repeat();
  t.is(world.requests.length, 5);
});

test('routes follow the tables through lost registrations, restarts and elections', async (t) => {
  const name = fc.constantFrom('T', 'U', '%RETRY%a0', '%RETRY%b0');
  const prefix = fc.constantFrom('a', 'b');
  const count = fc.constantFrom(1, 450, 2_100);
  const act = fc.oneof(
    fc.tuple(name, fc.nat(2)).map((args) => (world: World) => world.setTopic(...args)),
    fc.tuple(prefix, count).map((args) => (world: World) => world.addGroups(...args)),
    fc.tuple(prefix, count).map((args) => (world: World) => world.deleteGroups(...args)),
    name.map((topic) => (world: World) => world.routes.deleteTopic(topic, null)),
    fc.constantFrom<((world: World) => void)[]>(
      (world) => (world.loses = 'request'),
      (world) => (world.loses = 'response'),
      (world) => world.restartNamesrv(),
      (world) => world.elect(),
      (world) => world.groups.changes.replaced(),
      (world) => world.clock.advance(1_000),
    ),
  );
  const steps = fc.array(fc.tuple(act, fc.nat(4)), { minLength: 8, maxLength: 20 });
  const property = fc.property(steps, async (acts) => {
    const world = new World();
    world.addGroups('a', 2_100);
    world.addGroups('kept', 1);
    world.elect();
    const routed = new Set<RouteTable>();
    world.onAnswer = () => {
      if (world.routes.lookup('%RETRY%kept0') !== null) routed.add(world.routes);
      else t.false(routed.has(world.routes), 'a route has disappeared');
    };
    for (const [perform, turns] of acts) {
      perform(world);
      await world.turns(turns);
    }
    world.loses = null;
    await world.turns();
    await world.repeat();
    return world.wrongRoutes().length === 0;
  });
  await t.notThrowsAsync(fc.assert(property, { seed: 106, numRuns: 15 }));
});

test('changed names are known up to a limit, and not across a restore', (t) => {
  const names = new ChangedNames();
  for (let i = 0; i <= 32_768; i += 1) names.add(String(i));
  t.is(names.since(0), null);
  t.is(names.since(1)?.[0], '1');
  t.deepEqual(names.since(32_767), ['32767', '32768']);
  const { position } = names;
  names.replaced();
  t.deepEqual([names.since(position), names.since(names.position)], [null, []]);
});
