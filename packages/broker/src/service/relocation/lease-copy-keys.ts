import { Buffer } from 'node:buffer';
import { decodeProperties, encodeProperties, MessageProperty, type MessageRecord } from '@ledgermq/protocol';

/** Clients make ids of 32 to 56 characters. A very long one would not fit into the properties of the copy. */
const ID_CHARS_MAX = 255;

export function keyOfAddress(address: number): string {
  return `@${address}`;
}

/** The properties of the record that keeps a leased message. With these keys, both ids of the message still find it. */
export function leaseCopyKeys({ physicalOffset, properties }: MessageRecord): Buffer {
  const id = decodeProperties(properties).get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? '';
  const keys = `${keyOfAddress(physicalOffset)} ${id.length > ID_CHARS_MAX ? '' : id}`.trimEnd();
  return Buffer.from(encodeProperties(new Map([[MessageProperty.KEYS, keys]])));
}
