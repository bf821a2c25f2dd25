import { Buffer } from 'node:buffer';
import {
  BRIEF,
  decodeSettingChanges,
  encodeDataVersion,
  encodeHaStatus,
  encodeKvTable,
  encodePropertiesText,
  type HaStatus,
} from '@ledgermq/protocol';
import { changeSettings } from '../../service/change-settings.ts';
import { DONE } from '../../service/common/refusal.ts';
import { answering } from '../request/reply.ts';
import { configurationTable } from './broker-facts.ts';
import type { ProcessorParts, Processors } from './processor.ts';
import { briefInfo, runtimeInfo } from './runtime-info.ts';
import { perform } from '../../service/common/operation.ts';

type Name =
  | 'UPDATE_BROKER_CONFIG'
  | 'GET_BROKER_CONFIG'
  | 'GET_BROKER_RUNTIME_INFO'
  | 'GET_BROKER_HA_STATUS'
  | 'CLEAN_EXPIRED_CONSUMEQUEUE'
  | 'CLEAN_UNUSED_TOPIC'
  | 'DELETE_EXPIRED_COMMITLOG';

/** The settings, the state and the files of a broker. */
export function brokerProcessors(parts: ProcessorParts): Processors<Name> {
  const { service, group, config, listenPort, clock } = parts;
  const bootTimestamp = clock.now();
  return {
    UPDATE_BROKER_CONFIG({ body }, context) {
      perform(changeSettings(group, service.announcer, decodeSettingChanges(body)), answering(context));
    },
    GET_BROKER_CONFIG() {
      const table = configurationTable(config, group, listenPort, service.brokerId());
      return {
        extFields: { version: encodeDataVersion(service.topics.dataVersion).toString() },
        body: encodePropertiesText(table),
      };
    },
    GET_BROKER_RUNTIME_INFO: ({ extFields }) => ({
      body:
        extFields[BRIEF] === 'true'
          ? Buffer.from(JSON.stringify({ table: briefInfo(parts, bootTimestamp) }))
          : encodeKvTable(runtimeInfo(parts, bootTimestamp)),
    }),
    GET_BROKER_HA_STATUS: () => ({ body: encodeHaStatus(haStatus(parts)) }),
    // The ConsumeQueue is shortened together with the log, and deleted together with its topic, so nothing is left to delete.
    CLEAN_EXPIRED_CONSUMEQUEUE: () => DONE,
    CLEAN_UNUSED_TOPIC: () => DONE,
    // Never rejects: whatever cannot be deleted now is deleted later.
    DELETE_EXPIRED_COMMITLOG: () => group.deleteExpiredLog().then(() => DONE),
  };
}

function haStatus({ service, group, memberAddresses }: ProcessorParts): HaStatus {
  const { leading, leader } = service.context.leadership.current();
  const { end } = group.logRange();
  const addressOf = (id: string | null): string => memberAddresses.get(id ?? '') ?? '';
  return {
    master: leading,
    masterCommitLogMaxOffset: end,
    followers: group.monitor.followers().map(({ id, acknowledgedEnd, inSync }) => ({
      addr: addressOf(id),
      slaveAckOffset: acknowledgedEnd,
      diff: Math.max(0, end - acknowledgedEnd),
      inSync,
    })),
    follows: leading ? null : { masterAddr: addressOf(leader), maxOffset: end },
  };
}
