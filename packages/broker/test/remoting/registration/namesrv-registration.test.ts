import test from 'ava';
import { ManualClock } from '@ledgermq/harness';
import { silentLogger } from '@ledgermq/platform';
import {
  checkRegistrationBodyCrc,
  createResponse,
  decodeRegisterBrokerBody,
  decodeRegisterBrokerHeader,
  laterMasterRefusal,
  otherClusterRefusal,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { NamesrvRegistration } from '../../../src/remoting/registration/namesrv-registration.ts';
import { RAFT_TERM_FIELD } from '../../../src/remoting/registration/registration-command.ts';
import { RoutedTopics } from '../../../src/remoting/registration/routed-topics.ts';
import { MemoryGroup } from '../../memory-group.ts';

/** A name server that confirms immediately, later, or is unavailable. */
class FakeNamesrv {
  readonly received: RemotingCommand[] = [];
  readonly unanswered: (() => void)[] = [];
  up = true;
  hold = false;
  connections = 0;
  acceptsChanges = false;
  /** The name server has lost its registrations and rejects incremental updates. */
  forgetful = false;
  /** The remark with which it refuses every registration. */
  refusal: string | null = null;
  #onClose: () => void = () => undefined;

  proven = true;

  connect(onClose: () => void): Promise<{
    request(command: RemotingCommand): Promise<RemotingCommand>;
    close(): void;
    readonly proven: boolean;
  }> {
    if (!this.up) {
      return Promise.reject(new Error('refused'));
    }
    this.connections += 1;
    this.#onClose = onClose;
    return Promise.resolve({
      request: (command) =>
        new Promise((resolve) => {
          this.received.push(command);
          const answer = (): void => {
            const lost = this.forgetful && command.extFields['changesSince'] !== undefined;
            const field = lost ? 'allTopicsNeeded' : 'acceptsPages';
            const extFields = this.acceptsChanges ? { [field]: 'true' } : {};
            const { refusal: remark } = this;
            resolve(
              remark === null
                ? createResponse(command, lost ? 1 : 0, { extFields })
                : createResponse(command, 1, { remark }),
            );
          };
          if (this.hold) {
            this.unanswered.push(answer);
          } else {
            answer();
          }
        }),
      close: () => undefined,
      proven: this.proven,
    });
  }

  die(): void {
    this.up = false;
    this.#onClose();
  }
}

interface Fixture {
  readonly clock: ManualClock;
  readonly servers: readonly [FakeNamesrv, FakeNamesrv];
  readonly registration: NamesrvRegistration;
  readonly group: MemoryGroup;
  /** What the name servers reported about the master. */
  readonly masters: string[];
  /** The terms with which the replica was fenced. */
  readonly fences: number[];
  /** A name server of another cluster, which all extra addresses lead to. */
  readonly foreign: FakeNamesrv;
  extraAddresses: string[];
  seeksMaster: boolean;
  role: { brokerId: number; term: number; brokerAddr?: string; ofGroup?: boolean };
  /** Completes the current iteration and all settled promises. */
  readonly turn: () => Promise<void>;
}

function fixture(brokerPermission = 6): Fixture {
  const clock = new ManualClock();
  const servers = [new FakeNamesrv(), new FakeNamesrv()] as const;
  const group = new MemoryGroup();
  group.addTopic('TBW102', 8, 7);
  const topics = new RoutedTopics(group.topics, group.groups);
  const made: Fixture = {
    clock,
    servers,
    group,
    masters: [],
    fences: [],
    foreign: new FakeNamesrv(),
    extraAddresses: [],
    seeksMaster: false,
    role: { brokerId: 2, term: 1 },
    registration: new NamesrvRegistration(
      {
        clock,
        logger: silentLogger,
        connect: (address, onClose) => servers[address === 'a:1' ? 0 : 1].connect(onClose),
        extra: {
          addresses: () => made.extraAddresses,
          connect: (_, onClose) => made.foreign.connect(onClose),
        },
        seeksMaster: () => made.seeksMaster,
        onMaster: (address) => made.masters.push(address),
        onLaterMaster: (term) => made.fences.push(term),
        snapshot: () => ({
          clusterName: 'DefaultCluster',
          brokerName: 'broker-a',
          brokerAddr: '127.0.0.1:10911',
          peerAddress: '127.0.0.1:40911',
          nodeId: 'n1',
          advertisedAddresses: [],
          ofGroup: false,
          masterAway: false,
          ...made.role,
          topics,
          brokerPermission,
        }),
      },
      {
        addresses: ['a:1', 'b:2'],
        firstRepeatMs: 10_000,
        periodMs: 30_000,
        requestTimeoutMs: 6_000,
        reconnectMs: 1_000,
        announceWaitMs: 1_000,
        announcementsMax: 10,
      },
    ),
    turn: async () => {
      for (let i = 0; i < 5; i += 1) {
        clock.endTurn();
        await Promise.resolve();
        await Promise.resolve();
      }
    },
  };
  return made;
}

test('a replica registers with all name servers at startup, with all its topics and its term', async (t) => {
  const { servers, registration, group, turn } = fixture();
  registration.start();
  await turn();
  for (const server of servers) {
    t.is(server.received.length, 1);
    const [command] = server.received;
    t.is(command?.code, 103);
    const header = decodeRegisterBrokerHeader(command?.extFields ?? {});
    t.is(header.brokerId, 2);
    t.is(command?.extFields[RAFT_TERM_FIELD], '1');
    const body = decodeRegisterBrokerBody(command?.body ?? Buffer.alloc(0));
    t.notThrows(() => {
      checkRegistrationBodyCrc(header, command?.body ?? Buffer.alloc(0));
    });
    t.is(body.topicConfigTable.get('TBW102')?.perm, 7);
    t.is(body.dataVersion.counter, group.topics.dataVersion.counter + group.groups.dataVersion.counter);
  }
});

test('a master is fenced by its successor', async (t) => {
  const made = fixture();
  made.role = { brokerId: 0, term: 900 };
  made.servers[1].refusal = laterMasterRefusal(5 + 2 ** 28, 900);
  made.registration.start();
  await made.turn();
  t.deepEqual(made.fences, [5 + 2 ** 28]);
});

test('a name server without the cluster secret, at which anyone can register, fences nobody', async (t) => {
  const made = fixture();
  made.role = { brokerId: 0, term: 900 };
  Object.assign(made.servers[0], { proven: false, refusal: laterMasterRefusal(5 + 2 ** 28, 900) });
  made.registration.start();
  await made.turn();
  t.is(made.servers[0].received.length, 1);
  t.deepEqual(made.fences, []);
});

test('a replica that a name server refuses for another cluster does not take its routes later', async (t) => {
  const made = fixture();
  const [shared, own] = made.servers;
  shared.refusal = otherClusterRefusal('broker-a', '10.0.0.1:10911', undefined);
  made.registration.start();
  await made.turn();
  shared.refusal = null;
  shared.die();
  shared.up = true;
  for (let period = 0; period < 3; period += 1) {
    made.clock.advance(30_000);
    await made.turn();
  }
  t.is(shared.received.length, 1);
  t.true(own.received.length > 1);
  t.deepEqual(made.fences, []);
});

test('a replica that was registered first gets its routes back when the other cluster has gone', async (t) => {
  const made = fixture();
  const [shared] = made.servers;
  made.registration.start();
  await made.turn();
  for (const refusal of [otherClusterRefusal('broker-a', '10.0.0.1:10911', 'copy'), null]) {
    const before = shared.received.length;
    shared.refusal = refusal;
    made.clock.advance(30_000);
    await made.turn();
    t.true(shared.received.length > before);
  }
});

test('a slave that starts before its master registers every second until it has found it', async (t) => {
  const made = fixture();
  const registrationsAfter = async (seconds: number): Promise<number> => {
    for (let second = 0; second < seconds; second += 1) {
      made.clock.advance(1_000);
      await made.turn();
    }
    return made.servers[0].received.length;
  };
  made.seeksMaster = true;
  made.registration.start();
  await made.turn();
  t.is(await registrationsAfter(3), 4);
  made.seeksMaster = false;
  t.is(await registrationsAfter(20), 5);
});

test('a change of role is registered in the same iteration, together with other changes', async (t) => {
  const made = fixture();
  made.registration.start();
  await made.turn();
  made.role = { brokerId: 0, term: 5 };
  made.registration.changed();
  made.registration.changed();
  await made.turn();
  const { received } = made.servers[0];
  t.is(received.length, 2);
  t.is(received[1]?.extFields['brokerId'], '0');
  t.is(received[1]?.extFields[RAFT_TERM_FIELD], '5');
});

test('changes during a request are part of the next one', async (t) => {
  const { servers, registration, turn } = fixture();
  servers[0].hold = true;
  registration.start();
  await turn();
  for (let i = 0; i < 5; i += 1) {
    registration.changed();
    await turn();
  }
  t.is(servers[0].received.length, 1);
  servers[0].unanswered.shift()?.();
  await turn();
  t.is(servers[0].received.length, 2);
});

test('registration is repeated after 10 s and then every 30 s', async (t) => {
  const { clock, servers, registration, turn } = fixture();
  registration.start();
  await turn();
  for (const [ms, count] of [
    [9_999, 1],
    [1, 2],
    [29_999, 2],
    [1, 3],
  ] as const) {
    clock.advance(ms);
    await turn();
    t.is(servers[0].received.length, count);
  }
});

test('a name server that supports it gets changes, and all topics if it has lost them', async (t) => {
  const { registration, servers, group, turn, ...made } = fixture();
  const [server] = servers;
  server.acceptsChanges = true;
  Object.assign(made.role, { brokerId: 0 });
  const topicsOf = (command: RemotingCommand | undefined): string[] =>
    command === undefined ? [] : [...decodeRegisterBrokerBody(command.body).topicConfigTable.keys()];
  registration.start();
  await turn();
  group.addTopic('One', 4);
  registration.changed();
  await turn();
  t.deepEqual(server.received.map(topicsOf), [['TBW102'], ['One']]);
  t.deepEqual(servers[1].received.map(topicsOf), [['TBW102'], ['TBW102', 'One']]);
  server.forgetful = true;
  group.addTopic('Two', 4);
  registration.changed();
  await turn();
  t.deepEqual(server.received.slice(2).map(topicsOf), [['Two'], ['TBW102', 'One', 'Two']]);
  await registration.stop();
});

test('an announcement completes when all reachable name servers have confirmed it', async (t) => {
  const { servers, registration, turn } = fixture();
  registration.start();
  await turn();
  servers[1].hold = true;
  let done = false;
  registration.announce(() => {
    done = true;
  });
  await turn();
  t.false(done);
  servers[1].unanswered.shift()?.();
  await turn();
  t.true(done);
});

test('an unavailable name server does not delay an announcement', async (t) => {
  const { servers, registration, turn } = fixture();
  servers[1].up = false;
  registration.start();
  await turn();
  let done = false;
  registration.announce(() => {
    done = true;
  });
  await turn();
  t.true(done);
});

test('an announcement waits for a limited time', async (t) => {
  const { clock, servers, registration, turn } = fixture();
  for (const server of servers) {
    server.up = false;
  }
  registration.start();
  await turn();
  let done = false;
  registration.announce(() => {
    done = true;
  });
  clock.advance(999);
  t.false(done);
  clock.advance(1);
  t.true(done);
});

test('excess announcements do not wait', async (t) => {
  const { servers, registration, turn } = fixture();
  for (const server of servers) {
    server.hold = true;
  }
  registration.start();
  await turn();
  let done = 0;
  for (let i = 0; i < 12; i += 1) {
    registration.announce(() => {
      done += 1;
    });
  }
  t.is(done, 2);
});

test('a name server that is available again gets a complete registration', async (t) => {
  const { clock, servers, registration, turn } = fixture();
  registration.start();
  await turn();
  servers[0].die();
  clock.advance(1_000);
  await turn();
  t.is(servers[0].connections, 1);
  servers[0].up = true;
  clock.advance(1_000);
  await turn();
  t.is(servers[0].connections, 2);
  t.is(servers[0].received.length, 2);
});

test('a broker without write permission registers its topics without it', async (t) => {
  const { servers, registration, turn } = fixture(4);
  registration.start();
  await turn();
  const body = decodeRegisterBrokerBody(servers[0].received[0]?.body ?? Buffer.alloc(0));
  t.is(body.topicConfigTable.get('TBW102')?.perm, 4);
});

test('stop unregisters, calls back waiting callers, and leaves no timers', async (t) => {
  const { clock, servers, registration, turn } = fixture();
  registration.start();
  await turn();
  servers[0].hold = true;
  let done = false;
  registration.announce(() => {
    done = true;
  });
  await turn();
  servers[0].hold = false;
  await registration.stop();
  await registration.stop();
  t.true(done);
  t.is(servers[1].received.at(-1)?.code, 104);
  t.is(clock.timerCount, 0);
});

test('a master registers the address of its group in place of its own, which the next master keeps', async (t) => {
  const made = fixture();
  const { servers, registration, turn } = made;
  const [{ received }] = servers;
  const steps = (): (string | undefined)[][] =>
    received
      .splice(0)
      .map(({ code, extFields }) => [String(code), extFields['brokerId'], extFields['brokerAddr']]);
  registration.start();
  await turn();
  t.deepEqual(steps(), [['103', '2', '127.0.0.1:10911']]);
  made.role = { brokerId: 0, term: 5, brokerAddr: 'group:1', ofGroup: true };
  registration.changed();
  await turn();
  t.deepEqual(steps(), [
    ['103', '0', 'group:1'],
    ['104', '2', '127.0.0.1:10911'],
  ]);
  made.role = { brokerId: 2, term: 6 };
  registration.changed();
  await turn();
  t.deepEqual(steps(), [['103', '2', '127.0.0.1:10911']]);
  await registration.stop();
  t.deepEqual(steps(), [['104', '2', '127.0.0.1:10911']]);
});

test('a master that stops leaves the address of its group registered', async (t) => {
  const made = fixture();
  made.role = { brokerId: 0, term: 5, brokerAddr: 'group:1', ofGroup: true };
  made.registration.start();
  await made.turn();
  await made.registration.stop();
  t.deepEqual(
    made.servers[0].received.map(({ code }) => code),
    [103],
  );
});

test('a running replica registers with the name servers of another cluster, and leaves them again', async (t) => {
  const made = fixture();
  const { servers, foreign, registration, turn } = made;
  const codesAfter = async (...addresses: string[]): Promise<number[]> => {
    made.extraAddresses = addresses;
    registration.changed();
    await turn();
    await turn();
    return foreign.received.splice(0).map(({ code }) => code);
  };
  registration.start();
  t.deepEqual(await codesAfter(), []);
  t.deepEqual(await codesAfter('c:3', 'a:1'), [103]);
  t.deepEqual(await codesAfter('c:3'), [103]);
  t.deepEqual(await codesAfter(), [104]);
  t.deepEqual(await codesAfter(), []);
  t.is(foreign.connections, 1);
  t.true(servers[0].received.every(({ code }) => code === 103));
});
