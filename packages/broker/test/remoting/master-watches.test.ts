import test from 'ava';
import { ManualClock } from '@ledgermq/harness';
import { createRequest, RequestCode } from '@ledgermq/protocol';
import { SEND_WAIT_FIELD } from '@ledgermq/protocol/internal';
import { MasterWatches } from '../../src/remoting/master-watches.ts';
import { RequestContext } from '../../src/remoting/request/request-context.ts';
import { MemoryGroup } from '../memory-group.ts';
import { RecordingConnection } from '../recording-connection.ts';

test('a gateway of an earlier release is noticed for as long as it is connected', (t) => {
  const group = new MemoryGroup();
  const { term, leading } = group.leadership.current();
  const watches = new MasterWatches(group.leadership, new ManualClock(), () => false, 2_000);
  const watch = (more: Readonly<Record<string, string>>): RecordingConnection => {
    const connection = new RecordingConnection();
    const request = createRequest(RequestCode.LEDGERMQ_WATCH_MASTER, {
      term: String(term),
      leading: String(leading),
      ...more,
    });
    watches.watch(new RequestContext(group, connection, request, 0), request.extFields);
    return connection;
  };
  watch({ [SEND_WAIT_FIELD]: '2000' });
  t.false(watches.hasSilentGateway);
  const earlier = watch({});
  t.true(watches.hasSilentGateway);
  earlier.close();
  t.false(watches.hasSilentGateway);
});
