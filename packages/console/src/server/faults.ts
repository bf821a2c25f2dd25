// Says in plain sentences why a value does not fit its schema.
import { countOf, countText } from '@ledgermq/platform';
import type { TObject } from 'typebox';
import type { TLocalizedValidationError as Fault } from 'typebox/error';

export type Place = 'path' | 'query' | 'body';

export interface Described {
  readonly type?: string;
  readonly description?: string;
  readonly examples?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Described>>;
  readonly items?: Described;
  readonly anyOf?: readonly Described[];
}

const TYPES: Readonly<Record<string, string>> = {
  string: 'a string',
  integer: 'a whole number',
  number: 'a number',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
  null: 'null',
};

export function sentencesOf(place: Place, schema: TObject, faults: readonly Fault[]): string[] {
  // A refinement is asked only if the rest fits, so other errors are those of the other forms of a union.
  const refused = faults.filter(({ keyword }) => keyword === '~refine');
  const sentences = (refused.length > 0 ? refused : ofIntendedForms(faults)).flatMap((fault) => {
    const { instancePath: at, schemaPath } = fault;
    const field = partOf(schema, schemaPath);
    if (fault.keyword === 'additionalProperties')
      return fault.params.additionalProperties.map((name) =>
        unknownField(place, `${at}/${name}`, field.properties),
      );
    if (fault.keyword === 'required')
      return fault.params.requiredProperties.map(
        (name) => `${subjectOf(place, `${at}/${name}`)} is missing.`,
      );
    if (fault.keyword === 'boolean' || fault.keyword === 'anyOf') return [];
    const forms = partOf(schema, schemaPath.replace(/\/anyOf\/\d+$/, '')).anyOf ?? [field];
    const hasHint = fault.keyword === 'pattern' || (fault.keyword === 'type' && field.type === 'string');
    return `${subjectOf(place, at)} ${ruleOf(fault, forms)}.${hasHint ? hintOf(field) : ''}`;
  });
  return [...new Set(sentences)];
}

/** @param pointer such as `/letters/since` */
export function unknownField(place: Place, pointer: string, fields: object = {}): string {
  return `${subjectOf(place, pointer)} is unknown (valid here: ${Object.keys(fields).join(', ') || 'none'}).`;
}

/** Of the forms of each union, keeps the errors of the one that the value resembles most. */
function ofIntendedForms(faults: readonly Fault[]): readonly Fault[] {
  const formOf = ({ schemaPath }: Fault): string => /^.*?\/anyOf\/\d+/.exec(schemaPath)?.[0] ?? '';
  const unionOf = (form: string): string => form.replace(/\d+$/, '');
  const forms = [...Map.groupBy(faults, formOf)].map(([form, own]) => {
    const distance = ({ keyword, schemaPath }: Fault): number =>
      schemaPath !== form ? 0 : keyword === 'type' ? 100 : 1;
    return { form, distance: own.reduce((sum, fault) => sum + distance(fault), 0) };
  });
  forms.sort((a, b) => a.distance - b.distance);
  return faults.filter(
    (fault) => forms.find(({ form }) => unionOf(form) === unionOf(formOf(fault)))?.form === formOf(fault),
  );
}

function subjectOf(place: Place, pointer: string): string {
  if (pointer === '') return 'The request';
  const name = pointer
    .slice(1)
    .replaceAll(/\/(\d+)(?=\/|$)/g, '[$1]')
    .replaceAll('/', '.');
  return { body: `The field ${name}`, query: `The parameter ${name}`, path: `The ${name} in the address` }[
    place
  ];
}

function ruleOf(fault: Fault, forms: readonly Described[]): string {
  if (fault.keyword === 'type')
    return `must be ${[...new Set(forms.flatMap(({ type = '' }) => TYPES[type] ?? []))].join(' or ')}`;
  if (fault.keyword === 'enum') return `must be one of ${fault.params.allowedValues.join(', ')}`;
  if (fault.keyword === 'const') return `must be ${JSON.stringify(fault.params.allowedValue)}`;
  if (fault.keyword === 'pattern') return 'has the wrong form';
  if (fault.keyword === '~refine') return fault.message;
  const limit = 'limit' in fault.params ? Number(fault.params.limit) : 0;
  const atLeast = (thing: string): string =>
    limit === 1 ? 'must not be empty' : `needs at least ${countOf(limit, thing)}`;
  const rules: Partial<Record<Fault['keyword'], string>> = {
    minimum: `must be at least ${countText(limit)}`,
    maximum: `must be at most ${countText(limit)}`,
    minLength: atLeast('character'),
    minItems: atLeast('item'),
    maxLength: `may have at most ${countOf(limit, 'character')}`,
    maxItems: `may have at most ${countOf(limit, 'item')}`,
    maxProperties: `may have at most ${countOf(limit, 'name')}`,
  };
  return rules[fault.keyword] ?? 'is not valid';
}

/** @param pointer such as `#/properties/receipts/items` */
function partOf(schema: TObject, pointer: string): Described {
  let part: object = schema;
  for (const name of pointer.split('/').slice(1)) part = Object(Reflect.get(part, name)) as object;
  return part;
}

function hintOf({ description, examples = [] }: Described): string {
  const hints = [description ?? [], examples.slice(0, 1).map((one) => `Example: ${JSON.stringify(one)}`)];
  return hints
    .flat()
    .map((hint) => ` ${hint}`)
    .join('');
}
