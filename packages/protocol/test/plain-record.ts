import * as fc from 'fast-check';

/** Generates only plain objects, so that deepEqual can compare them with decoded values. */
export function record<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(model, { noNullPrototype: true });
}
