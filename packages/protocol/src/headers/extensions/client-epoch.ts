// A client raises its epoch whenever it abandons an attempt that may still be on its way. A master that has seen the higher epoch refuses
// that attempt. RocketMQ ignores the field.

/** Extension field of a request. */
export const CLIENT_EPOCH = 'clientEpoch';
/** In a response SERVICE_NOT_AVAILABLE (14): the request was not executed, because its client has reached a higher epoch. */
export const STALE_EPOCH = 'staleEpoch';

export interface ClientEpoch {
  /** Up to 32 hex digits, which no other client object uses. */
  readonly id: string;
  readonly epoch: number;
}

export function encodeClientEpoch({ id, epoch }: ClientEpoch): string {
  return `${id}:${epoch}`;
}

/** Null if the field is absent or invalid. */
export function decodeClientEpoch(field: string | undefined): ClientEpoch | null {
  const [, id, epoch] = /^([\da-f]{1,32}):(\d{1,15})$/.exec(field ?? '') ?? [];
  return id === undefined ? null : { id, epoch: Number(epoch) };
}
