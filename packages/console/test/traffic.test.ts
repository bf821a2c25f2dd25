import type { Cluster, Gap } from '@ledgermq/client/internal';
import {
  createRequest,
  createResponse,
  RequestCode,
  ResponseCode,
  type TrafficPoint,
} from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import test from 'ava';
import { trafficSums } from '../src/api/traffic-sums.ts';
import { trafficOnReplicas } from '../src/callers/replica-traffic.ts';

const STEP = 20_000;
const START = 1_000 * STEP;

function point(step: number, stored: number | null, byMaster = false): TrafficPoint {
  return { time: START + step * STEP, byMaster, stored, consumed: stored, lag: 7 };
}

/** The rates, as the page would name them, at the end of a step. */
function ratesOf(brokerGroups: readonly TrafficPoint[][], step: number): string[] {
  return trafficSums(brokerGroups, START + step * STEP + 19_000).map(({ stored, partial }) =>
    stored === null ? 'gap' : `${partial ? '≥' : ''}${stored}`,
  );
}

test('replicas count once: the master, or a follower for the time that a restarted master has forgotten', (t) => {
  const follower = [point(0, 10), point(1, 11), point(2, 12)];
  const restarted = [point(1, null, true), point(2, 13, true)];
  t.deepEqual(ratesOf([[...restarted, ...follower]], 2), ['10', '11', '13']);
});

test('a step that no replica knows is a gap, also up to now', (t) => {
  t.deepEqual(ratesOf([[point(0, 5), point(2, 0)]], 4), ['5', 'gap', '0', 'gap', 'gap']);
  t.deepEqual(ratesOf([[], []], 4), []);
  t.deepEqual(ratesOf([], 4), []);
});

test('a sum without one broker group is marked, and never zero', (t) => {
  const whole = [point(0, 5), point(1, 5), point(2, 0), point(3, 5)];
  t.deepEqual(ratesOf([whole, [point(0, 1), point(3, null)]], 3), ['6', '≥5', 'gap', '≥5']);
});

test('the current step appears when all broker groups have sampled it, and old steps end after an hour', (t) => {
  const early = (...brokerGroups: TrafficPoint[][]): number =>
    trafficSums(brokerGroups, START + STEP + 1_000).length;
  const both = [point(0, 1), point(1, 1)];
  t.deepEqual([early(both, [point(0, 1)]), early(both, both)], [1, 2]);
  t.is(ratesOf([Array.from({ length: 300 }, (_, step) => point(step, 1))], 299).length, 186);
});

test('broker groups that are old, silent or unregistered are named, and those without the topic are left out', async (t) => {
  const replicas = {
    mixed: ['old', 'silent', 'new'],
    rocketmq: ['old'],
    hanging: ['silent'],
    without: ['lacking'],
  };
  const group = { advertisedAddress: null, preferredLeader: null, state: 'active', members: [] };
  const groups = [...Object.keys(replicas), 'down'].map((brokerName) => ({ brokerName, ...group }));
  const bodies: Readonly<Record<string, object>> = {
    new: { points: [point(0, 1)] },
    lacking: { points: null },
  };
  const cluster = {
    info: () =>
      Promise.resolve({
        brokerAddrTable: new Map(
          Object.entries(replicas).map(([name, all]) => [name, { brokerAddrs: new Map(all.entries()) }]),
        ),
      }),
    askServer(address: string, code: number) {
      if (address === 'silent') return Promise.reject(new ConnectionError('TIMEOUT', 'no response', true));
      const json =
        code === RequestCode.LEDGERMQ_GET_CLUSTER ? { version: 1, nodes: [], groups } : bodies[address];
      const request = createRequest(code, {});
      return Promise.resolve(
        json === undefined
          ? createResponse(request, ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
          : createResponse(request, ResponseCode.SUCCESS, { body: Buffer.from(JSON.stringify(json)) }),
      );
    },
  } as unknown as Cluster;
  const gaps: Gap[] = [];
  const question = { code: RequestCode.LEDGERMQ_GET_TOPIC_TRAFFIC };
  const points = await trafficOnReplicas(cluster, question, { add: (...more) => gaps.push(...more) });
  t.deepEqual(points, [[point(0, 1)], [], [], []]);
  t.deepEqual(Object.fromEntries(gaps.map(({ source, reason }) => [source, reason])), {
    rocketmq: 'it runs RocketMQ, which does not report this',
    hanging: 'no replica responds',
    down: 'it is not registered at the name servers',
  });
});
