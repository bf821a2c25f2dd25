import { Buffer } from 'node:buffer';
import protobuf from 'protobufjs/minimal.js';
import { BrokerError } from '../errors.ts';

/** A 64-bit field as protobufjs decodes it. */
interface Long {
  readonly unsigned: boolean;
  toNumber(): number;
}

/**
 * The fields of a protobuf message as `plain` returns them. The generated types do not tell which fields of a nested
 * message may be absent, so all of those count as present.
 */
export type Plain<Message> = {
  readonly [Name in keyof Message as Exclude<Name, '$unknowns'>]: PlainValue<NonNullable<Message[Name]>>;
};

type PlainValue<Value> = Value extends Long
  ? number
  : Value extends readonly (infer Item)[]
    ? readonly PlainValue<Item>[]
    : Value extends Uint8Array | string | number | boolean
      ? Value
      : Plain<Required<Value>>;

/** What an encoder accepts. It writes nothing for a field that is missing or, unless `optional`, has its default value. */
export type Encodable<Value> = Value extends readonly (infer Item)[]
  ? readonly Encodable<Item>[]
  : Value extends Long | Uint8Array | string | number | boolean
    ? Value
    : { readonly [Name in keyof Value]?: Encodable<Value[Name]> | null | undefined };

/** The generated code of a message type. */
export interface MessageType<Message> {
  decode(bytes: Uint8Array): Message;
  encode(message: never): { finish(): Uint8Array };
}

export function encode<Message>(type: MessageType<Message>, fields: Encodable<Message>): Uint8Array {
  // The generated types ask for mutable arrays, but the encoders change nothing.
  return type.encode(fields as never).finish();
}

/** Seven bytes of a varint hold 49 bits, which a number can hold too. */
const NUMBER_BYTES_MAX = 7;

/** Reads lists of 64-bit fields, such as the offsets of leases, without an object for each. Only very large values become a `Long`. */
export class ListReader extends protobuf.BufferReader {
  constructor({ buffer, byteOffset, length }: Uint8Array) {
    super(Buffer.from(buffer, byteOffset, length));
  }

  override uint64s(values: (protobuf.Long | number)[] = []): (protobuf.Long | number)[] {
    const list = this.bytes();
    for (let from = 0; from < list.length;) {
      let at = from;
      let value = 0;
      let weight = 1;
      for (; (list[at] ?? 0) >= 0x80; at += 1, weight *= 0x80)
        value += ((list[at] as number) - 0x80) * weight;
      const fits = at < list.length && at - from < NUMBER_BYTES_MAX;
      values.push(
        fits ? value + (list[at] as number) * weight : new protobuf.Reader(list.subarray(from)).uint64(),
      );
      from = at + 1;
    }
    return values;
  }
}

/**
 * Converts a decoded message to plain data: omitted fields get their default values, and 64-bit fields become numbers.
 * Messages and `optional` fields that are not set are absent.
 *
 * @throws BrokerError ENTRY_INVALID like `readUint64`
 */
export function plain<Message extends object>(message: Message): Plain<Message> {
  const fields: Record<string, unknown> = {};
  // The prototype has every field, with its default value.
  for (const name of Object.keys(Object.getPrototypeOf(message) as object)) {
    const value = message[name as keyof Message];
    if (value !== null) fields[name] = plainValue(value);
  }
  return fields as Plain<Message>;
}

function plainValue(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.every(isNumber) ? value : value.map(plainValue);
  if (Object.getPrototypeOf(value) === Object.prototype)
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plainValue(item)]));
  if (!isLong(value)) return plain(value);
  // Signed fields hold numbers of clients and wall clocks, which must not stop a replica.
  return value.unsigned ? readUint64(value) : value.toNumber();
}

function isNumber(value: unknown): boolean {
  return typeof value === 'number';
}

function isLong(value: object): value is Long {
  return 'toNumber' in value;
}

/** @throws BrokerError ENTRY_INVALID if the value is not a safe integer */
export function readUint64(value: number | Long | null | undefined): number {
  const number = typeof value === 'number' ? value : (value?.toNumber() ?? 0);
  if (!Number.isSafeInteger(number)) {
    throw new BrokerError('ENTRY_INVALID', `a 64-bit field contains ${number}, which is not a safe integer`);
  }
  return number;
}
