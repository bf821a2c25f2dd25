import { ACTIVE_GROUPS, encodeActiveGroups, proveClusterSecret, RESTORE_ID } from '@ledgermq/protocol';
import { addressesIn } from '@ledgermq/settings';
import { secretOf } from '../../config/trust-config.ts';
import { UserExchange } from '../../remoting/registration/user-exchange.ts';
import type { UserLinkPorts } from '../../remoting/registration/user-link.ts';
import type { NodeUsers } from '../../service/users/node-users.ts';
import { openNamesrv } from '../group-registration.ts';
import type { NodeParts } from '../node-parts.ts';

const PROOF_TIMEOUT_MS = 1_000;

/** Connects the users of a node to the name servers. Without a cluster secret anyone could pose as one, so there is no exchange. */
export function userExchange(
  node: NodeParts,
  users: NodeUsers,
  ports: Pick<UserLinkPorts, 'delivered' | 'isFirstStart'>,
): UserExchange {
  const { config, clock, random, loggers } = node;
  const secret = secretOf(config);
  const subject = { service: 'namesrv', cluster: config.brokerClusterName, caller: config.nodeId } as const;
  const connect: UserLinkPorts['connect'] = (callee, onClose, onFrames) =>
    openNamesrv(node, callee, { onClose, onFrames }, async (connection) =>
      secret === null
        ? 'unsupported'
        : proveClusterSecret(connection, secret, { ...subject, callee }, random, PROOF_TIMEOUT_MS),
    );
  const exchange = new UserExchange(
    secret === null ? [] : addressesIn(config.namesrvAddr),
    {
      store: users.store,
      clock,
      logger: loggers.component('users'),
      connect,
      ...ports,
      origin: () => originOf(node),
    },
    () => users.advance(),
  );
  users.connect(exchange);
  return exchange;
}

/** As in a registration, but also with the groups that have had no master yet. */
function originOf({
  config,
  cluster: { topology },
  replicas: { restoreId },
}: NodeParts): Record<string, string> {
  const names = [
    ...topology.groups.map(({ brokerName }) => brokerName),
    ...topology.facts.ofKind('state').map(({ name }) => name),
  ];
  return {
    haServerAddr: config.peers.find(({ id }) => id === config.nodeId)?.peerAddress ?? '',
    [ACTIVE_GROUPS]: encodeActiveGroups(
      new Map(names.map((name) => [name, topology.group(name)?.state === 'active'])),
    ),
    ...(restoreId === undefined ? {} : { [RESTORE_ID]: restoreId }),
  };
}
