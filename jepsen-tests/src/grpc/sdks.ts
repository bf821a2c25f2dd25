import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isGoInstalled } from '../interop/go-program.ts';
import { isJavaInstalled } from '../interop/java-programs.ts';

const PROJECTS = fileURLToPath(new URL('../../../interop-grpc', import.meta.url));

/** One of RocketMQ's gRPC SDKs, with its program in `interop-grpc`. What is downloaded goes into `target` there. */
export interface Sdk {
  /** Also the name of the folder. */
  readonly name: string;
  readonly version: string;
  /** As brokers report it. */
  readonly language: string;
  /** Whether it uses TLS by default. */
  readonly usesTls?: boolean;
  /** Whether its TLS refuses an IP address as the endpoint. */
  readonly needsHostName?: boolean;
  readonly isAvailable: () => boolean;
  /** Commands that download it and compile the program. */
  readonly install: readonly (readonly string[])[];
  /** Whether `install` finds changes of the program by itself, and must run each time. */
  readonly compiles: boolean;
  readonly command: readonly string[];
  /** The commands that its program lacks, mostly because the SDK has no method. */
  readonly lacks?: readonly string[];
}

export const SDKS: readonly Sdk[] = [
  {
    name: 'java',
    version: '5.2.2',
    language: 'JAVA',
    usesTls: true,
    isAvailable: isJavaInstalled,
    install: [['mvn', '-q', '-B', '-Dstyle.color=never', 'process-classes']],
    compiles: true,
    command: [
      ...['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Duser.home=target'],
      ...['-cp', 'target/lib/*:target/classes', 'org.ledgermq.interop.Application'],
    ],
  },
  {
    name: 'node',
    version: '1.0.8',
    language: 'NODE_JS',
    needsHostName: true,
    isAvailable: () => true,
    install: [
      [
        'npm',
        'install',
        '--prefix',
        'target',
        '--ignore-scripts',
        '--no-audit',
        '--no-fund',
        'rocketmq-client-nodejs@1.0.8',
      ],
    ],
    compiles: false,
    command: [process.execPath, 'application.cjs'],
  },
  {
    name: 'python',
    version: '5.1.2',
    language: 'PYTHON',
    isAvailable: () =>
      spawnSync('python3', ['-c', 'import venv, ensurepip'], { stdio: 'ignore' }).status === 0,
    install: [
      ['python3', '-m', 'venv', 'target/venv'],
      ['target/venv/bin/pip', 'install', '--quiet', 'rocketmq-python-client==5.1.2'],
    ],
    compiles: false,
    command: ['target/venv/bin/python', '-X', 'utf8', 'application.py'],
    lacks: ['keyed'],
  },
  {
    name: 'go',
    version: '5.1.4',
    language: 'GO',
    usesTls: true,
    isAvailable: isGoInstalled,
    install: [['go', 'build', '-o', 'target/application', '.']],
    compiles: true,
    command: ['target/application'],
    lacks: ['keyed'],
  },
  {
    name: 'rust',
    version: '5.0.0',
    language: 'RUST',
    isAvailable: () => spawnSync('cargo', ['--version'], { stdio: 'ignore' }).status === 0,
    install: [['cargo', 'build', '--quiet', '--locked']],
    compiles: true,
    command: ['target/debug/application'],
    lacks: ['push', 'change', 'recall', 'priority', 'keyed'],
  },
];

export function folderOf({ name }: Sdk): string {
  return join(PROJECTS, name);
}

/**
 * The SDKs write their logs into the home directory.
 *
 * @param caFile turns TLS on in those that use plain text by default, and is the authority that they trust
 */
export function environmentOf(sdk: Sdk, caFile: string | undefined): NodeJS.ProcessEnv {
  const target = join(folderOf(sdk), 'target');
  const tls = { INTEROP_TLS: '1', GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: caFile, SSL_CERT_FILE: caFile };
  const own = { HOME: target, NODE_PATH: join(target, 'node_modules') };
  return { ...process.env, ...own, ...(caFile === undefined ? {} : tls) };
}

/** @throws Error if the SDK cannot be downloaded, or the program does not compile */
export function install(sdk: Sdk): void {
  const stamp = join(folderOf(sdk), 'target', `installed-${sdk.version}`);
  if (!sdk.compiles && existsSync(stamp)) return;
  for (const [command = '', ...args] of sdk.install) {
    const { status } = spawnSync(command, args, { cwd: folderOf(sdk), stdio: 'inherit' });
    if (status !== 0)
      throw new Error(`the SDK for ${sdk.name} could not be installed: ${command} has failed`);
  }
  writeFileSync(stamp, '');
}
