/** Whether a parsed JSON value has a certain form. */
export type Shape = (value: unknown) => boolean;

/** Builders of shapes for the JSON that the processes of a cluster exchange. Objects may have further fields, of later releases. */
export const shape = {
  text: (value: unknown): boolean => typeof value === 'string',
  flag: (value: unknown): boolean => typeof value === 'boolean',
  natural: (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0,
  oneOf:
    (...allowed: readonly unknown[]): Shape =>
    (value) =>
      allowed.includes(value),
  orNull:
    (other: Shape): Shape =>
    (value) =>
      value === null || other(value),
  /** For a field that may be absent. */
  optional:
    (other: Shape): Shape =>
    (value) =>
      value === undefined || other(value),
  list:
    (item: Shape, lengthMax: number = Infinity): Shape =>
    (value) =>
      Array.isArray(value) && value.length <= lengthMax && value.every((one) => item(one)),
  object: (fields: Readonly<Record<string, Shape>>): Shape => {
    const entries = Object.entries(fields);
    return (value) =>
      typeof value === 'object' &&
      value !== null &&
      entries.every(([name, field]) => field(Reflect.get(value, name)));
  },
};

/** Undefined if the text is not JSON. */
export function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
