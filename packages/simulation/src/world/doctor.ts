import { diagnose, gatherFacts, type Finding, type NodeCondition } from '@ledgermq/admin';
import type { SimWorld } from './sim-world.ts';
import type { Session } from './terminal.ts';

/** What `ledgermq doctor` finds. */
export async function doctorFindings(
  { layout }: SimWorld,
  { admin, ports, options }: Session,
): Promise<readonly Finding[]> {
  const adminPort = async (address: string): Promise<NodeCondition> => {
    const status = (await ports.statuses()).find(({ nodeId }) => layout.adminAddress(nodeId) === address);
    if (status === undefined) throw new Error('no response');
    return { notReady: [], strayGroups: [], ...status };
  };
  const facts = await gatherFacts(admin, {
    namesrvs: options.namesrvAddr,
    timeoutMs: 30_000,
    probes: { adminPort },
  });
  return diagnose(facts).findings;
}

/** Its warnings and critical findings, in words. */
export async function doctorWarnings(world: SimWorld, session: Session): Promise<string[]> {
  return (await doctorFindings(world, session)).flatMap(({ severity, check, subject, cause }) =>
    severity === 'info' ? [] : `${check} ${subject}: ${cause}`,
  );
}
