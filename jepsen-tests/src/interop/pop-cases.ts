import type { LocalCluster } from '@ledgermq/cluster';
import { LEDGERMQ, RocketMQServers } from '@ledgermq/harness';
import { masterOf, waitForMasters } from '@ledgermq/harness/cluster';
import { freePorts } from '@ledgermq/protocol/net';
import { execFile } from 'node:child_process';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { CaseTable } from './case-table.ts';
import { CheckingProgram } from './checking-program.ts';
import type { ClientProgram } from './client-program.ts';
import { UPSTREAM } from './compatibility-page.ts';
import { compileJava, javaProgram, JVM_OPTIONS } from './java-programs.ts';

/** Of the client, the proxy and the tests. */
export const POP_VERSION = '5.3.3';

const PROJECT = fileURLToPath(new URL('../../../interop-pop', import.meta.url));
const JAVA_PROJECT = fileURLToPath(new URL('../../../interop-java', import.meta.url));
const TARGET = join(PROJECT, 'target');
const LIBRARIES = join(TARGET, 'lib/*');
/** `Checks` and the other helpers of the Java programs. */
const HELPERS = join(JAVA_PROJECT, 'target', POP_VERSION, 'classes');

/** Each list runs in a process of its own. The tests mostly wait. */
const UPSTREAM_TESTS = [
  ['client.consumer.pop.PopOrderlyIT', 'client.consumer.pop.NotificationIT'],
  ['client.consumer.pop.BatchAckIT', 'client.consumer.pop.PopBigMessageIT'],
  ['retry.PopConsumerRetryIT', 'client.consumer.pop.PopMessageAndForwardingIT'],
  ['offset.OffsetResetForPopIT'],
].map((names) => names.map((name) => `org.apache.rocketmq.test.${name}`));

const run = promisify(execFile);

/** Java's push consumers in POP mode. At the end a master is killed. */
export async function runPopCases(table: CaseTable, cluster: LocalCluster): Promise<void> {
  const program = new CheckingProgram(javaProgram('Pop', POP_VERSION), [cluster.namesrvAddr]);
  await program.ready;
  await cluster.killNode(await masterOf(cluster, cluster.layout.groups[0]?.brokerName ?? ''));
  await waitForMasters(cluster);
  program.go();
  for (const result of await program.results) table.add(result);
}

/** `setPriority` with POP, and deduplication keys. Clients have priorities from 5.4 on. */
export async function runPriorityCases(table: CaseTable, { namesrvAddr }: LocalCluster): Promise<void> {
  const [program, version] = ['Priorities', '5.5.0'];
  compileJava(version, { program, options: ['-Donly.priorities=none'] });
  for (const result of await new CheckingProgram(javaProgram(program, version), [namesrvAddr]).results)
    table.add(result);
}

/** The gRPC SDK for Java through Apache's proxy, which listens on all interfaces meanwhile. */
export async function runProxyCases(table: CaseTable, { namesrvAddr }: LocalCluster): Promise<void> {
  await downloadLibraries();
  const classpath = [join(TARGET, 'sdk/*'), join(JAVA_PROJECT, 'target', POP_VERSION, 'lib/*'), HELPERS];
  const program = await compiled('proxy', classpath, [], 'BehindProxy');
  const ledgermq = (words: string): Promise<unknown> =>
    run(process.execPath, [LEDGERMQ, ...words.split(' '), '-n', namesrvAddr]);
  for (const [name, type, options] of [
    ['simple', 'normal', ''],
    ['push', 'normal', ''],
    ['retried', 'normal', ' --retries 2 --retry-delays 1s'],
    ['fifo', 'fifo', ' --fifo'],
  ]) {
    await ledgermq(`topics create ${name} --queues 2 --type ${type}`);
    await ledgermq(`groups create ${name}${options}`);
  }
  await using servers = new RocketMQServers({
    directory: join(TARGET, 'servers'),
    jvmOptions: ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', LIBRARIES],
  });
  const [grpcServerPort = 0, remotingListenPort = 0] = await freePorts('127.0.0.1', 2);
  const settings = { rocketMQClusterName: 'DefaultCluster', namesrvAddr, grpcServerPort, remotingListenPort };
  await servers.startProxy({ ...settings, useEndpointPortFromRequest: true });
  const args = [namesrvAddr, `127.0.0.1:${grpcServerPort}`];
  const { results } = new CheckingProgram({ ...program, client: `Proxy ${POP_VERSION}` }, args);
  for (const result of await results) table.add(result);
}

/**
 * RocketMQ's integration tests for POP, unchanged. Only their base classes, which start RocketMQ's brokers, are replaced.
 *
 * @param source a checkout of RocketMQ
 */
export async function runUpstreamTests(
  table: CaseTable,
  cluster: LocalCluster,
  source: string,
): Promise<void> {
  await downloadLibraries();
  const [tests, helpers] = [resolve(source, 'test/src/test/java'), resolve(source, 'test/src/main/java')];
  const files = UPSTREAM_TESTS.flat().map((name) => join(tests, `${name.replaceAll('.', '/')}.java`));
  const program = await compiled('upstream', [LIBRARIES, HELPERS], [tests, helpers], 'UpstreamTests', files);
  const args = [`-Dinterop.namesrv=${cluster.namesrvAddr}`, ...program.args];
  const runs = UPSTREAM_TESTS.map((classes) => new CheckingProgram({ ...program, args }, classes).results);
  for (const result of (await Promise.all(runs)).flat()) table.withPrefix(UPSTREAM).add(result);
}

async function downloadLibraries(): Promise<void> {
  await run('mvn', ['-q', '-B', 'process-classes'], { cwd: PROJECT });
}

/** Compiles a program in a folder of interop-pop/src, whose classes take precedence over those of the same name in `sources`. */
async function compiled(
  folder: string,
  libraries: readonly string[],
  sources: readonly string[],
  name: string,
  files: readonly string[] = [],
): Promise<ClientProgram> {
  const own = join(PROJECT, 'src', folder);
  const classes = join(TARGET, folder);
  const paths = ['-d', classes, '-cp', libraries.join(':'), '-sourcepath', [own, ...sources].join(':')];
  const main = join(own, 'org/ledgermq/interop', `${name}.java`);
  const flags = ['-J-XX:TieredStopAtLevel=1', '-nowarn', '-proc:none', '-encoding', 'UTF-8'];
  await run('javac', [...flags, ...paths, main, ...files]);
  const options = [...JVM_OPTIONS, `-Duser.home=${TARGET}`, '-cp', [classes, ...libraries].join(':')];
  const args = [...options, `org.ledgermq.interop.${name}`];
  return { client: `Java ${POP_VERSION}`, command: 'java', args, cwd: JAVA_PROJECT };
}
