import { Buffer } from 'node:buffer';
import { decodeProperties, encodeProperties, MessageProperty, type MessageRecord } from '@ledgermq/protocol';

/** Clients make ids of 32 to 56 hex digits. A producer may send any other, which must not keep the copy from being stored. */
const PLAIN_ID = /^[!-~]{1,255}$/;

export function keyOfAddress(address: number): string {
  return `@${address}`;
}

/** The properties of the record that keeps a leased message. With these keys, both ids of the message still find it. */
export function leaseCopyKeys({ physicalOffset, properties }: MessageRecord): Buffer {
  const id = decodeProperties(properties).get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? '';
  const keys = `${keyOfAddress(physicalOffset)} ${PLAIN_ID.test(id) ? id : ''}`.trimEnd();
  return Buffer.from(encodeProperties(new Map([[MessageProperty.KEYS, keys]])));
}
