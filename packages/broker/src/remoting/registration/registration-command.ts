import type { Clock } from '@ledgermq/platform';
import {
  ACTIVE_GROUPS,
  CHANGES_SINCE,
  createRequest,
  encodeBrokerIdentityHeader,
  encodeRegisterBrokerHeader,
  MASTER_AWAY,
  MASTER_ID,
  MORE_TOPICS,
  NODE_ID,
  REMOVED_TOPICS,
  RequestCode,
  RESTORE_ID,
  TOPIC_DIGESTS,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { RegistrationBody, type EncodedBody } from './registration-body.ts';
import type { RoutedTopics } from './routed-topics.ts';
import { TopicLists } from './topic-list.ts';
import { cursorAtStart, PAGE_TOPICS_MAX, pageAfter, type PageCursor, type TopicPage } from './topic-pages.ts';

/** The data of a registration. */
export interface RegistrationSnapshot {
  readonly clusterName: string;
  readonly brokerName: string;
  /** "host:port" for clients: of this replica, or of the group if it is master and the group has such an address. */
  readonly brokerAddr: string;
  /** "host:port" for the other nodes. Slaves that do not know their master get it from the name servers. */
  readonly peerAddress: string;
  readonly nodeId: string;
  /** Addresses for the clients of named listeners of the name servers, "name=host:port". */
  readonly advertisedAddresses: readonly string[];
  /** The address belongs to the group, so the next master will register it too. */
  readonly ofGroup: boolean;
  /** 0 while this replica is master, otherwise its member number, counted from 1. */
  readonly brokerId: number;
  /** See `LeadershipPort.masterAway`. A name server that has no topics from the master then uses those of this slave. */
  readonly masterAway: boolean;
  /** The Raft term of this role. */
  readonly term: number;
  /** See `RESTORE_ID`. */
  readonly restoreId?: string | undefined;
  /** See `ACTIVE_GROUPS`. */
  readonly activeGroups?: string | undefined;
  /** See `TOPIC_DIGESTS`. */
  readonly topicDigests?: string | undefined;
  readonly topics: RoutedTopics;
  /** Broker-wide permission, combined with that of every topic (AND). */
  readonly brokerPermission: number;
}

/**
 * Extension field with the Raft term of the sender. LedgerMQ's name server rejects a master of an older term, so that a
 * late registration of a deposed master does not replace the new one.
 */
export const RAFT_TERM_FIELD = 'raftTerm';
/**
 * Extension field of a master that registers the address of its group. LedgerMQ's name server keeps that address in the
 * routes while the group elects another master.
 */
export const GROUP_ADDRESS_FIELD = 'groupAddress';

/** Extension field with the addresses for clients in other networks, which LedgerMQ's name server gives to them. */
const ADVERTISED_ADDRESSES_FIELD = 'advertisedAddresses';

export interface Registration {
  readonly brokerAddr: string;
  /** REGISTER_BROKER (103). */
  readonly command: RemotingCommand;
  /** UNREGISTER_BROKER (104) for this address; null if it belongs to the group. */
  readonly withdrawal: RemotingCommand | null;
  /** What a name server knows after this registration; null for a slave. */
  readonly result: RegisteredState | null;
  /** False if another registration must follow at once. */
  readonly complete: boolean;
}

export interface RegisteredState {
  readonly cursor: PageCursor;
  readonly bodyCrc32: number;
}

/**
 * How a name server takes topics, as its responses show:
 *
 * - `lists`: RocketMQ's. Each registration lists the topics, because some configurations remove those that it omits.
 * - `pages`: LedgerMQ's. It keeps the former topics until the last page of the new ones has arrived. Later registrations have only changes.
 */
export type NamesrvKind = 'unknown' | 'lists' | 'pages';

/** The topics of one registration. */
interface Content {
  readonly body: EncodedBody;
  readonly fields: Readonly<Record<string, string>>;
  readonly cursor: PageCursor | null;
  readonly complete: boolean;
}

const READ_WRITE = 6;
const HAS_MORE = { [MORE_TOPICS]: 'true' };

/**
 * REGISTER_BROKER (103) with what one name server lacks. A master gives LedgerMQ's name servers all topics once, in pages if they are
 * many, and from then on only changes. See docs/decisions/0106-registration-follows-changes.md.
 */
export class RegistrationCommand {
  readonly #shortLists: TopicLists;
  readonly #longLists: TopicLists;

  constructor(clock: Pick<Clock, 'immediate'>) {
    this.#shortLists = new TopicLists(clock, 'short');
    this.#longLists = new TopicLists(clock, 'long');
  }

  /**
   * Creates a registration for the current state. One with a list of many topics takes several event-loop iterations.
   *
   * @param known what the name server knows of this broker; null if it needs all topics
   */
  of(
    snapshot: RegistrationSnapshot,
    known: RegisteredState | null = null,
    kind: NamesrvKind = 'unknown',
  ): Promise<Registration> {
    const content = contentWithoutList(snapshot, known, kind);
    if (content !== null) return Promise.resolve(registrationOf(snapshot, content));
    const { topics } = snapshot;
    const isMaster = snapshot.brokerId === MASTER_ID;
    const isLong = isMaster ? kind === 'lists' : kind === 'pages';
    const source = { topics, dataVersion: topics.dataVersion, permMask: permMaskOf(snapshot) };
    // Taken before the list is encoded, so that the next registration has whatever changes meanwhile.
    const start = cursorAtStart(topics, source.permMask);
    return new Promise((resolve) => {
      (isLong ? this.#longLists : this.#shortLists).of(source, (list) => {
        const hasAll = list.omits === 'nothing';
        resolve(
          registrationOf(snapshot, {
            body: list,
            fields: (isMaster ? !hasAll : list.omits === 'stored-topics') ? HAS_MORE : {},
            cursor: isMaster ? { ...start, rest: hasAll ? null : start.rest } : null,
            complete: hasAll || (kind !== 'unknown' && (isLong || !isMaster)),
          }),
        );
      });
    });
  }
}

/** Null if the name server needs a list. */
function contentWithoutList(
  snapshot: RegistrationSnapshot,
  known: RegisteredState | null,
  kind: NamesrvKind,
): Content | null {
  const { topics } = snapshot;
  const permMask = permMaskOf(snapshot);
  if (snapshot.brokerId !== MASTER_ID) {
    if (snapshot.masterAway || kind !== 'pages') return null;
    const body = new RegistrationBody(permMask).encode(topics.dataVersion);
    return { body, fields: {}, cursor: null, complete: true };
  }
  const changes = known?.cursor.permMask === permMask ? pageAfter(topics, known.cursor) : null;
  if (known !== null && changes !== null) {
    const fields = { [CHANGES_SINCE]: String(known.bodyCrc32), [REMOVED_TOPICS]: changes.removed.join(',') };
    return contentOf(changes, fields);
  }
  if (kind !== 'pages' || topics.countMax <= PAGE_TOPICS_MAX) return null;
  const first = pageAfter(topics, cursorAtStart(topics, permMask));
  return first && contentOf(first, {});
}

function contentOf({ body, next }: TopicPage, fields: Content['fields']): Content {
  const more = next.rest === null ? {} : HAS_MORE;
  return { body, fields: { ...fields, ...more }, cursor: next, complete: next.pages === 0 };
}

function registrationOf(snapshot: RegistrationSnapshot, content: Content): Registration {
  const { body, cursor, complete } = content;
  const bodyCrc32 = body.crc32;
  const header = encodeRegisterBrokerHeader({
    clusterName: snapshot.clusterName,
    brokerName: snapshot.brokerName,
    brokerAddr: snapshot.brokerAddr,
    brokerId: snapshot.brokerId,
    haServerAddr: snapshot.peerAddress,
    heartbeatTimeoutMillis: null,
    enableActingMaster: null,
    compressed: false,
    bodyCrc32,
    zoneName: null,
  });
  const group = snapshot.ofGroup ? { [GROUP_ADDRESS_FIELD]: 'true' } : {};
  const advertised =
    snapshot.advertisedAddresses.length === 0
      ? {}
      : { [ADVERTISED_ADDRESSES_FIELD]: snapshot.advertisedAddresses.join(',') };
  const node = { [NODE_ID]: snapshot.nodeId };
  const fields = {
    ...header,
    ...node,
    ...advertised,
    [RAFT_TERM_FIELD]: String(snapshot.term),
    ...(snapshot.restoreId === undefined ? {} : { [RESTORE_ID]: snapshot.restoreId }),
    ...(snapshot.activeGroups === undefined ? {} : { [ACTIVE_GROUPS]: snapshot.activeGroups }),
    ...(snapshot.topicDigests ? { [TOPIC_DIGESTS]: snapshot.topicDigests } : {}),
    ...group,
    ...(snapshot.masterAway ? { [MASTER_AWAY]: 'true' } : {}),
    ...content.fields,
  };
  return {
    brokerAddr: snapshot.brokerAddr,
    command: createRequest(RequestCode.REGISTER_BROKER, fields, body.bytes),
    withdrawal: snapshot.ofGroup
      ? null
      : createRequest(RequestCode.UNREGISTER_BROKER, encodeBrokerIdentityHeader(snapshot)),
    result: cursor && { cursor, bodyCrc32 },
    complete,
  };
}

/** A broker with full permissions leaves the topic permissions unchanged, including the inherit bit. */
function permMaskOf({ brokerPermission }: RegistrationSnapshot): number {
  return (brokerPermission & READ_WRITE) === READ_WRITE ? ~0 : brokerPermission;
}
