import { decodeProperties, encodeProperties, STEP_INPUT } from '@ledgermq/protocol';
import type { Output } from './output-ids.ts';

/** Longer properties get no link, so that it never is the reason why a broker refuses an output. */
const LINKED_BYTES_MAX = 30_000;
const NO_CONTENT: readonly string[] = [STEP_INPUT];

/**
 * Adds the id of its input to an output, by which a timeline finds it. The id of a non-atomic output does not depend on the link,
 * so workers that set none make the same ids.
 */
export function withInput(output: Output, msgId: string): Output {
  const properties = `${withoutInput(output.properties)}${STEP_INPUT}\u0001${msgId}\u0002`;
  if (Buffer.byteLength(properties) > LINKED_BYTES_MAX) return output;
  return { ...output, properties, traceProperties: output.traceProperties?.concat(NO_CONTENT) ?? NO_CONTENT };
}

/** A handler may pass on the properties of its input. */
function withoutInput(properties: string): string {
  if (!properties.includes(STEP_INPUT)) return properties;
  return encodeProperties(new Map([...decodeProperties(properties)].filter(([name]) => name !== STEP_INPUT)));
}
