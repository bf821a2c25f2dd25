import type { State, Subject } from '@ledgermq/access';
import {
  decodeDeleteTopicHeader,
  decodeKvKeyHeader,
  decodeWritePermHeader,
  type NamesrvRequest,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { nodeActionOf } from './node-actions.ts';
import type { ProcessorPorts } from './processor.ts';
import { isWiped } from './write-permission.ts';

type Finder = (request: RemotingCommand, ports: ProcessorPorts) => Subject;

const keyValue: Finder = ({ extFields }, { kv }) => {
  const { namespace, key } = decodeKvKeyHeader(extFields);
  const read = (): State => {
    const value = kv.get(namespace, key);
    return value === null ? null : { value };
  };
  return { resource: `Key:${namespace}/${key}`, read };
};

const writePermission: Finder = ({ extFields }, ports) => {
  const { brokerName } = decodeWritePermHeader(extFields);
  return { resource: `Broker:${brokerName}`, read: () => ({ writable: !isWiped(ports, brokerName) }) };
};

const FINDERS: Partial<Record<NamesrvRequest['name'], Finder>> = {
  PUT_KV_CONFIG: keyValue,
  DELETE_KV_CONFIG: keyValue,
  WIPE_WRITE_PERM_OF_BROKER: writePermission,
  ADD_WRITE_PERM_OF_BROKER: writePermission,
  UPDATE_NAMESRV_CONFIG: (_request, { settings }) => ({
    resource: 'Settings',
    read: () => Object.fromEntries(settings.all()),
  }),
  LEDGERMQ_ANNOUNCE_NODE_ACTION(request) {
    const { node, action } = nodeActionOf(request);
    return { resource: `Node:${node}/${action}`, read: () => null };
  },
  DELETE_TOPIC_IN_NAMESRV({ extFields }, { routes }) {
    const { topic } = decodeDeleteTopicHeader(extFields);
    const read = (): State => {
      const route = routes.lookup(topic);
      return route && { brokers: route.queues.map(({ brokerName }) => brokerName) };
    };
    return { resource: `Topic:${topic}`, read };
  },
};

/** What an administrative request may change, for the audit log. @throws ProtocolError if it cannot be read */
export function subjectsOf(
  { name }: NamesrvRequest,
  request: RemotingCommand,
  ports: ProcessorPorts,
): Subject[] {
  const finder = FINDERS[name];
  return finder === undefined ? [] : [finder(request, ports)];
}
