/** Objects whose keys are data, and a list that is filled only now and then. */
const OPAQUE: ReadonlySet<string> = new Set([
  'properties',
  'allProperties',
  'memberVersions',
  'longWork',
  'before',
  'after',
]);

/** The paths of all fields of a JSON value, such as `.groups[].role`. */
export function fieldsOf(value: unknown, path: string = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, part]) => [
    `${path}.${name}`,
    ...(OPAQUE.has(name) ? [] : fieldsOf(part, `${path}.${name}`)),
  ]);
}

export interface JsonSchema {
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly enum?: readonly string[];
}

/** The paths of all fields that a schema allows, and `PATH=VALUE` for each value of an enumeration. */
export function allowedBy(
  { properties = {}, items, anyOf = [], enum: values = [] }: JsonSchema,
  path: string = '',
): string[] {
  return [
    ...Object.entries(properties).flatMap(([name, part]) => [
      `${path}.${name}`,
      ...allowedBy(part, `${path}.${name}`),
    ]),
    ...(items === undefined ? [] : allowedBy(items, `${path}[]`)),
    ...anyOf.flatMap((part) => allowedBy(part, path)),
    ...values.map((value) => `${path}=${value}`),
  ];
}
