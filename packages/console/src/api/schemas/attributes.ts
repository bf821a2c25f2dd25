// The JSON fields for the options of topics and consumer groups, derived from the protocol's table of attributes.
import type { OptionAttribute, OptionFields, OptionTable } from '@ledgermq/protocol';
import Type, { type TOptional, type TSchema, type TUnsafe } from 'typebox';
import { flag, nullable } from './common.ts';

type Schemas<Fields> = { [Name in keyof Fields]: TUnsafe<Fields[Name]> };
type OptionalSchemas<Fields> = { [Name in keyof Fields]: TOptional<TUnsafe<Fields[Name]>> };

/** The fields of a request that changes options. */
export function requestFields<Table extends OptionTable>(table: Table): OptionalSchemas<OptionFields<Table>> {
  const entries = Object.values(table).map((row) => [row.field, Type.Optional(schemaOf(row, true))]);
  return Object.fromEntries(entries) as OptionalSchemas<OptionFields<Table>>;
}

/** The fields of a response that shows options. */
export function responseFields<Table extends OptionTable>(table: Table): Schemas<OptionFields<Table>> {
  // What RocketMQ's tools make of a topic may be out of range, such as one priority level.
  const entries = Object.values(table).map((row) => [row.field, schemaOf(row, row.default !== null)]);
  return Object.fromEntries(entries) as Schemas<OptionFields<Table>>;
}

function schemaOf(
  { description: phrase, range, default: usual, off }: OptionAttribute,
  isBounded: boolean,
): TSchema {
  const description = `${phrase.charAt(0).toUpperCase()}${phrase.slice(1)}.`;
  if (range === null) return flag(description);
  const bounds = isBounded ? { minimum: range.minimum, maximum: range.maximum } : { minimum: 0 };
  return usual === null
    ? nullable(
        Type.Integer({ ...bounds, description: `${description} With null it will ${off ?? 'be off'}.` }),
      )
    : Type.Integer({ ...bounds, description });
}
