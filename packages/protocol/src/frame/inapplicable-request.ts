import { RequestCode } from './request-code.ts';

const CONTROLLER =
  'LedgerMQ has no controller: the replicas of each broker elect their master themselves. ' +
  '"ledgermq status" shows masters and members, "ledgermq transfer" changes the master.';
const CONTAINER = 'LedgerMQ has no broker containers: start another node instead.';
const ROCKSDB = 'LedgerMQ does not store queues or settings in RocksDB.';
const ACCESS =
  'The accounts of ACL 1.0 are only imported: change users with mqadmin 5.3 or later, or with "ledgermq users".';
const COLD_DATA =
  'LedgerMQ limits reads of old messages by itself while clients send, so there is nothing to set by hand.';

/** RocketMQ's administrative requests that do not apply here, with the reason, by request code. */
const REASONS: ReadonlyMap<number, string> = new Map<number, string>([
  [RequestCode.CONTROLLER_ALTER_SYNC_STATE_SET, CONTROLLER],
  [RequestCode.CONTROLLER_ELECT_MASTER, CONTROLLER],
  [RequestCode.CONTROLLER_REGISTER_BROKER, CONTROLLER],
  [RequestCode.CONTROLLER_GET_REPLICA_INFO, CONTROLLER],
  [RequestCode.CONTROLLER_GET_METADATA_INFO, CONTROLLER],
  [RequestCode.CONTROLLER_GET_SYNC_STATE_DATA, CONTROLLER],
  [RequestCode.UPDATE_CONTROLLER_CONFIG, CONTROLLER],
  [RequestCode.GET_CONTROLLER_CONFIG, CONTROLLER],
  [RequestCode.CLEAN_BROKER_DATA, CONTROLLER],
  [RequestCode.CONTROLLER_GET_NEXT_BROKER_ID, CONTROLLER],
  [RequestCode.CONTROLLER_APPLY_BROKER_ID, CONTROLLER],
  [
    RequestCode.GET_BROKER_EPOCH_CACHE,
    'Replicas have Raft terms instead of epochs: "ledgermq status" shows them.',
  ],
  [
    RequestCode.RESET_MASTER_FLUSH_OFFSET,
    'Replicas agree on their log by Raft, so there is no flush offset to reset.',
  ],
  [
    RequestCode.GET_ALL_DELAY_OFFSET,
    'Replicas copy the whole log, so none needs these offsets. GET_BROKER_RUNTIME_INFO (28) contains them.',
  ],
  [RequestCode.ADD_BROKER, CONTAINER],
  [RequestCode.REMOVE_BROKER, CONTAINER],
  [RequestCode.CHECK_ROCKSDB_CQ_WRITE_PROGRESS, ROCKSDB],
  [RequestCode.EXPORT_ROCKSDB_CONFIG_TO_JSON, ROCKSDB],
  [RequestCode.UPDATE_AND_CREATE_ACL_CONFIG, ACCESS],
  [RequestCode.DELETE_ACL_CONFIG, ACCESS],
  [RequestCode.GET_BROKER_CLUSTER_ACL_INFO, ACCESS],
  [RequestCode.UPDATE_GLOBAL_WHITE_ADDRS_CONFIG, ACCESS],
  [RequestCode.GET_BROKER_CLUSTER_ACL_CONFIG, ACCESS],
  [RequestCode.UPDATE_COLD_DATA_FLOW_CTR_CONFIG, COLD_DATA],
  [RequestCode.REMOVE_COLD_DATA_FLOW_CTR_CONFIG, COLD_DATA],
  [RequestCode.GET_COLD_DATA_FLOW_CTR_INFO, COLD_DATA],
  [RequestCode.SET_COMMITLOG_READ_MODE, COLD_DATA],
  [
    RequestCode.UPDATE_AND_CREATE_STATIC_TOPIC,
    'Static topics are not supported: each queue belongs to one broker.',
  ],
  [
    RequestCode.UPDATE_AND_GET_GROUP_FORBIDDEN,
    'A group cannot be excluded from single topics; "mqadmin updateSubGroup -s false" stops all its consumption.',
  ],
  [
    RequestCode.PEEK_MESSAGE,
    'Peeking is not supported: "ledgermq tail" reads messages without consuming them.',
  ],
  [
    RequestCode.POP_ROLLBACK,
    'Leases are kept in the replicated state, so there is no other store to roll back to.',
  ],
]);

/** The remark of the response REQUEST_CODE_NOT_SUPPORTED (3) to a request that no processor handles. */
export function notSupportedRemark(code: number): string {
  return REASONS.get(code) ?? ` request type ${code} not supported`;
}
