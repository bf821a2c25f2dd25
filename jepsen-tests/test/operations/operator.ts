import { runCli, type RunResult } from '@ledgermq/harness';
import { startCluster, type ClusterOptions, type TestCluster } from '@ledgermq/harness/cluster';
import type { Administration } from '@ledgermq/client/internal';
import type { ExecutionContext } from 'ava';
import { administer, environmentOf } from '../../src/cluster/first-user.ts';

/** The command line of someone who administers a cluster. */
export interface Operator {
  /** Runs a command that must succeed. */
  readonly run: (...args: string[]) => Promise<RunResult>;
  /** Runs a command that may fail, and kills it as soon as its standard error matches `interruptAt`. */
  readonly attempt: (args: readonly string[], interruptAt?: RegExp) => Promise<RunResult>;
}

export interface OperatedCluster extends Operator {
  readonly cluster: TestCluster;
  /** For arranging and checking, at less cost than the command line. */
  readonly admin: Administration;
}

export function operatorWith(t: ExecutionContext, env: Record<string, string | undefined>): Operator {
  return {
    attempt: (args, interruptAt) => runCli(args, { env, ...(interruptAt && { interruptAt }) }),
    run: async (...args) => {
      const result = await runCli(args, { env });
      t.is(result.code, 0, `${args.join(' ')}: ${result.stdout}${result.stderr}`);
      return result;
    },
  };
}

/** Starts a cluster for one test, with its first user as the operator. */
export async function startOperated(t: ExecutionContext, options: ClusterOptions): Promise<OperatedCluster> {
  const cluster = await startCluster(options, t);
  const admin = administer(cluster);
  t.teardown(() => admin.cluster.close());
  return { cluster, admin, ...operatorWith(t, environmentOf(cluster)) };
}
