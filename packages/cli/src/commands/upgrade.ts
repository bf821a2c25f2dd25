import type { Command } from 'commander';
import { setTimeout as delay } from 'node:timers/promises';
import { CommandError } from '../errors.ts';
import { adminOption, adminTokenOption, type AdminOptions } from '../options/admin-options.ts';
import { examples, jsonOption, namesrvOption, type OutputOptions } from '../options/common-options.ts';
import { AdminPorts } from '../requests/admin-ports.ts';
import { ClusterClient } from '../requests/cluster-client.ts';
import { refusalOf } from '../requests/refusals.ts';
import { printOutcome } from '../screen/results.ts';

/** Longer than a master needs to hear from all members after an election or a restart. */
const FINALIZE_MS_MAX = 5_000;
const POLL_MS = 200;

export function addUpgrade(program: Command): void {
  program
    .command('upgrade')
    .description('complete an upgrade of the nodes')
    .addHelpText('after', examples('ledgermq upgrade finalize'))
    .command('finalize')
    .description('raise the cluster version now; afterwards no node can go back to the release before')
    .argument('[broker]', 'default: all')
    .addOption(namesrvOption())
    .addOption(jsonOption())
    .addOption(adminOption())
    .addOption(adminTokenOption())
    .addHelpText('after', examples('ledgermq upgrade finalize', 'ledgermq upgrade finalize broker-a'))
    .action(finalize);
}

async function finalize(only: string | undefined, options: AdminOptions & OutputOptions): Promise<void> {
  using cluster = new ClusterClient(options.namesrv);
  const ports = await AdminPorts.find(cluster, options.admin, options.adminToken);
  const all = (await ports.requireStatuses()).flatMap(({ groups }) =>
    groups.map(({ brokerName }) => brokerName),
  );
  for (const brokerName of only === undefined ? [...new Set(all)].sort() : [only]) {
    const clusterVersion = await raise(ports, brokerName);
    printOutcome(
      options,
      { brokerName, clusterVersion },
      `${brokerName} has cluster version ${clusterVersion}`,
    );
  }
}

/** Returns the version in force when it is the one that the master supports. */
async function raise(ports: AdminPorts, brokerName: string): Promise<number> {
  for (const deadline = performance.now() + FINALIZE_MS_MAX; ; await delay(POLL_MS)) {
    const { address, status, node } = await ports.masterOf(brokerName);
    const { clusterVersion, memberVersions = {}, voters, learners } = status;
    const supported = node.supportedClusterVersion;
    if (supported === undefined) throw new CommandError(`${brokerName}: upgrade ${node.nodeId} first`);
    if (Object.values(memberVersions).some((version) => version > supported))
      throw new CommandError(`${brokerName}: upgrade ${node.nodeId} first`);
    if (clusterVersion === supported) return supported;
    const { accepted, reason } = await ports.order(address, brokerName, 'upgrade', {});
    if (!accepted && reason !== 'needs-upgrade' && reason !== 'not-leader')
      throw refusalOf(brokerName, reason);
    const behind = [...voters, ...learners].filter((id) => (memberVersions[id] ?? supported) < supported);
    if (!accepted && behind.length > 0)
      throw new CommandError(`${brokerName}: upgrade ${behind.join(', ')} first`);
    if (performance.now() >= deadline)
      throw new CommandError(
        `${brokerName} still has cluster version ${clusterVersion}; all its members must be running: see \`ledgermq status\``,
      );
  }
}
