import test, { type ExecutionContext } from 'ava';
import { runCli } from '@ledgermq/harness';
import {
  createResponse,
  decodeCommand,
  encodeClusterInfo,
  encodeCommand,
  encodeKvTable,
  RequestCode,
} from '@ledgermq/protocol';
import { CONNECTION_DEFAULTS, freePorts, Listener } from '@ledgermq/protocol/net';

const ITEM = {
  duty: 'delivery',
  physicalOffset: 4096,
  failures: 3,
  error: 'Error: \u001b[2JEIO',
  retryInMs: 4_000,
};

/** One port that answers as the name server, and as the master of broker-a with these facts; with a gateway, as its slave. */
async function serve(
  t: ExecutionContext,
  facts: Readonly<Record<string, string>>,
  gateway?: string,
): Promise<string> {
  let address = '';
  const bodyOf = (code: number): Buffer => {
    if (code === RequestCode.GET_BROKER_RUNTIME_INFO)
      return encodeKvTable(
        new Map(Object.entries({ nodeId: 'n1', raftRole: 'leader', raftVoters: 'n1', ...facts })),
      );
    const broker = { cluster: 'c', brokerName: 'broker-a', enableActingMaster: false, zoneName: null };
    const brokerAddrs = new Map([gateway ?? [], address].flat().entries());
    return encodeClusterInfo({
      brokerAddrTable: new Map([['broker-a', { ...broker, brokerAddrs }]]),
      clusterAddrTable: new Map([['c', ['broker-a']]]),
    });
  };
  const listener = new Listener(
    { ...CONNECTION_DEFAULTS, host: '127.0.0.1', port: 0, connectionsMax: 10 },
    {
      onFrames: (frames, connection) => {
        for (const command of frames.map(decodeCommand))
          connection.write(encodeCommand(createResponse(command, 0, { body: bodyOf(command.code) })));
      },
      onClose: () => undefined,
    },
  );
  t.teardown(() => listener.stop());
  address = `127.0.0.1:${await listener.start()}`;
  return address;
}

test('status lists the messages that a master has set aside', async (t) => {
  const address = await serve(t, { setAsideCount: '120', setAside: JSON.stringify([ITEM]) });
  const { stdout } = await runCli(['status', '-n', address]);
  t.regex(stdout, /broker-a: 120 messages set aside.*\nDUTY .*\ndelivery +4096 +3 .*EIO/);
  t.false(stdout.includes('\u001b'));
  const json = await runCli(['status', '-n', address, '--json']);
  t.like(JSON.parse(json.stdout), { setAsideCount: 120, setAside: [ITEM] });
});

test('status works with a master that does not report such messages', async (t) => {
  const { stdout } = await runCli(['status', '-n', await serve(t, {}), '--json']);
  t.like(JSON.parse(stdout), { master: 'n1', setAsideCount: 0, setAside: [] });
});

test('status fails without a master', async (t) => {
  const address = await serve(t, { raftRole: 'pre-candidate', raftVoters: 'n1,n2,n3' });
  const { code, stdout } = await runCli(['status', '-n', address]);
  t.is(code, 1);
  t.regex(stdout, /^broker-a +none [^]*critical +broker-a: .* 1 of 3 voters respond/m);
});

test('status finds the master at its own address if the gateway is down', async (t) => {
  const gateway = `127.0.0.1:${(await freePorts('127.0.0.1', 1))[0] ?? 0}`;
  const group = { raftVoters: 'n1,n2', raftLeader: 'n1', groupAddress: gateway };
  const memberAddresses = JSON.stringify({ n1: await serve(t, group) });
  const follower = await serve(t, { ...group, nodeId: 'n2', raftRole: 'follower', memberAddresses }, gateway);
  const { code, json } = await runCli(['status', '-n', follower, '--json']);
  t.is(code, 1);
  t.like(json[0], { master: 'n1', copies: 2, gateway: { address: gateway, problem: 'no response' } });
  t.deepEqual(
    (json[0]?.['findings'] as { check: string }[]).map(({ check }) => check),
    ['gateway'],
  );
});

test('status calls a replica a slave only under a fixed master, except in JSON', async (t) => {
  const second = { nodeId: 'n2', raftRole: 'follower', raftLeader: 'n1' };
  for (const [role, group] of Object.entries({
    follower: { groupMode: 'raft', raftVoters: 'n1,n2' },
    learner: { groupMode: 'raft', raftVoters: 'n1', raftLearners: 'n2' },
    slave: { groupMode: 'classic-sync', raftVoters: 'n1', raftLearners: 'n2' },
  })) {
    const memberAddresses = JSON.stringify({ n1: await serve(t, group) });
    const address = await serve(t, { ...group, ...second, memberAddresses });
    const { stdout } = await runCli(['status', '-n', address]);
    t.regex(stdout, new RegExp(`^BROKER GROUP +NODE +ROLE [^]*^broker-a +n2 +${role} `, 'm'));
    t.like((await runCli(['status', '-n', address, '--json'])).json[0], {
      replicas: [{ role: 'master' }, { role: 'slave' }],
    });
  }
});
