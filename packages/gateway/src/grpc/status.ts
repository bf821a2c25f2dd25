import {
  decodeAccessRefusal,
  isUnknownOutcome,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';

/** The codes of RocketMQ's gRPC protocol that the gateway uses. They are part of a response, whose gRPC status is OK. */
export const Code = {
  OK: 20_000,
  MULTIPLE_RESULTS: 30_000,
  BAD_REQUEST: 40_000,
  ILLEGAL_ACCESS_POINT: 40_001,
  ILLEGAL_TOPIC: 40_002,
  ILLEGAL_CONSUMER_GROUP: 40_003,
  ILLEGAL_MESSAGE_TAG: 40_004,
  ILLEGAL_MESSAGE_KEY: 40_005,
  ILLEGAL_MESSAGE_GROUP: 40_006,
  ILLEGAL_MESSAGE_PROPERTY_KEY: 40_007,
  INVALID_TRANSACTION_ID: 40_008,
  ILLEGAL_MESSAGE_ID: 40_009,
  ILLEGAL_FILTER_EXPRESSION: 40_010,
  ILLEGAL_INVISIBLE_TIME: 40_011,
  ILLEGAL_DELIVERY_TIME: 40_012,
  INVALID_RECEIPT_HANDLE: 40_013,
  MESSAGE_PROPERTY_CONFLICT_WITH_TYPE: 40_014,
  MESSAGE_CORRUPTED: 40_016,
  CLIENT_ID_REQUIRED: 40_017,
  UNAUTHORIZED: 40_100,
  FORBIDDEN: 40_300,
  MESSAGE_NOT_FOUND: 40_401,
  TOPIC_NOT_FOUND: 40_402,
  CONSUMER_GROUP_NOT_FOUND: 40_403,
  PAYLOAD_TOO_LARGE: 41_300,
  MESSAGE_BODY_TOO_LARGE: 41_301,
  MESSAGE_BODY_EMPTY: 41_302,
  TOO_MANY_REQUESTS: 42_900,
  MESSAGE_PROPERTIES_TOO_LARGE: 43_101,
  INTERNAL_ERROR: 50_000,
  INTERNAL_SERVER_ERROR: 50_001,
  HA_NOT_AVAILABLE: 50_002,
  PROXY_TIMEOUT: 50_400,
  MASTER_PERSISTENCE_TIMEOUT: 50_401,
  SLAVE_PERSISTENCE_TIMEOUT: 50_402,
  UNSUPPORTED: 50_500,
  VERSION_UNSUPPORTED: 50_501,
} as const;
export type Code = (typeof Code)[keyof typeof Code];

export interface Status {
  readonly code: Code;
  readonly message: string;
}

export const OK: Status = Object.freeze({ code: Code.OK, message: 'OK' });

/** Ends a call with a status. */
export class CallError extends Error {
  readonly status: Status;

  constructor(code: Code, message: string) {
    super(message);
    this.name = 'CallError';
    this.status = { code, message };
  }
}

const CODES: ReadonlyMap<number, Code> = new Map<number, Code>([
  [ResponseCode.SYSTEM_BUSY, Code.TOO_MANY_REQUESTS],
  [ResponseCode.FLUSH_DISK_TIMEOUT, Code.MASTER_PERSISTENCE_TIMEOUT],
  [ResponseCode.SLAVE_NOT_AVAILABLE, Code.HA_NOT_AVAILABLE],
  [ResponseCode.FLUSH_SLAVE_TIMEOUT, Code.SLAVE_PERSISTENCE_TIMEOUT],
  [ResponseCode.MESSAGE_ILLEGAL, Code.BAD_REQUEST],
  [ResponseCode.SERVICE_NOT_AVAILABLE, Code.HA_NOT_AVAILABLE],
  [ResponseCode.VERSION_NOT_SUPPORTED, Code.VERSION_UNSUPPORTED],
  [ResponseCode.NO_PERMISSION, Code.FORBIDDEN],
  [ResponseCode.TOPIC_NOT_EXIST, Code.TOPIC_NOT_FOUND],
  [ResponseCode.SUBSCRIPTION_PARSE_FAILED, Code.ILLEGAL_FILTER_EXPRESSION],
  [ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, Code.CONSUMER_GROUP_NOT_FOUND],
  [ResponseCode.INVALID_PARAMETER, Code.BAD_REQUEST],
  [ResponseCode.ILLEGAL_OPERATION, Code.BAD_REQUEST],
]);

/** What the response of a broker means for a gRPC client. */
export function statusOf(response: RemotingCommand): Status {
  const { code, remark } = response;
  if (code === ResponseCode.SUCCESS) return OK;
  const message = remark ?? `the broker responded with code ${code}`;
  if (isUnknownOutcome(remark)) return { code: Code.PROXY_TIMEOUT, message };
  if (decodeAccessRefusal(response)?.kind === 'identity') return { code: Code.UNAUTHORIZED, message };
  return { code: CODES.get(code) ?? Code.INTERNAL_SERVER_ERROR, message };
}

export function errorOf(response: RemotingCommand): CallError {
  const { code, message } = statusOf(response);
  return new CallError(code, message);
}

/** Whether a response says only that this broker group cannot tell at the moment. */
export function isUnavailable({ code, remark }: RemotingCommand): boolean {
  return code === ResponseCode.SERVICE_NOT_AVAILABLE || isUnknownOutcome(remark);
}

/** The status of a call whose entries have their own. */
export function commonStatus(entries: readonly { readonly status: Status }[]): Status {
  const first = entries[0]?.status ?? OK;
  if (entries.every(({ status }) => status.code === first.code)) return first;
  return { code: Code.MULTIPLE_RESULTS, message: 'the entries have different results' };
}

/** @param what such as "this request" */
export function noMemoryFor(what: string): CallError {
  return new CallError(Code.TOO_MANY_REQUESTS, `the gateway has no memory for ${what} now; try again`);
}
