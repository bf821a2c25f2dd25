// Tells what a user has changed in the file of a node from what its cluster has generated.
import { isDeepStrictEqual } from 'node:util';
import { isObject } from '@ledgermq/platform';

export type NodeSettings = Readonly<Record<string, unknown>>;

/** The settings that follow from the layout and the options of the cluster. Its other processes rely on them. */
const DERIVED: ReadonlySet<string> = new Set([
  ...['brokerClusterName', 'nodeId', 'dataDir', 'brokerIP1', 'peerListen', 'adminListen', 'namesrvAddr'],
  ...['peers', 'groups', 'flushDiskType', 'proxyProtocolFrom', 'clusterSecretFile', 'tls', 'peerTls'],
  ...['authenticationEnabled', 'authorizationEnabled', 'initAuthenticationUserFile'],
]);

/** The settings of a file that were not generated with these values, except for the derived ones. */
export function editsOf(existing: NodeSettings, generated: NodeSettings): NodeSettings {
  return difference(
    Object.fromEntries(Object.entries(existing).filter(([name]) => !DERIVED.has(name))),
    generated,
  );
}

export function withEdits(generated: NodeSettings, edits: NodeSettings): NodeSettings {
  const entries = Object.entries(edits).map(([name, value]): [string, unknown] => {
    const base = ownValue(generated, name);
    return [name, isObject(base) && isObject(value) ? withEdits(base, value) : value];
  });
  return { ...generated, ...Object.fromEntries(entries) };
}

/** The names of the derived settings that have different values, or that only one side has. */
export function differingDerived(one: NodeSettings, other: NodeSettings): string[] {
  return [...DERIVED].filter((name) => !isDeepStrictEqual(one[name], other[name]));
}

/** Such as `store.retention.fileReservedTime`. */
export function pathsOf(settings: NodeSettings): string[] {
  return Object.entries(settings).flatMap(([name, value]) =>
    isObject(value) ? pathsOf(value).map((path) => `${name}.${path}`) : name,
  );
}

function difference(settings: NodeSettings, generated: NodeSettings): NodeSettings {
  const entries = Object.entries(settings).flatMap(([name, value]): [string, unknown][] => {
    const base = ownValue(generated, name);
    if (!isObject(base) || !isObject(value)) return isDeepStrictEqual(base, value) ? [] : [[name, value]];
    const inner = difference(value, base);
    return Object.keys(inner).length === 0 ? [] : [[name, inner]];
  });
  return Object.fromEntries(entries);
}

function ownValue(settings: NodeSettings, name: string): unknown {
  return Object.hasOwn(settings, name) ? settings[name] : undefined;
}
