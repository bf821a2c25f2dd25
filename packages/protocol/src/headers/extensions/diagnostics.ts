import { Buffer } from 'node:buffer';
import { ProtocolError } from '../../errors.ts';
import { parsedJson, shape, type Shape } from '../../json/shape.ts';
import { isMissingTopic, type MissingTopic } from '../../topic/missing-topics.ts';
import { areBacklogs, type Backlogs } from './backlogs.ts';
import { areCapacities, type Capacity } from './capacities.ts';
import { isKeyWait, type KeyWait } from './key-layout.ts';

// The responses with which a broker explains its state to an operator. RocketMQ has none of them.

/** A field of a heartbeat that overrides `language`, whose later values older releases of RocketMQ read as null. */
export const CLIENT_LANGUAGE = 'clientLanguage';

/** With this field set to `true`, GET_BROKER_RUNTIME_INFO leaves out RocketMQ's statistics. Other brokers ignore it. */
export const BRIEF = 'ledgermqBrief';

/** The response to LEDGERMQ_GET_NODE_REPORT. */
export interface NodeReport {
  /** The wall clock of the node, ms since 1970. */
  readonly time: number;
  /** The settings in force that the members of a group should agree on, by path. Of a secret, only whether it is set. */
  readonly settings: Readonly<Record<string, string>>;
  /** Whether other machines can connect to the client port. */
  readonly clientPortExposed: boolean;
  /** Whether other machines can connect to the peer port without proving who they are. */
  readonly peerPortExposed: boolean;
  readonly certificates: readonly CertificateState[];
  /** Of the nodes of the cluster that have reported theirs, by id. */
  readonly adminAddresses: Readonly<Record<string, string>>;
  /** The holders that have used half of their limit. Only a master knows them. */
  readonly holdings: readonly Holding[];
  /** Only from a master that has measured them. A node of 0.5.0 does not say. */
  readonly backlogs?: Backlogs | undefined;
  /** The waits that have lasted longest. Only a master has any. */
  readonly keyWaits: readonly KeyWait[];
  /** Topics that are moving into another broker group, and what keeps their queues in this one. */
  readonly leavingTopics: readonly {
    readonly topic: string;
    readonly to: string;
    readonly waitsFor: string;
    /** 0 while they wait for their messages, which takes days in a healthy cluster. */
    readonly waitedMs: number;
  }[];
  /** By how much delayed messages will miss their time on the wall clock, ms. Only from a master, and if that is a minute or more. */
  readonly delaysLateMs?: number | undefined;
  /** Absent if the replica has forgotten none since its start. */
  readonly forgottenKeys?: ForgottenKeys | undefined;
  /** The deduplication windows that fall shortest. */
  readonly shortWindows: readonly ShortWindow[];
  /** Absent unless the replica is overloaded now. */
  readonly overload?: Overload | undefined;
  /** The limits that are nearly reached. */
  readonly capacities: readonly Capacity[];
  /** The refusals of the last minutes. */
  readonly refusedSubscriptions: readonly RefusedSubscription[];
  /** Those that gateways have asked for on behalf of gRPC clients. */
  readonly missingTopics: readonly MissingTopic[];
}

/** A consumer that a replica refuses to serve. */
export interface RefusedSubscription {
  readonly group: string;
  /** Empty if its heartbeat was refused. */
  readonly topic: string;
  readonly reason: string;
  /** The time since the last refusal, ms. */
  readonly agoMs: number;
}

/** The response to LEDGERMQ_LIST_MISSING_TOPICS. */
export interface MissingTopicList {
  readonly missingTopics: readonly MissingTopic[];
}

/** A period in which a replica gets more sends than it can store. */
export interface Overload {
  readonly lastedMs: number;
  /** The longest wait of a send before the log. */
  readonly waitMs: number;
  /** The number of refused requests. */
  readonly refused: number;
}

/** A topic whose deduplication keys do not fit into a broker group for their whole window. */
export interface ShortWindow {
  readonly topic: string;
  readonly windowMs: number;
  /** For how long they fit at the present rates. */
  readonly keptMs: number;
  /** Whether keys from before cluster version 8 are missing already. */
  readonly isForgetting: boolean;
  /** Whether new keys are refused. A node of 0.5.0 does not say. */
  readonly isRefusing?: boolean | undefined;
}

/** Deduplication keys that were dropped before the end of their window. */
export interface ForgottenKeys {
  readonly count: number;
  /** Of the last one. */
  readonly topic: string;
  readonly remembered: number;
  readonly rememberedMax: number;
}

/** The messages that retention must keep. */
export type HeldKind = 'delayed' | 'retry' | 'leased' | 'half';

export interface Holding {
  readonly kind: HeldKind;
  /** By kind: the topic, the retry topic, the consumer group, the producer group. */
  readonly name: string;
  /** For leases, of which a group has a share in each topic. */
  readonly topic?: string;
  readonly bytes: number;
  readonly bytesMax: number;
}

export interface CertificateState {
  /** The setting that names the file, such as `tls.cert`. */
  readonly setting: string;
  /** Of the first certificate in it to expire, ms since 1970. */
  readonly expiresAt: number;
  /** Whether the files of the setting have changed and cannot be used, so that the previous ones apply. */
  readonly unusable: boolean;
}

/** The response to LEDGERMQ_GET_GROUP_QUEUES. */
export interface GroupQueues {
  /** Client ids. */
  readonly members: readonly string[];
  readonly broadcasting: boolean;
  readonly queues: readonly HeldQueue[];
  /** Of the topics that the request names, those in which a consumer may still be running. Absent if there is none. */
  readonly readTopics?: readonly string[];
}

/** A queue as one consumer group reads it. */
export interface HeldQueue {
  readonly topic: string;
  readonly queueId: number;
  /** The member that has locked the queue, or else pulled it last, or has a lease on its first message; null if the master knows of none. */
  readonly holder: string | null;
  /** Whether the holder has locked the queue to consume it in order. */
  readonly ordered: boolean;
  /** The first stored message that the group has neither consumed nor set aside, or the end of the queue. */
  readonly nextOffset: number;
  readonly lag: number;
  /** Age of that message, ms; 0 without a lag. */
  readonly oldestAgeMs: number;
  /** For how long, at least, the group has had members and that message, and has not got past it, ms. */
  readonly stalledMs: number;
  /** Null unless the group takes the messages of this queue on lease, so that all its members share the queue. */
  readonly leases: QueueLeases | null;
  /** Present if the group has taken leases in the topic, and none of its consumers is left there. */
  readonly unattended?: boolean;
  /** Absent if the group has missed nothing here. */
  readonly missed?: MissedMessages;
}

/** Messages that retention has removed before a consumer group got them, whether or not its filter would have accepted them. */
export interface MissedMessages {
  readonly count: number;
  /** For how long the group has missed none, ms; 0 until it has gone past the latest. */
  readonly ageMs: number;
}

export interface QueueLeases {
  /** Whether a consumer asks for messages. Those behind Apache's proxy are not among the members. */
  readonly active: boolean;
  readonly inFlight: number;
  readonly waitingForRetry: number;
  /** Passed over until an earlier message of their sharding key is done. */
  readonly waitingForKey: number;
  /** An estimate of those that retention has deleted meanwhile; absent if there are none. */
  readonly deletedBehindKey?: number;
  /** Messages that are kept for filters which are set aside, and are no lag; absent if there are none. */
  readonly setAside?: number;
  /** The filters without a member for which messages wait; absent if there are none. */
  readonly absentFilters?: readonly string[];
  /** The same in all queues of a topic. Absent unless the group is paused there, or has messages that keep being throttled. */
  readonly throttle?: ThrottleState;
}

/** How the handlers of a group have throttled it in one topic, as far as the present master knows. Times in ms. */
export interface ThrottleState {
  /** The rest of the present pause; 0 if there is none. */
  readonly leftMs: number;
  /** For how long no message has succeeded or failed; 0 unless there were several pauses in that time. */
  readonly fruitlessMs: number;
  /** For how long one message has been throttled at every delivery; 0 unless that has happened many times. */
  readonly repeatedMs: number;
}

/** The response to LEDGERMQ_LIST_TRANSACTIONS. It lists the open transactions or, with the field `abandoned`, the abandoned ones. */
export interface OpenTransactions {
  readonly count: number;
  readonly abandonedCount: number;
  /** Whether further half messages are refused. */
  readonly full: boolean;
  /** The groups with the oldest transactions first. Those with the youngest may be missing. */
  readonly producerGroups: readonly ProducerGroupTransactions[];
  /** The requested page, in the order of the log. */
  readonly transactions: readonly ListedTransaction[];
}

export interface ProducerGroupTransactions {
  readonly producerGroup: string;
  readonly count: number;
  readonly oldestAgeMs: number;
  /** Members that are connected to the master. */
  readonly producers: number;
}

export interface ListedTransaction {
  /** Log address of the half message. */
  readonly storedAt: number;
  /** With `tranStateTableOffset`, what END_TRANSACTION needs. They stay the same when the half message is relocated. */
  readonly commitLogOffset: number;
  readonly tranStateTableOffset: number;
  /** How often its producer was asked. */
  readonly checks: number;
}

export function encodeDiagnostics(
  value: NodeReport | GroupQueues | OpenTransactions | MissingTopicList,
): Buffer {
  return Buffer.from(JSON.stringify(value));
}

const { text, flag, natural, orNull, optional, list, object } = shape;
const texts: Shape = (value) =>
  typeof value === 'object' && value !== null && Object.values(value).every(text);

export const decodeNodeReport: (body: Buffer) => NodeReport = jsonDecoder('a node report', {
  time: natural,
  settings: texts,
  clientPortExposed: flag,
  peerPortExposed: flag,
  adminAddresses: texts,
  certificates: list(object({ setting: text, expiresAt: natural, unusable: flag })),
  forgottenKeys: optional(
    object({ count: natural, topic: text, remembered: natural, rememberedMax: natural }),
  ),
  shortWindows: list(
    object({
      topic: text,
      windowMs: natural,
      keptMs: natural,
      isForgetting: flag,
      isRefusing: optional(flag),
    }),
  ),
  delaysLateMs: optional(natural),
  capacities: areCapacities,
  backlogs: optional(areBacklogs),
  overload: optional(object({ lastedMs: natural, waitMs: natural, refused: natural })),
  refusedSubscriptions: list(object({ group: text, topic: text, reason: text, agoMs: natural })),
  missingTopics: list(isMissingTopic),
  keyWaits: list(isKeyWait),
  leavingTopics: list(object({ topic: text, to: text, waitsFor: text, waitedMs: natural })),
  holdings: list(object({ kind: text, name: text, bytes: natural, bytesMax: natural })),
});

export const decodeMissingTopics: (body: Buffer) => MissingTopicList = jsonDecoder('a list of topics', {
  missingTopics: list(isMissingTopic),
});

export const decodeGroupQueues: (body: Buffer) => GroupQueues = jsonDecoder('the queues of a group', {
  members: list(text),
  broadcasting: flag,
  readTopics: optional(list(text)),
  queues: list(
    object({
      ...{ topic: text, queueId: natural, holder: orNull(text), ordered: flag },
      ...{ nextOffset: natural, lag: natural, oldestAgeMs: natural, stalledMs: natural },
      missed: optional(object({ count: natural, ageMs: natural })),
      unattended: optional(flag),
      leases: orNull(
        object({
          active: flag,
          inFlight: natural,
          waitingForRetry: natural,
          waitingForKey: natural,
          deletedBehindKey: optional(natural),
          setAside: optional(natural),
          absentFilters: optional(list(text)),
          throttle: optional(object({ leftMs: natural, fruitlessMs: natural, repeatedMs: natural })),
        }),
      ),
    }),
  ),
});

export const decodeOpenTransactions: (body: Buffer) => OpenTransactions = jsonDecoder(
  'a list of transactions',
  {
    count: natural,
    abandonedCount: natural,
    full: flag,
    producerGroups: list(
      object({ producerGroup: text, count: natural, oldestAgeMs: natural, producers: natural }),
    ),
    transactions: list(
      object({ storedAt: natural, commitLogOffset: natural, tranStateTableOffset: natural, checks: natural }),
    ),
  },
);

export function jsonDecoder<Value>(
  what: string,
  fields: Readonly<Record<keyof NoInfer<Value>, Shape>>,
): (body: Buffer) => Value {
  const isValid = object(fields);
  return (body) => {
    const value = parsedJson(body.toString());
    if (!isValid(value)) throw new ProtocolError('BODY_INVALID', `the response is not ${what}`);
    return value as Value;
  };
}
