import { AccessError } from '@ledgermq/access';
import { CommandError, UsageError } from '@ledgermq/admin';
import {
  AccessDeniedException,
  MQError,
  NoResponseError,
  NotFoundError,
  type Cluster,
} from '@ledgermq/client/internal';
import { shellWord } from '@ledgermq/platform';
import { decodePropertiesText, RequestCode, ResponseCode, splitHostPort } from '@ledgermq/protocol';
import { once } from 'node:events';
import { connect } from 'node:tls';

/** The message of an error, followed by the command that helps. */
export function withRemedy(error: MQError): string {
  if (error instanceof NoResponseError) return `${error.message}; \`ledgermq status\` shows its replicas`;
  if (error instanceof AccessDeniedException) return `${error.message}; ${accessRemedy(error)}`;
  if (!(error instanceof NotFoundError)) return error.message;
  const missing = `there is no ${error.kind} "${error.subject}"`;
  if (error.kind === 'topic') return `${missing}; \`ledgermq topics list\` shows all`;
  if (error.kind === 'consumer group') return `${missing}; \`ledgermq groups list\` shows all`;
  if (error.kind === 'user') return `${missing}; \`ledgermq users list\` shows all`;
  if (error.kind === 'dead letter') return `${error.message}; \`ledgermq dlq list GROUP\` shows them`;
  return error.message;
}

function accessRemedy({ permission }: AccessDeniedException): string {
  if (permission === null) return 'check --credentials FILE, or LEDGERMQ_ACCESS_KEY and LEDGERMQ_SECRET_KEY';
  const { user, resource } = permission;
  const [action = '', other] = permission.action.split('/');
  if (['', 'Super', 'Node'].includes(action)) return 'use the credentials of a Super user';
  const grant = (name: string): string =>
    `\`ledgermq acl grant ${[user, name, resource].map(shellWord).join(' ')}\``;
  return `a Super user can run ${grant(action)}${other === 'Delete' ? `, or for a deletion or a purge ${grant(other)}` : ''}`;
}

/** Turns an error of the client into a CommandError. Finds out if another kind of server was given as name server. */
export async function explain(
  error: unknown,
  cluster: Cluster,
  namesrvs: readonly string[],
): Promise<unknown> {
  if (error instanceof AccessError) return new UsageError(error.message);
  if (!(error instanceof MQError)) return error;
  if (error.attempts[0]?.brokerName === '') {
    for (const address of namesrvs) {
      if (!(await speaksHttp(address))) continue;
      return new CommandError(
        `${address} is the admin port of a node, not a name server; name servers usually have port 9876`,
      );
    }
    const tls = cluster.ports.tls === undefined ? await firstWithTls(namesrvs) : null;
    if (tls !== null)
      return new CommandError(
        `${tls} requires TLS; name its certificate authority with --tls-ca FILE or LEDGERMQ_TLS_CA`,
      );
    const failures = error.attempts.map((attempt) => `${attempt.address}: ${attempt.error}`).join('; ');
    return new CommandError(
      `no name server responds (${failures}); start a cluster with \`ledgermq up\`, or name its server with -n or NAMESRV_ADDR`,
    );
  }
  if (error.code === 'ERR_MQ_BAD_OPTIONS' && !(error instanceof NotFoundError)) {
    for (const address of namesrvs) {
      const answer = await cluster.askServer(address, RequestCode.GET_BROKER_CONFIG).catch(() => null);
      if (answer?.code !== ResponseCode.SUCCESS) continue;
      const right = decodePropertiesText(answer.body).get('namesrvAddr') ?? '';
      const remedy = right === '' ? 'name servers usually have port 9876' : `use -n ${right}`;
      return new CommandError(`${address} is a node, not a name server; ${remedy}`);
    }
  }
  return new CommandError(withRemedy(error));
}

async function firstWithTls(addresses: readonly string[]): Promise<string | null> {
  for (const address of addresses) {
    // Sends nothing after the handshake, so the certificate does not matter.
    const socket = connect({ ...splitHostPort(address), rejectUnauthorized: false });
    try {
      await once(socket, 'secureConnect', { signal: AbortSignal.timeout(1_000) });
      return address;
    } catch {
      continue;
    } finally {
      socket.destroy();
    }
  }
  return null;
}

function speaksHttp(address: string): Promise<boolean> {
  return fetch(`http://${address}/livez`, { signal: AbortSignal.timeout(1_000) }).then(
    () => true,
    () => false,
  );
}
