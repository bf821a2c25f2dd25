import { addNodes, overviewOf, readClusterState, replaceNode } from '@ledgermq/admin';
import { ledgermq, operand } from '@ledgermq/client/internal';
import { nodeAccess } from '../../callers/node-control.ts';
import { expireKnownCluster } from '../../callers/survey.ts';
import { route, type Route } from '../route.ts';
import { ClusterChange } from '../schemas/cluster.ts';
import { ChangeQuery } from '../schemas/common.ts';
import { Joining, JoiningQuery, NewMember, NewNodePath } from '../schemas/membership.ts';
import { carryOut, NOTHING_TO_DO } from './cluster.ts';

const DIRECTORY = '/etc/ledgermq';

export const membershipRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/new-nodes/:node',
    id: 'getJoining',
    summary: 'Whether a new node has joined the cluster, and how to start it',
    params: NewNodePath,
    query: JoiningQuery,
    answer: Joining,
    async handle({ params: { node }, query: { host = 'ADDRESS' }, caller, nodes }) {
      const { state, statuses } = await readClusterState((await nodeAccess(nodes, caller.cluster)).ports);
      const all = overviewOf(state, statuses).nodes;
      const command = ledgermq('nodes', 'list');
      const known = all.find(({ id }) => id === node);
      if (known?.up === true) return { joined: true, steps: [], command };
      if (known !== undefined)
        return {
          joined: false,
          steps: [{ text: `${node} has joined, but does not respond.`, code: null }],
          command,
        };
      if (nodes.local !== null) {
        const text = `The console of \`ledgermq up\` starts it on this machine: POST /nodes/${node}/start.`;
        return { joined: false, steps: [{ text, code: null }], command };
      }
      const join = all.flatMap(({ up, peerAddress }) => (up ? (peerAddress ?? []) : [])).join(';');
      const steps = [
        {
          text: `Where the key of the authority is, add the address to the certificate. Then copy ${DIRECTORY} to ${node}.`,
          code: ledgermq('secrets', DIRECTORY, host, '--ca-key', `${DIRECTORY}-ca.key`),
        },
        {
          text: 'Add these settings to its broker.conf, which needs no `peers` or `groups`. Its `dataDir` must be empty.',
          code: JSON.stringify({ nodeId: node, brokerIP1: host, join }, null, 1).replaceAll(/\n ?/g, ' '),
        },
        {
          text: 'Start it, by its service or with this command.',
          code: ledgermq('broker', '--config', `${DIRECTORY}/broker.conf`),
        },
      ];
      return { joined: false, steps, command };
    },
  }),
  route({
    method: 'POST',
    path: '/members',
    id: 'addMember',
    summary: 'Give a node that has joined a replica of each broker group, or the place of another node',
    query: ChangeQuery,
    body: NewMember,
    answer: ClusterChange,
    async handle({ query: { dryRun = false }, body: { node, replaces }, caller, nodes, signal }) {
      const access = await nodeAccess(nodes, caller.cluster);
      const change = replaces === undefined ? addNodes(access, [node]) : replaceNode(access, replaces, node);
      const { effect, warnings } = await carryOut(change, dryRun, signal).finally(() =>
        expireKnownCluster(caller),
      );
      const left = replaces === undefined ? '' : ` with ${replaces} drained`;
      const lasting = `${node} first gets all messages; if the page is closed before that, the change stops${left}, and repeating it continues`;
      return {
        dryRun,
        effect,
        warnings: [
          ...warnings,
          ...(nodes.local?.warningsAbout(node) ?? []),
          ...(effect === NOTHING_TO_DO ? [] : [lasting]),
        ],
        command:
          replaces === undefined
            ? ledgermq('nodes', 'add', node)
            : ledgermq('nodes', 'replace', operand(replaces), operand(node)),
      };
    },
  }),
];
