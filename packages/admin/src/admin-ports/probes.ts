import type { Cluster } from '@ledgermq/client/internal';
import { adminRequest } from '@ledgermq/cluster';
import { splitHostPort } from '@ledgermq/protocol';
import { ClientTls } from '@ledgermq/protocol/tls';
import { once } from 'node:events';
import { json } from 'node:stream/consumers';
import { connect } from 'node:tls';
import type { NodeCondition, Probes } from '../doctor/facts.ts';

const TIMEOUT_MS = 3_000;

export function probesWith(tls: Cluster['ports']['tls']): Probes {
  return {
    async adminPort(address) {
      const response = await adminRequest(address, '/status', { timeoutMs: TIMEOUT_MS, tls });
      const status = (await json(response)) as Partial<NodeCondition> & { readonly message?: string };
      if (response.statusCode !== 200) throw new Error(status.message ?? `status ${response.statusCode}`);
      const { notReady = [], strayGroups = [], started, missingMark, rivals } = status;
      const groups = status.groups?.map(({ brokerName }) => ({ brokerName }));
      return { notReady, strayGroups, groups, started, missingMark, rivals };
    },
    certificateExpiry: tls && ((address) => certificateExpiry(address, new ClientTls(tls))),
  };
}

async function certificateExpiry(address: string, tls: ClientTls): Promise<number> {
  const { host, port } = splitHostPort(address);
  const socket = connect({ ...tls.optionsFor(host), host, port });
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    await once(socket, 'secureConnect', { signal });
    const expiry = Date.parse(socket.getPeerCertificate().valid_to);
    // In TLS 1.3 the server's handshake ends later than the client's. It would log an abrupt close as a failed handshake.
    await once(socket.end().resume(), 'close', { signal }).catch(() => undefined);
    return expiry;
  } finally {
    socket.destroy();
  }
}
