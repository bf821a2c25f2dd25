import { scratchFolder } from '@ledgermq/harness';
import {
  ClusterSecret,
  createRequest,
  decodeTopicRoute,
  encodeRegisterBrokerBody,
  encodeRegisterBrokerHeader,
  PROTOCOL_VERSION,
  proveClusterSecret,
  registrationBodyCrc,
  RequestCode,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, type Connection } from '@ledgermq/protocol/net';
import type { ExecutionContext } from 'ava';
import { Namesrv, namesrvDefaults } from '../src/index.ts';
import type { NamesrvConfig } from '../src/config.ts';

export const SECRET = 'the secret of the cluster';
export const silent = { info(): void {}, warn(): void {} };
export const quiet = { onFrames(): void {}, onClose(): void {} };

export async function startNamesrv(
  t: ExecutionContext,
  dataDir: string = scratchFolder(t),
  change: Partial<NamesrvConfig> = {},
): Promise<{
  open: () => Promise<Connection>;
  dataDir: string;
  stop: () => Promise<void>;
  audited: unknown[];
}> {
  const audited: unknown[] = [];
  const auditFile = { write: (line: string) => audited.push(JSON.parse(line)) };
  const namesrv = new Namesrv({ ...namesrvDefaults, listen: '127.0.0.1:0', dataDir, ...change }, silent, {
    auditFile,
  });
  const port = await namesrv.start();
  t.teardown(() => namesrv.stop());
  return {
    open: () => connect('127.0.0.1', port, CONNECTION_DEFAULTS, quiet, 1000),
    dataDir,
    stop: () => namesrv.stop(),
    audited,
  };
}

interface Registration {
  readonly brokerName: string;
  readonly topicName: string;
  readonly topicSysFlag: number;
}

export function registerRequest(
  compressed: boolean,
  { brokerName = 'broker-a', topicName = 'T', topicSysFlag = 0 }: Partial<Registration> = {},
): ReturnType<typeof createRequest> {
  const topic = {
    topicName,
    readQueueNums: 4,
    writeQueueNums: 4,
    perm: 6,
    topicFilterType: 'SINGLE_TAG' as const,
    topicSysFlag,
    order: false,
    attributes: {},
  };
  const body = encodeRegisterBrokerBody(
    {
      dataVersion: { counter: 1, stateVersion: 0, timestamp: 1 },
      topicConfigTable: new Map([[topicName, topic]]),
      filterServerList: [],
    },
    { compressed, version: PROTOCOL_VERSION },
  );
  const header = encodeRegisterBrokerHeader({
    brokerName,
    brokerAddr: '127.0.0.1:10911',
    clusterName: 'C',
    brokerId: 0,
    haServerAddr: '127.0.0.1:10912',
    heartbeatTimeoutMillis: null,
    enableActingMaster: null,
    compressed,
    bodyCrc32: registrationBodyCrc(body),
    zoneName: null,
  });
  return createRequest(RequestCode.REGISTER_BROKER, header, body);
}

/** The write permission of T, as reported to a client. */
export async function permOf(connection: Connection): Promise<number | undefined> {
  const { body } = await connection.request(
    createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic: 'T' }),
    1000,
  );
  return decodeTopicRoute(body).queueDatas[0]?.perm;
}

/** A connection authenticated with the secret. */
export async function member(open: () => Promise<Connection>): Promise<Connection> {
  const connection = await open();
  const subject = { service: 'namesrv', cluster: 'C', caller: 'n1', callee: 'any' } as const;
  const random = { nextInt: (bound: number): number => Math.floor(Math.random() * bound) };
  await proveClusterSecret(connection, new ClusterSecret(SECRET), subject, random, 1000);
  return connection;
}
