import {
  createRequest,
  RequestCode,
  ResponseCode,
  signCommand,
  splitHostPort,
  type Credentials,
} from '@ledgermq/protocol';
import { ClientTls } from '@ledgermq/protocol/tls';
import { connect, CONNECTION_DEFAULTS, nodeNet, type TlsOptions } from '@ledgermq/protocol/net';
import type { ClusterLayout } from '../layout/cluster-layout.ts';

const TIMEOUT_MS = 2_000;
const HANDLERS = { onFrames(): void {}, onClose(): void {} };
/** For a cluster whose owner has moved its keys away. A server can refuse these only when it knows its users. */
const NOBODY: Credentials = { accessKey: 'no user', secretKey: 'no secret' };

/** Whether every name server and replica that responds can check a signed request. After a start, each learns the users by itself. */
export async function serversKnowUsers(
  { namesrvAddresses, groups }: ClusterLayout,
  tls: TlsOptions | undefined,
  credentials: Credentials = NOBODY,
): Promise<boolean> {
  const net = { ...nodeNet, tlsConnector: tls && new ClientTls(tls).connector };
  const ask = async (address: string, code: number): Promise<number> => {
    const { host, port } = splitHostPort(address);
    const connection = await connect(host, port, CONNECTION_DEFAULTS, HANDLERS, TIMEOUT_MS, null, net);
    try {
      return (await connection.request(signCommand(createRequest(code, {}), credentials), TIMEOUT_MS)).code;
    } finally {
      connection.close();
    }
  };
  const replicas = groups.flatMap(({ members }) => members);
  const answers = await Promise.allSettled([
    ...namesrvAddresses.map((address) => ask(address, RequestCode.GET_NAMESRV_CONFIG)),
    ...replicas.map(({ listenAddress }) => ask(listenAddress, RequestCode.GET_BROKER_CONFIG)),
  ]);
  return answers.every(
    (one) => one.status === 'rejected' || one.value !== ResponseCode.SERVICE_NOT_AVAILABLE,
  );
}
