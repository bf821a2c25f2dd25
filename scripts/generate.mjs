// Generates the encoders of the protobuf schemas, the parsers of the grammars and the bundle of TypeBox,
// `<package>/generated/<name>.{js,d.ts}`, if they are missing or older than their source.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const SOURCES = {
  'packages/raft/src/wire/raft.proto': generateEncoders,
  'packages/broker/src/machine/command.proto': generateEncoders,
  'packages/gateway/src/grpc/messaging.proto': generateEncoders,
  'packages/broker/src/service/filter/sql/sql92.peggy': generateParser,
  'packages/settings/src/schema/typebox.js': generateTypeBox,
};
// Encoders and decoders only.
const FLAGS = ['verify', 'convert', 'create', 'delimited', 'typeurl', 'service'].map(
  (name) => `--no-${name}`,
);
const PARSER_TYPES = `/** Thrown for input that does not match the grammar. */
export class SyntaxError extends Error {
  readonly location: { readonly start: { readonly offset: number } };
}
export function parse(text: string, options: object): unknown;
`;

/** Writes the code, and the types under another name. */
function generateEncoders(source, packageName, code, types) {
  const tools = join(dirname(createRequire(import.meta.url).resolve('protobufjs-cli/package.json')), 'bin');
  const run = (tool, args) =>
    execFileSync(process.execPath, [join(tools, tool), ...args], { cwd: root, stdio: [0, 2, 2] });
  const format = ['-t', 'static-module', '-w', 'esm', '-r', `ledgermq-${packageName}`];
  run('pbjs', [...format, ...FLAGS, '-o', code, source]);
  run('pbts', ['-o', types, code]);
}

async function generateParser(source, _packageName, code, types) {
  const { default: peggy } = await import('peggy');
  writeFileSync(code, peggy.generate(readFileSync(source, 'utf8'), { output: 'source', format: 'es' }));
  writeFileSync(types, PARSER_TYPES);
}

/** The source only exports names of TypeBox, so it is also the declaration of their types. */
async function generateTypeBox(source, _packageName, code, types) {
  const { build } = await import('esbuild');
  const licence = readFileSync(join(root, 'node_modules', 'typebox', 'license'), 'utf8');
  const banner = { js: `/*!\n${licence}\n*/` };
  await build({
    absWorkingDir: root,
    entryPoints: [source],
    outfile: code,
    bundle: true,
    format: 'esm',
    banner,
  });
  writeFileSync(types, readFileSync(source));
}

for (const [path, generate] of Object.entries(SOURCES)) {
  const [, packageName] = path.split('/');
  const name = basename(path, extname(path));
  const folder = join(root, 'packages', packageName, 'generated');
  const [code, types] = [join(folder, `${name}.js`), join(folder, `${name}.d.ts`)];
  const source = join(root, path);
  if (existsSync(types) && statSync(types).mtimeMs >= statSync(source).mtimeMs) continue;
  mkdirSync(folder, { recursive: true });
  await generate(source, packageName, code, `${types}.new`);
  // The types are renamed last, so that interrupted output is generated again.
  renameSync(`${types}.new`, types);
}
