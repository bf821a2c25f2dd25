import { dirname, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Not the working directory, which an editor chooses. */
const root = dirname(dirname(fileURLToPath(import.meta.url)));

/**
 * The folders of each package, from top to bottom. Files next to them are above all folders, except errors.ts, which is
 * below. A folder whose subfolders import each other has an entry of its own, such as `broker/replica`.
 */
const ORDER = {
  platform: ['program', 'system', 'text', 'time', 'ports'],
  protocol: ['net', 'access', 'headers', 'topic', 'security', 'message', 'value', 'frame', 'json'],
  'protocol/headers': ['extensions', 'admin', 'consume', 'send'],
  access: ['guard', 'audit', 'directory', 'policy'],
  raft: ['driver', 'snapshot', 'leadership', 'core', 'repair', 'membership', 'ports', 'wire'],
  store: ['state', 'key-index', 'votes', 'snapshot', 'log', 'dedup', 'timers', 'consume-queue', 'disk'],
  'store/log': ['recovery', 'cold', 'hints'],
  broker: ['backup', 'node', 'remoting', 'service', 'cluster', 'config', 'replica', 'metrics', 'machine'],
  'broker/machine': ['tables', 'retries'],
  'broker/node': ['threads', 'users', 'admin', 'membership', 'verification'],
  'broker/remoting': ['access', 'audit', 'quotas', 'overload', 'processors', 'registration', 'request'],
  'broker/service': [
    'testing',
    'history',
    'journey',
    'users',
    'sessions',
    'purge',
    'retirement',
    'schedules',
    'leases',
    'locks',
    'relocation',
    'transaction',
    'send',
    'backlogs',
    'delay',
    'pull',
    'keys',
    'offsets',
    'filter',
    'properties',
    'groups',
    'topics',
    'clients',
    'common',
  ],
  'broker/service/leases': ['receive', 'subscriptions', 'settle', 'limits'],
  'broker/replica': [
    'duties',
    'leadership',
    'membership',
    'apply',
    'read',
    'propose',
    'retention',
    'storage',
    'peers',
  ],
  client: ['admin', 'leases', 'producer', 'consumer', 'health', 'trace', 'message', 'network', 'options'],
  'client/admin': ['timeline', 'explain', 'dead-letters', 'groups', 'messages', 'topics', 'replicas'],
  settings: ['rocketmq', 'broker', 'files', 'schema'],
  namesrv: ['processors', 'kv', 'routes'],
  gateway: ['grpc', 'relay', 'members'],
  'gateway/grpc': ['calls', 'messages', 'http2'],
  cluster: ['processes', 'security', 'layout'],
  admin: [
    'backup',
    'migration',
    'recovery',
    'brokers',
    'nodes',
    'users',
    'groups',
    'schedules',
    'topics',
    'dead-letters',
    'messages',
    'key-order',
    'locks',
    'admin-ports',
    'doctor',
    'survey',
    'permissions',
    'task',
  ],
  console: ['server', 'api', 'callers', 'display'],
  'console/api': ['routes', 'messages', 'schemas'],
  cli: ['commands', 'failover-demo', 'tasks', 'options', 'input', 'screen'],
  checker: [
    'report',
    'verdict',
    'checks',
    'rules',
    'export',
    'models',
    'jobs',
    'order',
    'delivery',
    'deferred',
    'log',
    'linearizability',
    'history',
  ],
  simulation: [
    'cli',
    'scenarios',
    'jobs',
    'moves',
    'purges',
    'backlogs',
    'operator',
    'run',
    'checks',
    'faults',
    'world',
    'workload',
    'machines',
    'mutants',
    'seed',
    'record',
  ],
};
const BOTTOM = 1_000;

/** The package, folders and name of a file in `packages/<name>/src`; null for any other file. */
function partsOf(path) {
  const [packages, name, src, ...rest] = path.split(sep);
  return packages === 'packages' && src === 'src' && name in ORDER ? [name, ...rest] : null;
}

/** Why one file may not import another of the same package; null if it may. */
function violation(from, to) {
  const depth = from.findIndex((part, i) => part !== to[i]);
  if (depth < 1) return null;
  const isFolder = (parts) => depth < parts.length - 1;
  // Subfolders and the files next to them may import each other, except at the top level of a package.
  const ordered = depth === 1 ? isFolder(from) || isFolder(to) : isFolder(from) && isFolder(to);
  if (!ordered) return null;
  const order = ORDER[from.slice(0, depth).join('/')] ?? [];
  const nameOf = (parts) => parts.slice(1, depth + 1).join('/');
  const unlisted = [from, to].find((parts) => isFolder(parts) && !order.includes(parts[depth]));
  if (unlisted !== undefined) return `Add the folder "${nameOf(unlisted)}" to scripts/folder-order.mjs.`;
  const rankOf = (parts) => (parts[depth] === 'errors.ts' ? BOTTOM : order.indexOf(parts[depth]));
  if (rankOf(to) > rankOf(from)) return null;
  return `"${nameOf(from)}" may not import "${nameOf(to)}": imports must point downward.`;
}

/** Lint rule: imports between sibling folders of a package must point downward. */
export const folderOrder = {
  meta: { type: 'problem', schema: [] },
  create(context) {
    const from = partsOf(relative(root, context.filename));
    if (from === null) return {};
    const check = (node) => {
      const target = node.source?.value;
      if (typeof target !== 'string' || !target.startsWith('.')) return;
      const to = partsOf(relative(root, resolve(dirname(context.filename), target)));
      const message = to === null ? null : violation(from, to);
      if (message !== null) context.report({ node, message });
    };
    return { ImportDeclaration: check, ExportNamedDeclaration: check, ExportAllDeclaration: check };
  },
};
