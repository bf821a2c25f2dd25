import type { Type } from 'protobufjs';

/** The type of the bodies of a topic. */
export interface BodyType {
  /** Such as `shop.Order`. */
  readonly name: string;
  /** Returns ProtoJSON. @throws if the bytes are no such message, or nested more than 100 deep. */
  decode(bytes: Buffer): string;
}

/**
 * @param descriptors a FileDescriptorSet, as `protoc --include_imports -o FILE` writes it
 * @param typeNames by topic
 * @returns by topic
 * @throws Error that says what is wrong with them
 */
export async function protobufTypes(
  descriptors: Buffer,
  typeNames: ReadonlyMap<string, string>,
): Promise<Map<string, BodyType>> {
  // Most consoles never need these.
  const [{ default: protobuf }, { default: protojson }] = await Promise.all([
    import('protobufjs/light.js'),
    import('protobufjs/ext/protojson.js'),
    import('protobufjs/ext/descriptor.js'),
  ]);
  const root = attempt('it is no FileDescriptorSet with all its imports', () =>
    protobuf.Root.fromDescriptor(descriptors).resolveAll(),
  );
  const typeOf = (name: string): BodyType => {
    const type: Type = attempt(`it has no message ${name}`, () => root.lookupType(name));
    return { name, decode: (bytes) => protojson.toJsonString(type, type.decode(bytes)) };
  };
  return new Map(Array.from(typeNames, ([topic, name]) => [topic, typeOf(name)]));
}

function attempt<Value>(failure: string, work: () => Value): Value {
  try {
    return work();
  } catch (cause) {
    throw new Error(`${failure} (${(cause as Error).message})`, { cause });
  }
}
