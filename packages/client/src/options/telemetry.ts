import { MessageProperty, NAME_END, VALUE_END } from '@ledgermq/protocol';
import { tracingChannel, type TracingChannel } from 'node:diagnostics_channel';

/** The parts of `@opentelemetry/api` that carry a trace from a producer to its consumers. */
export interface OpenTelemetry {
  /** The context API. */
  readonly context: {
    active(): unknown;
    with<T>(context: unknown, fn: () => T): T;
  };
  /** The propagation API. */
  readonly propagation: {
    inject(context: unknown, carrier: Record<string, string>): void;
    extract(context: unknown, carrier: Record<string, string>): unknown;
  };
}

type Channel = 'send' | 'process';

/** The tracing channels of `node:diagnostics_channel`: one event for each send, and one for each handler call. */
const channels: Readonly<Record<Channel, TracingChannel>> = {
  send: tracingChannel('ledgermq:send'),
  process: tracingChannel('ledgermq:process'),
};

export function isObserved(name: Channel): boolean {
  const { start, end, asyncStart, asyncEnd, error } = channels[name];
  return (
    start.hasSubscribers ||
    end.hasSubscribers ||
    asyncStart.hasSubscribers ||
    asyncEnd.hasSubscribers ||
    error.hasSubscribers
  );
}

/** Runs `run`, and publishes `event` at its start and end with its `result` or `error`. */
export function observe<T>(name: Channel, event: object, run: () => Promise<T>): Promise<T> {
  return channels[name].tracePromise(run, event);
}

/** The parts of a message that become its properties. */
interface Described {
  readonly properties?: object | undefined;
  readonly tags?: unknown;
  readonly keys?: unknown;
  readonly shardingKey?: unknown;
}

/** Brokers accept 31,598 bytes of properties, including those that the producer and they themselves add. */
const TRACED_BYTES_MAX = 30_000;
const RESERVED: ReadonlySet<string> = new Set(Object.values(MessageProperty));

/**
 * The message with the trace context of the running code in its properties. That context comes from whoever has called the
 * application, so what would make the send fail is left out.
 *
 * @param replaces whether it replaces a trace context that the message has.
 */
export function withTraceContext<Message extends Described>(
  message: Message,
  openTelemetry: OpenTelemetry | null,
  replaces: boolean = false,
): Message {
  if (openTelemetry === null) return message;
  const { properties, tags, keys, shardingKey } = message;
  let room = TRACED_BYTES_MAX - bytesOf([Object.entries(properties ?? {}), tags, keys, shardingKey]);
  const carried: Record<string, string> = {};
  for (const [name, value] of Object.entries(injected(openTelemetry))) {
    if (!isPropertyText(name) || !isPropertyText(value) || RESERVED.has(name)) continue;
    const bytes = bytesOf([name, value]);
    if (bytes > room) continue;
    room -= bytes;
    carried[name] = value;
  }
  return { ...message, properties: replaces ? { ...properties, ...carried } : { ...carried, ...properties } };
}

function injected({ context, propagation }: OpenTelemetry): Readonly<Record<string, unknown>> {
  const carrier: Record<string, string> = {};
  try {
    propagation.inject(context.active(), carrier);
  } catch {
    // The message goes with what has been injected so far.
  }
  return carrier;
}

function isPropertyText(text: unknown): text is string {
  return typeof text === 'string' && text !== '' && !text.includes(NAME_END) && !text.includes(VALUE_END);
}

/** With a separator after each part. */
function bytesOf(parts: readonly unknown[]): number {
  return Buffer.byteLength(parts.join()) + 1;
}

/** Runs `run` in the trace context of a message, or in the current one if that cannot be read. */
export function inTraceOf<T>(
  { context, propagation }: OpenTelemetry,
  properties: ReadonlyMap<string, string>,
  run: () => T,
): T {
  let extracted: unknown;
  try {
    extracted = propagation.extract(context.active(), Object.fromEntries(properties));
  } catch {
    return run();
  }
  return context.with(extracted, run);
}
