import {
  addNodes as addToBrokers,
  AdminPorts,
  CommandError,
  drainNode,
  overviewOf,
  readClusterState,
  removeNodes,
  replaceNode,
  resumeNode,
  rowsOf,
  type AdminPortOptions,
  type Change,
  type NodeAccess,
  type NodeRow,
  type NodeTask,
} from '@ledgermq/admin';
import type { Administration } from '@ledgermq/client/internal';
import { parseNames } from '../options/values.ts';
import { printResults } from '../screen/results.ts';
import type { Column } from '../screen/table.ts';
import { runChange, type TaskOptions } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

type Options = ClusterOptions & AdminPortOptions & TaskOptions;

const COLUMNS: readonly Column<NodeRow>[] = [
  { title: 'NODE', cell: ({ nodeId }) => nodeId },
  { title: 'STATE', cell: stateOf },
  { title: 'PEER ADDRESS', cell: ({ peerAddress }) => peerAddress ?? '-' },
  { title: 'MEMBER OF', cell: ({ memberOf }) => memberOf.join(', ') || '-', long: true },
  { title: 'MASTER OF', cell: ({ masterOf }) => masterOf.join(', ') || '-', long: true },
];

function stateOf({ up, diskHangs, drained }: NodeRow): string {
  const state = diskHangs ? 'disk hangs' : up ? 'up' : 'no response';
  return drained ? `${state}, drained` : state;
}

export function addNodes(program: ClusterCommand): void {
  const nodes = program
    .command('nodes')
    .description('list, add, replace, remove and drain the nodes of the cluster')
    .examples('ledgermq nodes list', 'ledgermq nodes replace n3 n4');
  nodes
    .command('list')
    .description('list the nodes, with their replicas and masters')
    .examples('ledgermq nodes list')
    .administer(list)
    .usesAdminPorts();
  const task = (name: string, description: string): ClusterCommand =>
    nodes.command(name).description(description).task();
  task('add', 'give nodes that were started with "join" a replica of each broker group')
    .argument('<nodes...>')
    .option('--brokers <name,...>', 'only of these broker groups', parseNames)
    .examples('ledgermq nodes add n4 n5')
    .administer((admin, ids: string[], options: Options & { readonly brokers?: string[] }) =>
      run(admin, options, (access) => addToBrokers(access, ids, options.brokers)),
    )
    .usesAdminPorts();
  task('replace', 'move all replicas of a node, which may be dead, to another, and remove it')
    .argument('<old>')
    .argument('<new>', 'a node that was started with "join"')
    .examples('ledgermq nodes replace n3 n4 --dry-run')
    .administer((admin, old: string, next: string, options: Options) =>
      run(admin, options, (access) => replaceNode(access, old, next)),
    )
    .usesAdminPorts();
  task('remove', 'take nodes out of all broker groups and out of the cluster')
    .argument('<nodes...>')
    .option('--ignore-unknown', 'accept names that the cluster never had', false)
    .examples('ledgermq nodes remove n4 n5')
    .administer((admin, ids: string[], options: Options & { readonly ignoreUnknown: boolean }) =>
      run(admin, options, (access) => removeNodes(access, ids, options.ignoreUnknown)),
    )
    .usesAdminPorts();
  task('drain', 'move all masters away from a node until it is resumed, so that it can be stopped')
    .argument('<node>')
    .examples('ledgermq nodes drain n2')
    .administer((admin, id: string, options: Options) =>
      run(admin, options, (access) => drainNode(access, id)),
    )
    .usesAdminPorts();
  task('resume', 'let a drained node be master again')
    .argument('<node>')
    .examples('ledgermq nodes resume n2')
    .administer((admin, id: string, options: Options) =>
      run(admin, options, (access) => resumeNode(access, id)),
    )
    .usesAdminPorts();
}

async function list({ cluster }: Administration, options: ClusterOptions & AdminPortOptions): Promise<void> {
  const { state, statuses } = await readClusterState(await AdminPorts.find(cluster, options));
  const rows = rowsOf(overviewOf(state, statuses));
  await printResults(rows, { columns: COLUMNS, json: options.json, none: 'the cluster has no nodes' });
}

async function run(
  { cluster }: Administration,
  options: Options,
  changeOf: (access: NodeAccess) => Change<NodeTask>,
): Promise<void> {
  const change = changeOf({ cluster, ports: await AdminPorts.find(cluster, options) });
  const plan = async (): Promise<NodeTask> => {
    const task = await change.plan();
    // A risk needs confirmation also if nothing is left to do, because a script may stop the node next.
    if (task.risks.length > 0 && task.steps.length === 0 && !options.dryRun && !options.yes)
      throw new CommandError(task.risks.join('; '));
    return task;
  };
  await runChange({ ...change, plan }, options);
}
