import { encodeAccessRefusal, ResponseCode, type ResponseParts } from '@ledgermq/protocol';

/**
 * - `not-ready`: the server does not know its users yet.
 * - `unchecked`: a node without access control has forwarded the request.
 */
export const DENIAL_REASONS = [
  'anonymous',
  'unknown-user',
  'wrong-signature',
  'disabled',
  'permission',
  'not-ready',
  'unchecked',
] as const;
export type DenialReason = (typeof DENIAL_REASONS)[number];

/** Why a request may not be executed. */
export type Denial =
  | {
      readonly reason: Exclude<DenialReason, 'permission'>;
      /** Only the name of a user that exists: any other access key may be a secret in the wrong place. */
      readonly user: string | null;
    }
  | {
      readonly reason: 'permission';
      readonly user: string;
      readonly action: string;
      readonly resource: string;
    };

/** A request that was refused, or would have been. */
export interface RefusedRequest {
  readonly denial: Denial;
  readonly code: number;
  /** As in `RequestCode`. */
  readonly request: string;
  /** The IP address of the client. */
  readonly host: string;
  /** Null on a name server. */
  readonly brokerName: string | null;
  /** `refused-oneway`: the client expects no response, and so learns nothing. `audited`: it was executed in audit-only mode. */
  readonly outcome: (typeof REFUSAL_OUTCOMES)[number];
}

export const REFUSAL_OUTCOMES = ['refused', 'refused-oneway', 'audited'] as const;

/** Gets every refusal, however many there are. */
export interface Refusals {
  add(refused: RefusedRequest): void;
}

/** Clients repeat a request that could not be decided. The others are not told what is wrong with their identity. */
export function responseTo(denial: Denial): ResponseParts & { readonly code: number } {
  const later = ResponseCode.SERVICE_NOT_AVAILABLE;
  switch (denial.reason) {
    case 'not-ready':
      return { code: later, remark: 'the users are not known yet; try again' };
    case 'unchecked':
      return {
        code: later,
        remark: 'the node that forwarded the request does not check access; connect to the master',
      };
    case 'permission':
      return { code: ResponseCode.NO_PERMISSION, ...encodeAccessRefusal({ ...denial, kind: 'permission' }) };
    default:
      return { code: ResponseCode.NO_PERMISSION, ...encodeAccessRefusal({ kind: 'identity' }) };
  }
}
