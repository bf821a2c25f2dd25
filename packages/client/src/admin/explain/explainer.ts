import {
  decodeJourney,
  DLQ_TOPIC_PREFIX,
  isSystemGroup,
  RequestCode,
  type CopyWait,
  type JourneyQuery,
  type LimitsInForce,
} from '@ledgermq/protocol';
import type { Gaps } from '../gaps.ts';
import type { Cluster } from '../cluster.ts';
import { NotFoundError } from '../errors.ts';
import type { Messages } from '../messages/messages.ts';
import { retriedGroupOf, sentTopicOf, type StoredMessage } from '../messages/stored-message.ts';
import type { Topics } from '../topics/topics.ts';
import { decide } from './decide.ts';
import type { Explanation, JourneyStep } from './explanation.ts';
import { copiesOf, type BrokerJourney, type MessageFacts } from './facts.ts';
import { looksLikeId, stepOf } from './words.ts';

/** A message, as far as it is known before the brokers are asked about a group. */
export interface LocatedMessage extends Pick<MessageFacts, 'id' | 'idPlace' | 'topic'> {
  readonly msgId: string;
  /** The copy that the id names; null for the id of a producer, or if readers no longer get it. */
  readonly copy: StoredMessage | null;
}

/** A journey without copies still tells the state of the group. */
const NO_ID = '-';

/** Gathers the facts about a message; see docs/decisions/0050-explaining-a-message.md. */
export class Explainer {
  readonly #cluster: Cluster;
  readonly #topics: Topics;
  readonly #messages: Messages;

  constructor(cluster: Cluster, topics: Topics, messages: Messages) {
    this.#cluster = cluster;
    this.#topics = topics;
    this.#messages = messages;
  }

  /** Takes the id of a broker or of a producer. @throws NotFoundError if the topic is neither given nor found. */
  async locate(id: string, topic: string | undefined, gaps: Gaps): Promise<LocatedMessage> {
    const copy = await this.#messages.findByOffsetId(id, gaps);
    if (copy !== null) {
      const idPlace = { brokerName: copy.brokerName, address: copy.record.physicalOffset };
      // Some groups consume dead letters.
      const isMeant = topic === copy.topic && topic.startsWith(DLQ_TOPIC_PREFIX);
      return { id, idPlace, topic: isMeant ? topic : sentTopicOf(copy), msgId: copy.msgId, copy };
    }
    const sentTo = topic ?? (await this.#messages.topicOf(id, gaps));
    if (sentTo !== null)
      return { id, idPlace: await this.#messages.placeOf(id), topic: sentTo, msgId: id, copy };
    const [gap] = gaps.list;
    const cause = gap === undefined ? '' : ` (${gap.source} is missing: ${gap.reason})`;
    const asKey = looksLikeId(id) ? '' : '; if it is a key, `ledgermq timeline KEY` prints the ids';
    throw new NotFoundError(
      'message',
      id,
      `no message with the id ${id} was found${cause}; if it may have expired or may still wait, name its topic${asKey}`,
    );
  }

  /** The groups that consume the topic, or have offsets in it. */
  async groupsOf({ topic }: Pick<LocatedMessage, 'topic'>, gaps: Gaps): Promise<string[]> {
    const groups = await gaps.fromBrokers((brokerName) => this.#topics.consumers(topic, [brokerName]));
    return [...new Set(groups.flat())].filter((group) => !isSystemGroup(group)).sort();
  }

  /** The copies up to the one in the topic, and the last of them that readers can get. */
  async journey(
    located: LocatedMessage,
    gaps: Gaps,
  ): Promise<{ readonly steps: JourneyStep[]; readonly message: StoredMessage | null }> {
    const copies = copiesOf(await this.#journeys(located, {}, gaps));
    const last = copies.findLast(({ removed }) => removed === null);
    const message =
      located.copy ??
      (last === undefined ? null : await this.#messages.at(last.broker.brokerName, last.address));
    return { steps: copies.map(stepOf), message };
  }

  /** Whether a delayed or half message still waits; null for other messages. */
  async waitOf(copy: StoredMessage): Promise<CopyWait | null> {
    const { brokerName, msgId, offsetMsgId: copyId } = copy;
    const consumerGroup = retriedGroupOf(copy);
    const query = {
      topic: sentTopicOf(copy),
      msgId,
      copyId,
      ...(consumerGroup !== null && { consumerGroup }),
    };
    return (await this.#journeyOn(brokerName, query)).copies.find(({ id }) => id === copyId)?.wait ?? null;
  }

  /** Null if the group has no limits in the topic at this broker. */
  async limitsOn(brokerName: string, consumerGroup: string, topic: string): Promise<LimitsInForce | null> {
    return (await this.#journeyOn(brokerName, { topic, msgId: NO_ID, consumerGroup })).group?.limits ?? null;
  }

  async explain(located: LocatedMessage, group: string, gaps: Gaps): Promise<Explanation> {
    return decide(await this.facts(located, group, gaps));
  }

  /** @param group null for the facts that all groups share */
  async facts(located: LocatedMessage, group: string | null, gaps: Gaps): Promise<MessageFacts> {
    const journeys = await this.#journeys(located, group === null ? {} : { consumerGroup: group }, gaps);
    const aheadIds = new Map<string, string>();
    for (const { id, reading, broker } of copiesOf(journeys)) {
      const ahead = reading?.ahead ?? null;
      const message = ahead === null ? null : await this.#messages.at(broker.brokerName, ahead.address);
      if (message !== null) aheadIds.set(id, message.offsetMsgId);
    }
    const { id, idPlace, topic } = located;
    return { id, idPlace, topic, group: group ?? '', journeys, aheadIds, missing: gaps.list };
  }

  #journeys(
    { id: copyId, topic, msgId }: LocatedMessage,
    more: Pick<JourneyQuery, 'consumerGroup'>,
    gaps: Gaps,
  ): Promise<BrokerJourney[]> {
    return gaps.fromBrokers((brokerName) => this.#journeyOn(brokerName, { topic, msgId, copyId, ...more }));
  }

  async #journeyOn(brokerName: string, query: JourneyQuery): Promise<BrokerJourney> {
    const { body } = await this.#cluster.call(brokerName, RequestCode.LEDGERMQ_GET_JOURNEY, { ...query });
    return { ...decodeJourney(body), brokerName };
  }
}
