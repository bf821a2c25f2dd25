import {
  createRequest,
  decodeTopicRoute,
  MASTER_ID,
  RequestCode,
  ResponseCode,
  splitHostPort,
  SystemTopic,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, nodeNet, type TlsOptions } from '@ledgermq/protocol/net';
import { ClientTls } from '@ledgermq/protocol/tls';

const TIMEOUT_MS = 5000;
const HANDLERS = { onFrames(): void {}, onClose(): void {} };

/** The broker groups whose master clients can find with this name server. */
export async function publishedGroups(namesrvAddress: string, tls?: TlsOptions): Promise<string[]> {
  const { host, port } = splitHostPort(namesrvAddress);
  const net = { ...nodeNet, tlsConnector: tls && new ClientTls(tls).connector };
  const connection = await connect(host, port, CONNECTION_DEFAULTS, HANDLERS, TIMEOUT_MS, null, net);
  try {
    // Every broker group gets this topic with its first entry, whatever its settings.
    const header = { topic: SystemTopic.OFFSET_MOVED_EVENT };
    const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, header);
    const { code, body } = await connection.request(request, TIMEOUT_MS);
    if (code !== ResponseCode.SUCCESS) return [];
    return decodeTopicRoute(body).brokerDatas.flatMap(({ brokerName, brokerAddrs }) =>
      brokerAddrs.has(MASTER_ID) ? [brokerName] : [],
    );
  } finally {
    connection.close();
  }
}
