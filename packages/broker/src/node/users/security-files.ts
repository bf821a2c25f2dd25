import type { Clock, Logger } from '@ledgermq/platform';
import type { CertificateState } from '@ledgermq/protocol';
import {
  MUTUAL_TLS,
  networkWith,
  refusalLog,
  ServerTls,
  tlsMetrics,
  type TlsMetric,
} from '@ledgermq/protocol/tls';
import { nodeNet, type NetPorts, type Network } from '@ledgermq/protocol/net';
import { readSecretFile, TlsFiles } from '@ledgermq/settings';
import type { BrokerConfig } from '../../config/config.ts';
import { secretOf } from '../../config/trust-config.ts';
import { BrokerError } from '../../errors.ts';

/** Adds the secret stored in `clusterSecretFile` to the configuration. */
export function withSecretFile(config: BrokerConfig): BrokerConfig {
  const file = config.clusterSecretFile;
  if (file === null) return config;
  return orInvalid(`"${file}" holds no usable secret`, () => {
    const clusterSecret = readSecretFile(file);
    secretOf({ clusterSecret });
    return { ...config, clusterSecret };
  });
}

/** What a node needs for the settings `tls` and `peerTls`. */
export interface NodeTls {
  /** For clients, name servers, forwarded requests and the admin port. */
  readonly net: NetPorts;
  /** For connections between nodes; absent without `peerTls`. */
  readonly peerNetwork?: Network;
  readonly tlsMetrics: readonly TlsMetric[];
  readonly certificates: () => CertificateState[];
}

/** Reads the certificates, and again whenever they change, for as long as the process runs. */
export function nodeTls(
  { tls, peerTls, peerTlsRequired }: Pick<BrokerConfig, 'tls' | 'peerTls' | 'peerTlsRequired'>,
  ports: { readonly clock: Clock; readonly logger: Logger },
  filesLogger: Logger = ports.logger,
): NodeTls {
  const open = (setting: string, settings: Parameters<typeof TlsFiles.read>[1]): ServerTls<TlsFiles> | null =>
    orInvalid(`cannot use the files of ${setting}`, () => {
      const files = TlsFiles.read(setting, settings, { ...ports, logger: filesLogger });
      files?.watch();
      return files && new ServerTls(files, ports);
    });
  const clients = open('tls', tls);
  const mode = peerTlsRequired ? 'enforcing' : 'permissive';
  const peers = open('peerTls', peerTls && { ...peerTls, ...MUTUAL_TLS, mode });
  return {
    net: clients?.secure(nodeNet) ?? nodeNet,
    ...(peers && { peerNetwork: networkWith(peers, refusalLog(ports.logger, ports.clock, 'peers')) }),
    tlsMetrics: tlsMetrics([clients, peers].filter((one) => one !== null)),
    certificates: () => [clients, peers].flatMap((one) => (one === null ? [] : certificatesOf(one.options))),
  };
}

function certificatesOf({ setting, expiresAt, unusable }: TlsFiles): CertificateState[] {
  return Object.entries(expiresAt).map(([file, at]) => ({
    setting: `${setting}.${file}`,
    expiresAt: at,
    unusable,
  }));
}

function orInvalid<Value>(problem: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw new BrokerError('CONFIG_INVALID', problem, { cause: error });
  }
}
