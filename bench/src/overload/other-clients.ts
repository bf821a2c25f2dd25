import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { downloadLibraries } from '../java/processes.ts';
import { ROCKETMQ_PROJECT } from '../java/rocketmq.ts';
import type { Client } from './cases.ts';

const JAVA_SOURCES = fileURLToPath(new URL('../../../overload', import.meta.url));
const GO_PROJECT = fileURLToPath(new URL('../../../../jepsen-tests/interop-go', import.meta.url));
/** The optimising compiler would take a core from the cluster. */
const JVM_OPTIONS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xms512m'];
const TOOLS: Partial<Record<Client, readonly string[]>> = {
  java: ['javac', 'mvn'],
  grpc: ['javac', 'mvn'],
  go: ['go'],
  'go-released': ['go'],
};

/** A program that this client needs and that is not installed. */
export function missingTool(client: Client): string | undefined {
  return TOOLS[client]?.find((tool) => spawnSync(tool, ['--version']).error !== undefined);
}

/** Builds the generator of a client in `directory`, and returns its command; null for those that run in Node.js. */
export function buildGenerator(client: Client, directory: string): string[] | null {
  if (client === 'java') return buildJava('RemotingSends', 'lib', directory);
  if (client === 'grpc') return buildJava('GrpcSends', 'sdk', directory);
  if (client !== 'go' && client !== 'go-released') return null;
  const name = client === 'go' ? 'overload' : 'released';
  const program = join(GO_PROJECT, 'target', name);
  execFileSync('go', ['build', '-o', program, '.'], { cwd: join(GO_PROJECT, name) });
  return [program];
}

function buildJava(main: string, libraries: 'lib' | 'sdk', directory: string): string[] {
  const classPath = ['-cp', [directory, join(ROCKETMQ_PROJECT, 'target', libraries, '*')].join(delimiter)];
  // Maven copies the SDK last.
  if (!existsSync(join(ROCKETMQ_PROJECT, 'target', 'sdk'))) downloadLibraries(ROCKETMQ_PROJECT);
  if (!existsSync(join(directory, `${main}.class`))) {
    const options = [...JVM_OPTIONS.map((option) => `-J${option}`), '-proc:none', '-d', directory];
    execFileSync('javac', [...options, ...classPath, 'Sends.java', `${main}.java`], { cwd: JAVA_SOURCES });
  }
  return ['java', ...JVM_OPTIONS, `-Duser.home=${directory}`, ...classPath, main];
}
