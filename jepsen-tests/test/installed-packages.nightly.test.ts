import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { consolePortFrom } from '@ledgermq/cluster';
import { freePortOfUp } from '@ledgermq/harness/cluster';
import {
  createRequest,
  decodeClusterInfo,
  encodeSendHeaderV2,
  MASTER_ID,
  RequestCode,
  SysFlag,
} from '@ledgermq/protocol';
import test, { type ExecutionContext } from 'ava';
import { askServer } from '../src/cluster/node-request.ts';
import { nodesOfImage, replayImage, type Image } from './image-steps.ts';
import { installProject, runTests } from './node-project.ts';

const NODE_OF_IMAGE = '26.15.1';
/** The first version that `engines` admits. */
const OLDEST_NODE = '26.10.0';
const REFUSED_NODE = '22.23.3';
const NEWEST_COMPILER = 'typescript-compiler/bin/tsc';
const COMPILERS = ['typescript/bin/tsc', NEWEST_COMPILER];
const STEP_MS_MAX = 600_000;

const root = fileURLToPath(new URL('../../../', import.meta.url));
const tools = join(root, 'node_modules');

/** Sends a message and prints it when it arrives. */
const PROGRAM = `
import { Consumer, json, Producer, topic, type ClientOptions } from '@ledgermq/client';

interface Order {
  readonly id: string;
}

async function main(namesrvAddr: string, name: string): Promise<void> {
  const options: ClientOptions = { namesrvAddr };
  const orders = topic(name, json<Order>());
  const producer = new Producer('shop', options);
  await producer.send(orders, { value: { id: 'order 7' } });
  const consumer = new Consumer(name, { ...options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' });
  const received = new Promise<string>((resolve) => {
    consumer.subscribe(orders, ({ value }) => resolve(value.id));
  });
  await consumer.start();
  console.log(await received);
  await consumer.shutdown();
  await producer.shutdown();
}

void main(process.argv[2] ?? '', process.argv[3] ?? '');
`;

const TEXT = 'order 7 is paid. '.repeat(300);
/** `TEXT`, as the ZstdCompressor of rocketmq-common 5.3.3 compresses it at level 5 with zstd-jni 1.5.2-2. */
const JAVA_ZSTD = Buffer.from(
  '28b52ffd0058cc0000886f72646572203720697320706169642e200100b187fab904010000',
  'hex',
);

/** Sends `TEXT`, which is long enough to be compressed. Prints the compression and body of both messages of the topic. */
const COMPRESSION = `
import { Consumer, Producer } from '@ledgermq/client';

const [namesrvAddr, name] = process.argv.slice(2);
const producer = new Producer('shop', { namesrvAddr });
await producer.send({ topic: name, body: '${TEXT}' });
const consumer = new Consumer(name, { namesrvAddr, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' });
const bodies = new Map();
const received = new Promise((resolve) => {
  consumer.subscribe(name, (message) => {
    const compression = message.sysFlag & ${SysFlag.COMPRESSED | SysFlag.COMPRESSION_MASK};
    try {
      bodies.set(compression, message.body.toString());
    } catch (error) {
      bodies.set(compression, error.cause.message);
    }
    if (bodies.size === 2) resolve();
  });
});
await consumer.start();
await received;
console.log(JSON.stringify(Object.fromEntries(bodies)));
await consumer.shutdown();
await producer.shutdown();
`;

/** Runs a cluster until it gets SIGTERM. */
const CLUSTER = `
import { startTestCluster, type TestClusterOptions } from '@ledgermq/testing';

const options: TestClusterOptions = { nodes: undefined };
const mq = await startTestCluster(options);
console.log(mq.namesrvAddr);
process.once('SIGTERM', () => void mq.stop());
`;

interface Projects {
  /** Contains other versions of Node. */
  readonly nodes: string;
  /** Contains only `@ledgermq/client`. */
  readonly client: string;
  /** Its working directory is a project with all packages. */
  readonly image: Image;
}

function nodeIn(project: string, version: string): string {
  return join(project, 'node_modules', `node-${version}`, 'bin', 'node');
}

/** Runs a program to its end and returns its output. */
async function run(
  program: string,
  args: readonly string[],
  cwd: string = root,
  env: NodeJS.ProcessEnv = process.env,
): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args, { cwd, env, timeout: STEP_MS_MAX });
  return stdout;
}

/** Installs packages into an empty project. Rejects if one of them is made for a newer Node. */
async function install(folder: string, packages: readonly string[]): Promise<void> {
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  await run(
    'npm',
    [
      'install',
      '--prefer-offline',
      '--no-audit',
      '--no-fund',
      '--loglevel=error',
      '--engine-strict',
      ...packages,
    ],
    folder,
  );
}

/** Packs all packages and installs them, with the steps of the container image. */
async function installPackages(scratch: string): Promise<Projects> {
  const system = process.platform === 'win32' ? 'win' : process.platform;
  const versions = [REFUSED_NODE, OLDEST_NODE, NODE_OF_IMAGE];
  const [nodes, client] = [join(scratch, 'nodes'), join(scratch, 'client')];
  await install(
    nodes,
    versions.map((version) => `node-${version}@npm:node-${system}-${process.arch}@${version}`),
  );
  const node = nodeIn(nodes, NODE_OF_IMAGE);
  const image = await replayImage({ context: root, folder: scratch, node, run });
  const packed = image.inBuild('/tarballs');
  const ofClient = readdirSync(packed).filter((name) => /-(client|protocol|platform)-[\d.]+tgz$/.test(name));
  await install(
    client,
    ofClient.map((name) => join(packed, name)),
  );
  return { nodes, client, image };
}

/** Compiles the program as an ES module and as CommonJS. */
async function compileProgram(project: string): Promise<void> {
  for (const name of ['program.mts', 'program.cts']) writeFileSync(join(project, name), PROGRAM);
  for (const compiler of COMPILERS) {
    await compile(project, compiler, 'node16', ['program.mts', 'program.cts']);
    await compile(project, compiler, 'nodenext', ['program.mts', 'program.cts']);
  }
}

/** Compiles with strict options, and checks the declarations of the installed packages. */
async function compile(
  project: string,
  compiler: string,
  module: 'node16' | 'nodenext',
  sources: readonly string[],
): Promise<void> {
  const options = [
    '--strict',
    '--exactOptionalPropertyTypes',
    '--skipLibCheck',
    'false',
    '--target',
    'es2022',
  ];
  await run(
    process.execPath,
    [join(tools, compiler), '--ignoreConfig', '--module', module, ...options, ...sources],
    project,
  );
}

async function bundle(project: string, format: 'esm' | 'cjs'): Promise<string> {
  const file = join(project, `bundle.${format === 'esm' ? 'mjs' : 'cjs'}`);
  const options = [
    '--bundle',
    '--platform=node',
    '--target=node26',
    `--format=${format}`,
    `--outfile=${file}`,
  ];
  await run(join(tools, '.bin', 'esbuild'), ['program.mts', '--log-level=error', ...options], project);
  return file;
}

/** Runs a cluster with the packages and the Node of the image while `use` runs. */
async function withCluster(
  { workdir, env }: Image,
  use: (namesrvAddr: string) => Promise<void>,
): Promise<void> {
  const cluster = spawn('node', ['cluster.mjs'], {
    cwd: workdir,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(cluster, 'exit');
  try {
    const [namesrvAddr] = (await once(createInterface(cluster.stdout), 'line')) as [string];
    await use(namesrvAddr);
  } finally {
    cluster.kill();
    await ended;
  }
}

/** Sends the request of a Java producer that compresses with Zstandard. */
async function sendJavaZstd(namesrvAddr: string, topic: string): Promise<void> {
  const { body } = await askServer(namesrvAddr, createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {}));
  const master = decodeClusterInfo(body).brokerAddrTable.get('broker-a')?.brokerAddrs.get(MASTER_ID) ?? '';
  const header = encodeSendHeaderV2({
    producerGroup: 'java',
    topic,
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 4,
    queueId: 0,
    sysFlag: SysFlag.COMPRESSED | SysFlag.COMPRESSION_ZSTD,
    bornTimestamp: Date.now(),
    flag: 0,
    properties: '',
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch: false,
    brokerName: null,
  });
  await askServer(master, createRequest(RequestCode.SEND_MESSAGE_V2, header, JAVA_ZSTD));
}

/** The client reads its own zlib, and Java's Zstandard. */
async function tryCompression(
  t: ExecutionContext,
  node: string,
  project: string,
  namesrvAddr: string,
  topic: string,
): Promise<void> {
  await sendJavaZstd(namesrvAddr, topic);
  t.deepEqual(
    JSON.parse(await run(node, ['compression.mjs', namesrvAddr, topic], project)),
    {
      [SysFlag.COMPRESSED]: TEXT,
      [SysFlag.COMPRESSED | SysFlag.COMPRESSION_ZSTD]: TEXT,
    },
    node,
  );
}

test('the packages work in other projects, compiled and bundled, and in the image', async (t) => {
  t.timeout(2 * STEP_MS_MAX);
  const scratch = mkdtempSync(join(tmpdir(), 'ledgermq installed '));
  t.teardown(() => rmSync(scratch, { recursive: true, force: true }));
  const projects = await installPackages(scratch);
  await tryPackages(t, projects);
});

async function tryPackages(t: ExecutionContext, { nodes, client, image }: Projects): Promise<void> {
  const {
    workdir: server,
    env,
    entrypoint: [program = '', ...entry],
  } = image;
  writeFileSync(join(server, 'cluster.mts'), CLUSTER);
  writeFileSync(join(client, 'compression.mjs'), COMPRESSION);
  await Promise.all([compileProgram(client), compile(server, NEWEST_COMPILER, 'nodenext', ['cluster.mts'])]);
  const programs = ['program.mjs', 'program.cjs', await bundle(client, 'esm'), await bundle(client, 'cjs')];
  const oldest = nodeIn(nodes, OLDEST_NODE);
  await withCluster(image, async (namesrvAddr) => {
    for (const [version, node] of [process.execPath, oldest].entries()) {
      const outputs = await Promise.all(
        programs.map((program, i) => run(node, [program, namesrvAddr, `orders-${version}-${i}`], client)),
      );
      t.deepEqual(
        outputs,
        programs.map(() => 'order 7\n'),
        node,
      );
      await tryCompression(t, node, client, namesrvAddr, `compressed-${version}`);
    }
    const send = ['send', 'hello', 'it works', '--namesrv', namesrvAddr];
    t.regex(await run('ledgermq', send, server, env), /^stored broker-a /);
    await tryConsole(t, image, namesrvAddr);
    t.regex(await run(oldest, [...entry, ...send], server), /^stored broker-a /);
    t.like(await t.throwsAsync(run(nodeIn(nodes, REFUSED_NODE), [...entry, ...send], server)), {
      code: 1,
      stderr: `LedgerMQ needs Node 26.10 or later, but this is Node ${REFUSED_NODE}.\n`,
    });
  });
  t.is(await run(program, ['--version'], server, env), `v${NODE_OF_IMAGE}\n`);
  t.deepEqual(new Set(nodesOfImage(root)), new Set([NODE_OF_IMAGE.replace(/\..*/, '')]));
  const print = ['broker', '-c', join(root, 'docker', 'raft.json'), '-p'];
  t.regex(
    await run(program, [...entry, ...print], server, { ...env, LEDGERMQ_NODE_ID: 'n2' }),
    /"nodeId": "n2"/,
  );
}

/** The installed command serves the built page, its script and the API. */
async function tryConsole(t: ExecutionContext, { workdir, env }: Image, namesrvAddr: string): Promise<void> {
  const args = ['console', '-n', namesrvAddr, '--listen', '127.0.0.1:0'];
  const server = spawn('ledgermq', args, { cwd: workdir, env, stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => server.kill());
  const [line] = (await once(createInterface(server.stdout), 'line')) as [string];
  await servesConsole(t, /http:\S+/.exec(line)?.[0] ?? '');
}

async function servesConsole(t: ExecutionContext, url: string): Promise<void> {
  const script = /<script[^>]* src="([^"]+)"/.exec(await (await fetch(url)).text())?.[1] ?? 'missing';
  for (const path of [script, 'api/v1/cluster']) t.is((await fetch(new URL(path, url))).status, 200, path);
}

/** Commits the working tree to a new repository, so that changes are tested before they are committed. Returns its URL. */
async function commitWorkingTree(scratch: string): Promise<string> {
  const repository = join(scratch, 'ledgermq.git');
  await run('git', ['init', '--quiet', '--bare', repository]);
  const git = [`--git-dir=${repository}`, `--work-tree=${root}`];
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  await run('git', [...git, 'add', '--all']);
  await run('git', [
    ...git,
    ...author,
    'commit',
    '--quiet',
    '--no-verify',
    '--no-gpg-sign',
    '--message=test',
  ]);
  return `git+${pathToFileURL(repository).href}`;
}

/** Runs `npx URL up` in a folder while `use` runs, then stops it as Ctrl-C does. */
async function withUp(url: string, cwd: string, use: (namesrvAddr: string) => Promise<void>): Promise<void> {
  const port = await freePortOfUp();
  const args = ['--yes', '--prefer-offline', url, 'up', '--port', String(port)];
  const up = spawn('npx', args, { cwd, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(up, 'close');
  try {
    let isReady = false;
    for await (const line of createInterface(up.stdout)) {
      isReady = line.startsWith('LedgerMQ is ready');
      if (isReady || line.startsWith('No master')) break;
    }
    if (!isReady) throw new Error(`npx ${args.join(' ')} started no cluster`);
    up.stdout.resume();
    await use(`127.0.0.1:${port}`);
  } finally {
    up.stdout.resume();
    if (up.pid !== undefined && up.exitCode === null) process.kill(-up.pid, 'SIGINT');
    await ended;
  }
}

/** The projects in npx's cache into which it has installed the repository in `scratch`. */
async function npxProjectsOf(scratch: string): Promise<string[]> {
  const cache = join((await run('npm', ['config', 'get', 'cache'])).trim(), '_npx');
  const projects = existsSync(cache) ? readdirSync(cache).map((name) => join(cache, name)) : [];
  return projects.filter((project) => {
    const manifest = join(project, 'package.json');
    return existsSync(manifest) && readFileSync(manifest, 'utf8').includes(basename(scratch));
  });
}

test('from a git URL, npx runs a cluster, and a project gets the command and the client', async (t) => {
  t.timeout(2 * STEP_MS_MAX);
  const scratch = mkdtempSync(join(tmpdir(), 'ledgermq-git-'));
  t.teardown(async () => {
    for (const folder of [scratch, ...(await npxProjectsOf(scratch))]) rmSync(folder, { recursive: true });
  });
  const url = await commitWorkingTree(scratch);
  let ledgermq = '';
  await withUp(url, scratch, async (namesrvAddr) => {
    const project = await installProject(scratch, [`@ledgermq/client@${url}`]);
    await runTests(t, project, namesrvAddr);
    for (const name of ['program.mts', 'program.cts']) writeFileSync(join(project, name), PROGRAM);
    await compile(project, NEWEST_COMPILER, 'nodenext', ['program.mts', 'program.cts']);
    t.is(await run(process.execPath, ['program.mjs', namesrvAddr, 'imported'], project), 'order 7\n');
    t.is(await run(process.execPath, ['program.cjs', namesrvAddr, 'required'], project), 'order 7\n');
    ledgermq = join(project, 'node_modules', '.bin', 'ledgermq');
    t.regex(await run(ledgermq, ['send', 'hello', 'it works', '--namesrv', namesrvAddr]), /^stored broker-/);
    await servesConsole(t, `http://127.0.0.1:${consolePortFrom(Number(namesrvAddr.split(':')[1]))}`);
  });
  // Unlike `up`, this loads the broker's modules and their dependencies instead of its bundle.
  t.regex(await run(ledgermq, ['store', 'verify', join('.ledgermq', 'n1')], scratch), /no damage found/);
});
