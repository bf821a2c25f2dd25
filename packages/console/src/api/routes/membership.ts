import { ledgermq, operand } from '@ledgermq/client/internal';
import { expireKnownCluster } from '../../callers/survey.ts';
import { Problem } from '../../errors.ts';
import { route, type Route } from '../route.ts';
import { ClusterChange } from '../schemas/cluster.ts';
import { ChangeQuery } from '../schemas/common.ts';
import { Joining, JoiningQuery, NewMember, NewNodePath } from '../schemas/membership.ts';

const DIRECTORY = '/etc/ledgermq';
/** The consoles that are changing members. A plan names all members, so the one that ends last would undo another. */
const CHANGING = new WeakSet<object>();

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
      const all = await nodes.tasks.nodes(caller.cluster);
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
      const wasChanging = CHANGING.has(nodes.tasks);
      const plan = await nodes.tasks.addMember(caller.cluster, node, replaces ?? null);
      if (wasChanging || CHANGING.has(nodes.tasks))
        throw new Problem('refused', 'another change of members is in progress; wait until it has ended');
      if (!dryRun) {
        CHANGING.add(nodes.tasks);
        await plan.run(signal).finally(() => {
          CHANGING.delete(nodes.tasks);
          expireKnownCluster(caller);
        });
      }
      const left = replaces === undefined ? '' : ` with ${replaces} drained`;
      const lasting = `${node} first gets all messages; if the page is closed before that, the change stops${left}, and repeating it continues`;
      return {
        dryRun,
        effect: plan.steps.join(', then ') || 'nothing to do',
        warnings: [
          ...plan.warnings,
          ...(nodes.local?.warningsAbout(node) ?? []),
          ...(plan.steps.length > 0 ? [lasting] : []),
        ],
        command:
          replaces === undefined
            ? ledgermq('nodes', 'add', node)
            : ledgermq('nodes', 'replace', operand(replaces), operand(node)),
      };
    },
  }),
];
