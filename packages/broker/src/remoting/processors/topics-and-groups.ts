import {
  decodeCreateTopicHeader,
  decodeDeleteGroupHeader,
  decodeDeleteTopicHeader,
  decodePageRequest,
  decodeSubscriptionGroup,
  decodeSubscriptionGroupList,
  decodeTopicConfigList,
  encodeJavaJson,
  encodeSubscriptionGroup,
  encodeTopicList,
  GROUP_TABLE,
  isSystemTopic,
  readInt,
  readText,
  SystemTopic,
  TOPIC_TABLE,
  topicConfigToJson,
  type TopicConfig,
} from '@ledgermq/protocol';
import { changeAll } from '../../service/common/change-all.ts';
import { refused } from '../../service/common/refusal.ts';
import { SharedEncoding } from '../../service/common/shared-encoding.ts';
import { topicMember, TopicTableJson } from '../../service/topics/topic-table-json.ts';
import { answer, answering, guarded, type Reply } from '../request/reply.ts';
import { BODY_BYTES_MAX, groupMember, TablePages, wholeGroupTable } from './config-tables.ts';
import type { ProcessorParts, Processors } from './processor.ts';
import { perform } from '../../service/common/operation.ts';

type Name =
  | 'UPDATE_AND_CREATE_TOPIC'
  | 'UPDATE_AND_CREATE_TOPIC_LIST'
  | 'LEDGERMQ_AUTO_CREATE_TOPIC'
  | 'DELETE_TOPIC_IN_BROKER'
  | 'GET_TOPIC_CONFIG'
  | 'GET_ALL_TOPIC_CONFIG'
  | 'GET_SYSTEM_TOPIC_LIST_FROM_BROKER'
  | 'UPDATE_AND_CREATE_SUBSCRIPTIONGROUP'
  | 'UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST'
  | 'DELETE_SUBSCRIPTIONGROUP'
  | 'GET_SUBSCRIPTIONGROUP_CONFIG'
  | 'LEDGERMQ_INHERIT_GROUPS'
  | 'GET_ALL_SUBSCRIPTIONGROUP_CONFIG';

/** The configuration of topics and consumer groups. */
export function topicAndGroupProcessors({ service, group, clock }: ProcessorParts): Processors<Name> {
  const { topics, topicChanges, groupChanges } = service;
  const { groups } = group;
  const topicTable = new TopicTableJson(clock);
  const groupTable = new SharedEncoding(clock, {
    encode: wholeGroupTable,
    same: (one, other) => one.dataVersion === other.dataVersion,
  });
  const topicPages = new TablePages(TOPIC_TABLE, (topic) => topicMember(topic, ~0), service.context.random);
  const groupPages = new TablePages(GROUP_TABLE, groupMember, service.context.random);
  return {
    UPDATE_AND_CREATE_TOPIC({ extFields }, context) {
      perform(topicChanges.put(decodeCreateTopicHeader(extFields), context), answering(context));
    },
    UPDATE_AND_CREATE_TOPIC_LIST({ body }, context) {
      const changes = changeAll(decodeTopicConfigList(body), clock, (config) => {
        const attributes = attributeChanges(config.attributes);
        return topicChanges.put({ ...config, topic: config.topicName, attributes }, context);
      });
      perform(changes, answering(context));
    },
    LEDGERMQ_AUTO_CREATE_TOPIC({ extFields }, context) {
      const wanted = {
        topic: readText(extFields, 'topic'),
        defaultTopic: SystemTopic.AUTO_CREATE_KEY,
        defaultTopicQueueNums: readInt(extFields, 'queueNums'),
      };
      perform(service.topicCreation.createEmpty(wanted, context), answering(context));
    },
    DELETE_TOPIC_IN_BROKER({ extFields }, context) {
      perform(topicChanges.delete(decodeDeleteTopicHeader(extFields).topic), answering(context));
    },
    GET_TOPIC_CONFIG({ extFields }) {
      const name = readText(extFields, 'topic');
      const topic = topics.get(name);
      if (topic === undefined) return refused('topic-missing', `No topic in this broker. topic: ${name}`);
      return { body: encodeJavaJson(topicConfigToJson(topic)) };
    },
    GET_ALL_TOPIC_CONFIG({ extFields }, context) {
      const page = decodePageRequest(TOPIC_TABLE, extFields);
      if (page !== null) return topicPages.page(topics, page);
      const source = { dataVersion: topics.dataVersion, topics: topics.all(), permMask: ~0 };
      return topicTable.of(source, (body) => guarded(context, () => answer(context, wholeTopicTable(body))));
    },
    GET_SYSTEM_TOPIC_LIST_FROM_BROKER() {
      const names = Array.from(topics.all(), ({ topicName }) => topicName);
      const topicList = names.filter((name) => isSystemTopic(name) || topicChanges.ownTopics.has(name));
      return { body: encodeTopicList({ topicList, brokerAddr: null }) };
    },
    UPDATE_AND_CREATE_SUBSCRIPTIONGROUP({ body }, context) {
      perform(groupChanges.put(decodeSubscriptionGroup(body), context), answering(context));
    },
    UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST({ body }, context) {
      const changes = changeAll(decodeSubscriptionGroupList(body), clock, (one) =>
        groupChanges.put(one, context),
      );
      perform(changes, answering(context));
    },
    DELETE_SUBSCRIPTIONGROUP({ extFields }, context) {
      const { groupName, cleanOffset } = decodeDeleteGroupHeader(extFields);
      perform(groupChanges.delete(groupName, cleanOffset), answering(context));
    },
    GET_SUBSCRIPTIONGROUP_CONFIG({ extFields }) {
      const name = readText(extFields, 'group');
      const found = groups.get(name);
      if (found === undefined) return refused('group-missing', `subscription group [${name}] does not exist`);
      return { body: encodeSubscriptionGroup(found) };
    },
    LEDGERMQ_INHERIT_GROUPS({ extFields }) {
      const page = decodePageRequest(GROUP_TABLE, extFields);
      if (page === null) return refused('invalid', `${GROUP_TABLE.from} is missing`);
      if (!service.context.leadership.current().leading)
        return refused('failed', 'only the master tells that');
      return service.inheritance.refusal() ?? groupPages.page(groups, page);
    },
    GET_ALL_SUBSCRIPTIONGROUP_CONFIG({ extFields }, context) {
      const page = decodePageRequest(GROUP_TABLE, extFields);
      if (page !== null) return groupPages.page(groups, page);
      const source = { dataVersion: groups.dataVersion, all: () => groups.all() };
      return groupTable.of(source, (reply) => guarded(context, () => answer(context, reply)));
    },
  };
}

function wholeTopicTable(body: Buffer): Reply {
  if (body.length <= BODY_BYTES_MAX) return { body };
  return refused('failed', 'the topics do not fit into one response: ask for pages (topicSeq)');
}

/** Attributes in the notation of request 17. Names without a sign are new values. */
function attributeChanges(attributes: TopicConfig['attributes']): string {
  const changes = Object.entries(attributes).map(([name, value]) => {
    if (name.startsWith('-')) return name;
    return `${name.startsWith('+') ? '' : '+'}${name}=${value}`;
  });
  return changes.join(',');
}
