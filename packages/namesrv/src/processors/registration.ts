import {
  ACCEPTS_CHANGES,
  ACCEPTS_PAGES,
  ACTIVE_GROUPS,
  ALL_TOPICS_NEEDED,
  CHANGES_SINCE,
  checkRegistrationBodyCrc,
  createResponse,
  decodeRegisterBrokerHeader,
  encodeKvTable,
  encodeRegisterBrokerResponseHeader,
  MASTER_AWAY,
  MASTER_NODE_ID,
  MORE_TOPICS,
  NODE_ID,
  ORDER_TOPIC_NAMESPACE,
  registrationBodyCrc,
  RegistrationReader,
  REMOVED_TOPICS,
  ResponseCode,
  RESTORE_ID,
  TOPIC_DIGESTS,
  TOPIC_DIGESTS_CHARS_MAX,
  type DataVersion,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { parseListenerAddress } from '@ledgermq/settings';
import { type ProcessorPorts, type RequestContext, done, failed } from './processor.ts';
import type { BrokerRegistration, TableChanges } from '../routes/broker-registration.ts';
import type { Steps } from '../routes/route-texts.ts';

/** Limits for the expiry time that a broker may request, ms. */
const EXPIRY_MS_MIN = 1000;
const EXPIRY_MS_MAX = 3_600_000;
/** Topics in one registration. A frame has room for about as many. */
const REGISTERED_TOPICS_MAX = 100_000;
/** Addresses of one broker for named listeners. */
const ADVERTISED_MAX = 16;
/** Enough for 1,000 broker groups with usual names. A longer list is ignored. */
const ACTIVE_GROUPS_CHARS_MAX = 32_768;

/** REGISTER_BROKER (103). Parses the table of topics only if it may change a route. */
export function* registerBroker(
  request: RemotingCommand,
  context: RequestContext,
  ports: ProcessorPorts,
): Steps<RemotingCommand> {
  const { body } = request;
  const header = decodeRegisterBrokerHeader(request.extFields);
  checkRegistrationBodyCrc(header, body);
  const tableChecksum = header.bodyCrc32 === 0 ? registrationBodyCrc(body) : header.bodyCrc32;
  const { clusterName, brokerName, brokerAddr, brokerId, haServerAddr } = header;
  const masterAway = request.extFields[MASTER_AWAY] === 'true';
  const { dataVersion, topics } = yield* readTable(body, (version) =>
    ports.routes.needsTopics({ brokerName, brokerId, masterAway, dataVersion: version, tableChecksum }),
  );
  const digests = request.extFields[TOPIC_DIGESTS] ?? '';
  const asked = header.heartbeatTimeoutMillis ?? ports.settings.brokerExpiryMs;
  const result = yield* ports.routes.register(
    {
      clusterName,
      brokerName,
      brokerAddr,
      advertised: readAdvertised(request.extFields['advertisedAddresses']),
      brokerId,
      masterAway,
      haServerAddr,
      nodeId: request.extFields[NODE_ID] ?? null,
      dataVersion,
      tableChecksum,
      topics,
      changes: readChanges(request.extFields),
      moreTopics: request.extFields[MORE_TOPICS] === 'true',
      raftTerm: readRaftTerm(request.extFields['raftTerm']),
      restoreId: request.extFields[RESTORE_ID],
      activeGroups: readActiveGroups(request.extFields[ACTIVE_GROUPS]),
      topicDigests: digests.length <= TOPIC_DIGESTS_CHARS_MAX ? digests : '',
      ofGroup: request.extFields['groupAddress'] === 'true',
      expiryMs: Math.min(EXPIRY_MS_MAX, Math.max(EXPIRY_MS_MIN, asked)),
      connectionId: context.connectionId,
    },
    context.now,
  );
  if (result.type === 'refused') return failed(request, `register broker failed: ${result.reason}`);
  if (result.type === 'needs-all-topics') {
    return createResponse(request, ResponseCode.SYSTEM_ERROR, {
      extFields: { [ALL_TOPICS_NEEDED]: 'true' },
      remark: 'register broker failed: the changes are to other topics than the registered ones',
    });
  }
  const ordered = ports.kv.list(ORDER_TOPIC_NAMESPACE);
  const { masterAddr = null, haServerAddr: masterHaAddr = null, nodeId = null } = result.master ?? {};
  return done(request, {
    extFields: {
      ...encodeRegisterBrokerResponseHeader({ masterAddr, haServerAddr: masterHaAddr }),
      ...(nodeId === null ? {} : { [MASTER_NODE_ID]: nodeId }),
      [ACCEPTS_CHANGES]: 'true',
      [ACCEPTS_PAGES]: 'true',
    },
    ...(ordered === null ? {} : { body: encodeKvTable(ordered) }),
  });
}

/** Parses the topics, unless their version shows that they are not needed. */
function* readTable(
  body: Buffer,
  isNeeded: (dataVersion: DataVersion) => boolean,
): Steps<Pick<BrokerRegistration, 'dataVersion' | 'topics'>> {
  const reader = new RegistrationReader(body, { topicsMax: REGISTERED_TOPICS_MAX });
  for (;;) {
    const whole = reader.step();
    if (whole !== null)
      return { dataVersion: whole.dataVersion, topics: [...whole.topicConfigTable.values()] };
    const { dataVersion } = reader;
    if (dataVersion !== null && !isNeeded(dataVersion)) return { dataVersion, topics: null };
    yield;
  }
}

export function readActiveGroups(text = ''): string {
  return text.length <= ACTIVE_GROUPS_CHARS_MAX ? text : '';
}

function readChanges(extFields: RemotingCommand['extFields']): TableChanges | null {
  const since = extFields[CHANGES_SINCE];
  if (since === undefined) return null;
  return { since: Number(since), removed: (extFields[REMOVED_TOPICS] ?? '').split(',') };
}

/**
 * Parses "host=127.0.0.1:10911,..." of a LedgerMQ broker; other brokers do not send it. Invalid addresses are ignored.
 */
function readAdvertised(text = ''): ReadonlyMap<string, string> {
  const addresses = text.split(',', ADVERTISED_MAX).map((part) => parseListenerAddress(part));
  return new Map(
    addresses.flatMap((known) => (known === null ? [] : [[known.listener, known.address] as const])),
  );
}

/** The term in which a LedgerMQ broker is master; other brokers do not send it. */
function readRaftTerm(text: string | undefined): number | null {
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : null;
}
