import type { LocalCluster } from '@ledgermq/cluster';
import { masterOf } from '@ledgermq/harness/cluster';
import { createRequest, encodeResetOffsetHeader, RequestCode } from '@ledgermq/protocol';
import type { CaseTable, Outcome } from './case-table.ts';
import { runClient, waitForClient, type ClientEvent, type ClientProgram } from './client-program.ts';
import { askNode } from '../cluster/node-request.ts';

const PAUSE_MS = '20';
/** Number of messages received before the reset. */
const BEFORE = 100;

/** An operator resets a group by time while its consumer receives a steady flow of messages. */
export async function runResetCase(
  table: CaseTable,
  cluster: LocalCluster,
  program: ClientProgram,
): Promise<void> {
  await table.run('resetOffsetByTime while messages arrive', program.client, async () => {
    const topic = `Reset_${program.client.replaceAll(/[^A-Za-z0-9]/g, '_')}`;
    const mode = program.client.startsWith('Go') ? ['flow'] : [];
    const received = new Map<string, number>();
    const end = new AbortController();
    const startedAt = Date.now();
    const events: ClientEvent[] = [];
    const onEvent = (line: ClientEvent): void => {
      const { event, payload } = line;
      events.push(line);
      if (event === 'received') received.set(payload, (received.get(payload) ?? 0) + 1);
    };
    const args = [cluster.namesrvAddr, topic, ...mode, PAUSE_MS];
    const finished = runClient(program, args, onEvent, end.signal);
    try {
      await waitForClient(finished, () => received.size >= BEFORE, 'messages are received');
      console.log(`${program.client} before its reset: ${progressOf(events, startedAt)}`);
      const early = [...received.keys()];
      await resetToStart(cluster, topic, `flow_consumer_${topic}`);
      // Clients stop consuming for 10 s, and get their queues back within another 20 s.
      const again = (): boolean => early.every((payload) => (received.get(payload) ?? 0) > 1);
      await waitForClient(finished, again, 'the messages are received again');
      if (!again()) throw new Error('the program ended before it received the messages again');
    } catch (cause) {
      throw new Error(`${String(cause)}; ${progressOf(events, startedAt)}`, { cause });
    } finally {
      end.abort();
    }
    return judgeReset(await finished);
  });
}

/** Shows whether the program was slow to start, or its producer or its consumer stood still. */
function progressOf(events: readonly ClientEvent[], startedAt: number): string {
  const describe = (kind: string): string => {
    const lines = events.filter(({ event }) => event === kind);
    const [first, last] = [lines[0], lines.at(-1)];
    if (first === undefined || last === undefined) return `0 ${kind}`;
    const reason = kind === 'failed' ? ` (${last.detail})` : '';
    return `${lines.length} ${kind} from ${first.atMs - startedAt} to ${last.atMs - startedAt} ms${reason}`;
  };
  return ['acknowledged', 'failed', 'received'].map(describe).join('; ');
}

async function resetToStart(cluster: LocalCluster, topic: string, group: string): Promise<void> {
  const [layout] = cluster.layout.groups;
  const master = await masterOf(cluster, layout?.brokerName ?? '');
  const header = { topic, group, timestamp: 0, force: true, queueId: null, offset: null };
  const fields = encodeResetOffsetHeader(header);
  await askNode(cluster, master, createRequest(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, fields));
}

/** No message is lost by a reset. */
export function judgeReset(events: readonly ClientEvent[]): Outcome {
  const payloadsOf = (event: ClientEvent['event']): ReadonlySet<string> =>
    new Set(events.filter((each) => each.event === event).map(({ payload }) => payload));
  const sent = payloadsOf('acknowledged');
  const received = payloadsOf('received');
  const missing = [...sent].filter((payload) => !received.has(payload)).length;
  return {
    acknowledged: sent.size,
    stored: received.size,
    problem: missing > 0 ? `${missing} messages were not received` : null,
  };
}
