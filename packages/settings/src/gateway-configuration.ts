import {
  readBrokerConfiguration,
  type BrokerConfiguration,
  type BrokerSources,
} from './broker-configuration.ts';
import { setPart, tlsParts, tlsRelation, tlsSetting, type TlsSettings } from './broker/tls-settings.ts';
import { readFileContent, type ConfigurationFile } from './files/configuration-file.ts';
import { FileNotes } from './files/file-notes.ts';
import { optionOf } from './namesrv-settings.ts';
import { describeFault } from './schema/fault.ts';
import { addressList, parseNetworkAddress } from './schema/network-address.ts';
import { Type } from './schema/schema.ts';
import { readSettings } from './schema/settings-reader.ts';

/** Reads the configuration of any node. A file that all nodes share has no node id, and is read as that of its first peer. */
export function readGatewayConfiguration(sources: BrokerSources): BrokerConfiguration {
  // Without a file these are the defaults. A node needs a name server, but a gateway never contacts it.
  if (sources.file === null) return readBrokerConfiguration({ ...sources, namesrvAddr: '127.0.0.1:9876' });
  const environment = {
    ...sources.environment,
    LEDGERMQ_NODE_ID: firstPeerOf(sources.file),
    LEDGERMQ_GROUP_THREADS: '',
  };
  return readBrokerConfiguration({ ...sources, environment });
}

/** The options `--tls-*` of a gateway, without their dashes, as `parseArgs` takes them. */
export const GATEWAY_TLS_OPTIONS: Readonly<Record<string, { readonly type: 'string' }>> = Object.fromEntries(
  Array.from(tlsParts.keys(), (path) => [optionOf(path).slice(2), { type: 'string' }]),
);

/** The setting `tls` of the nodes, with the parts replaced that the options of a gateway name. Throws for all faults. */
export function gatewayTls(
  tls: TlsSettings | null,
  options: Readonly<Record<string, unknown>>,
): TlsSettings | null {
  const given = { tls };
  for (const path of tlsParts.keys()) {
    const word = options[optionOf(path).slice(2)];
    if (word !== undefined) setPart(given, path, word);
  }
  const { settings, faults } = readSettings(Type.Object({ tls: tlsSetting }), given, {
    relations: [tlsRelation],
  });
  if (settings !== null) return settings.tls;
  throw new Error(faults.map((fault) => describeFault({ ...fault, path: optionOf(fault.path) })).join('; '));
}

function firstPeerOf(file: ConfigurationFile): string | undefined {
  const content = readFileContent(file, new FileNotes(file.name));
  if (content.type !== 'json') return undefined;
  const id = (content.value as { peers?: ({ id?: unknown } | null)[] | null } | null)?.peers?.[0]?.id;
  return typeof id === 'string' ? id : undefined;
}

/**
 * The entries of the nodes' `proxyProtocolFrom` that may be proxies in front of a gateway. A network that contains the gateway is
 * listed for the gateway's own sake, and contains its clients too.
 */
export function proxiesInFrontOf(
  ownAddresses: readonly string[],
  proxyProtocolFrom: readonly string[],
): string[] {
  return proxyProtocolFrom.filter((entry) => {
    const network = parseNetworkAddress(entry);
    const isOneAddress = network?.prefixBits === (network?.family === 'ipv4' ? 32 : 128);
    return isOneAddress || !ownAddresses.some(addressList([entry]));
  });
}
