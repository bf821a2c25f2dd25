import test from 'ava';
import { REMOVED_PER_TURN } from '../../../src/service/clients/closed-connections.ts';
import { RecordingConnection } from '../../recording-connection.ts';
import { withTopic, type ServerFixture } from '../../server-fixture.ts';

const GROUPS = 20;
const PODS_PER_TURN = REMOVED_PER_TURN / GROUPS;

function join(fixture: ServerFixture, pod: number): RecordingConnection {
  const connection = new RecordingConnection();
  for (let at = 0; at < GROUPS; at += 1)
    fixture.heartbeat(`group_${at}`, ['T'], { clientId: `pod_${pod}`, connection });
  return connection;
}

/** Lets pods join, and closes all their connections in one iteration. */
function closeAtOnce(pods: number): ServerFixture {
  const fixture = withTopic();
  for (const connection of Array.from({ length: pods }, (_, pod) => join(fixture, pod))) {
    connection.close();
    fixture.server.onClose(connection);
  }
  return fixture;
}

test('the memberships of many closed connections are removed over several iterations', (t) => {
  const { server, clock } = closeAtOnce(3 * PODS_PER_TURN);
  t.is(server.status().clients, 2 * REMOVED_PER_TURN);
  clock.advance(0);
  t.is(server.status().clients, 0);
});

test('a client that reconnects before its closed connection is removed stays a member', (t) => {
  const fixture = closeAtOnce(PODS_PER_TURN + 1);
  join(fixture, PODS_PER_TURN);
  fixture.clock.advance(0);
  t.is(fixture.server.status().clients, GROUPS);
  t.deepEqual(fixture.server.status().sharedClientIds, []);
});
