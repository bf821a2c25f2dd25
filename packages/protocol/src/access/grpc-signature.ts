import { Buffer } from 'node:buffer';
import type { RemotingCommand } from '../frame/command.ts';
import { RequestCode } from '../frame/request-code.ts';
import type { ExtFields } from '../value/field.ts';
import { isSame, type Claim } from './signature.ts';

/*
 * The signature of a gRPC call is the HMAC-SHA1 of a time and of nothing else. A gateway has no secrets of users, so it passes the
 * signature on with each request into which it translates the call, and the node verifies it.
 */

const ACCESS_KEY = 'GrpcAccessKey';
const TIME = 'GrpcDateTime';
const SIGNATURE = 'GrpcSignature';

/** Whoever records such a signature can repeat it. So it is good for these requests only, which a gRPC call can cause anyway. */
const TRANSLATED: ReadonlySet<number> = new Set([
  RequestCode.LEDGERMQ_GET_TOPIC_QUEUES,
  RequestCode.LEDGERMQ_GET_DELIVERY_POLICY,
  RequestCode.LEDGERMQ_AUTO_CREATE_TOPIC,
  RequestCode.HEART_BEAT,
  RequestCode.UNREGISTER_CLIENT,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.END_TRANSACTION,
  RequestCode.RECALL_MESSAGE,
  RequestCode.LEDGERMQ_RECEIVE_MESSAGES,
  RequestCode.LEDGERMQ_SETTLE_LEASES,
]);

/** Four SDKs write their local time as if it were UTC, and time zones are up to 14 hours away. */
const TIME_ERROR_MS_MAX = 15 * 3_600_000;
const COMPACT_TIME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;
/** Of the Rust SDK. */
const RFC_3339_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/;
const HEX_SIGNATURE = /^[\da-f]{40}$/i;
const METADATA_CHARS_MAX = 1_024;
const NO_BODY = Buffer.alloc(0);
const ANONYMOUS: ExtFields = Object.freeze({});

/**
 * The ext fields for the metadata `authorization` and `x-mq-date-time` of a call; none if it names no user.
 *
 * @param authorization `MQv2-HMAC-SHA1 Credential=KEY[/...], SignedHeaders=x-mq-date-time, Signature=HEX`
 */
export function grpcSignatureFields(authorization: string, time: string): ExtFields {
  if (authorization.length + time.length > METADATA_CHARS_MAX) return ANONYMOUS;
  const accessKey = /Credential=([^,/\s]+)/.exec(authorization)?.[1];
  const signature = /Signature=(\w+)/.exec(authorization)?.[1] ?? '';
  return accessKey === undefined
    ? ANONYMOUS
    : { [ACCESS_KEY]: accessKey, [TIME]: time, [SIGNATURE]: signature };
}

/** Null if the request has no fields of `grpcSignatureFields`, or is none that a gateway sends for a gRPC call. */
export function grpcClaimOf({ code, extFields }: RemotingCommand, nowMs: number): Claim | null {
  const { [ACCESS_KEY]: accessKey = '', [TIME]: time = '', [SIGNATURE]: hex = '' } = extFields;
  if (accessKey === '' || !TRANSLATED.has(code)) return null;
  // With any other text in place of a time, the signature of a recorded remoting request would do.
  const isValid = HEX_SIGNATURE.test(hex) && Math.abs(parseTime(time) - nowMs) <= TIME_ERROR_MS_MAX;
  if (!isValid) return { accessKey, isSignedWith: () => false };
  const signature = Buffer.from(hex, 'hex').toString('base64');
  return { accessKey, isSignedWith: (key) => isSame(key.sign(time, NO_BODY), signature) };
}

/** NaN for any other text. */
function parseTime(text: string): number {
  if (COMPACT_TIME.test(text)) return Date.parse(text.replace(COMPACT_TIME, '$1-$2-$3T$4:$5:$6Z'));
  return RFC_3339_TIME.test(text) ? Date.parse(text) : Number.NaN;
}
