import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
/** Inside the repository, so that its packages are found. */
const FOLDER = fileURLToPath(new URL('../documented-code/', import.meta.url));
const COMPILER = join(ROOT, 'node_modules/typescript-compiler/bin/tsc');
const DOCUMENTS = [
  'README.md',
  'docs/getting-started.md',
  'docs/reference/sql-filters.md',
  ...readdirSync(join(ROOT, 'docs/developing')).map((page) => `docs/developing/${page}`),
];

const WITH_EXAMPLE = [
  'DefaultMQProducer',
  'TransactionMQProducer',
  'Worker',
  'SimpleConsumer',
  'DefaultMQPushConsumer',
  'DefaultLitePullConsumer',
  'DefaultMQAdmin',
  'startTestCluster',
];

const CONFIG = {
  compilerOptions: {
    strict: true,
    noEmit: true,
    // Node runs the examples by removing their types.
    erasableSyntaxOnly: true,
    verbatimModuleSyntax: true,
    allowImportingTsExtensions: true,
    allowJs: true,
    checkJs: true,
    module: 'nodenext',
    target: 'esnext',
    lib: ['esnext'],
    types: ['node'],
    skipLibCheck: true,
  },
  include: ['*.ts', '*.js'],
};

/** What the examples use without declaring it. */
const GLOBALS = `
import type * as client from '@ledgermq/client';
import type * as testing from '@ledgermq/testing';
declare global {
  const Admin: typeof client.Admin;
  const Consumer: typeof client.Consumer;
  const MQError: typeof client.MQError;
  const Producer: typeof client.Producer;
  const Worker: typeof client.Worker;
  const json: typeof client.json;
  const topic: typeof client.topic;
  const DefaultLitePullConsumer: typeof client.DefaultLitePullConsumer;
  const SimpleConsumer: typeof client.SimpleConsumer;
  const TransactionMQProducer: typeof client.TransactionMQProducer;
  const MessageSelector: typeof client.MessageSelector;
  const UnrecoverableError: typeof client.UnrecoverableError;
  const startTestCluster: typeof testing.startTestCluster;
  const mq: testing.TestCluster;
  const admin: client.Admin;
  const options: { readonly namesrvAddr: string };
  const producer: client.Producer;
  const consumer: client.Consumer;
  const worker: client.Worker;
  const handler: (message: client.MessageExt<unknown>) => void;
  const orders: client.Topic<{ readonly id: number }>;
  const paymentUrl: string;
  const jobs: readonly { readonly tenant: string; readonly id: number }[];
  type Sql = (query: string, values: unknown[]) => Promise<{ rowCount: number }>;
  const database: {
    commitOrder(id: string): Promise<void>;
    transaction(work: (sql: Sql) => Promise<void>): Promise<void>;
  };
  const report: { add(order: object): Promise<void>; pages(order: object): object[] };
}`;

/** The compiler errors for the given modules, which are keyed by file name. */
function errorsIn(name: string, modules: Readonly<Record<string, string>>, globals = GLOBALS): string {
  const folder = join(FOLDER, name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(CONFIG));
  for (const [file, text] of Object.entries({ ...modules, 'globals.ts': globals })) {
    writeFileSync(join(folder, file), `${text}\nexport {};\n`);
  }
  return spawnSync(process.execPath, [COMPILER, '-p', folder], { encoding: 'utf8' }).stdout;
}

test('the examples in the documents have no type errors', (t) => {
  const modules: Record<string, string> = {};
  for (const document of DOCUMENTS) {
    const text = readFileSync(join(ROOT, document), 'utf8');
    for (const { 1: language, 2: code = '', index } of text.matchAll(/^```(js|ts)\n(.*?)^```/gms)) {
      const line = text.slice(0, index).split('\n').length;
      // An example that names its file in the first line can be imported by another.
      const named = /^\/\/ ([\w.]+\.ts)\n/.exec(code)?.[1];
      t.false(named !== undefined && named in modules, `two examples are named ${named}`);
      modules[named ?? `${document.replaceAll('/', '-')}-line-${line}.${language}`] = code;
    }
  }
  t.true(Object.keys(modules).length > 25);
  t.is(errorsIn('examples', modules), '');
});

test('each main class has an example in its doc comment, which compiles by itself', (t) => {
  const sources = ['packages/client/src', 'packages/testing/src'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => readFileSync(join(ROOT, folder, file), 'utf8')),
  );
  const text = sources.join('\n').replace(/^ +\*(?!\/) ?/gm, '');
  const examples = [...text.matchAll(/^@example\n```ts\n(.*?)^```.*?\*\/\nexport \w+ (\w+)/gms)];
  t.is(examples.length, text.split('@example').length - 1, 'an example has a form that is not checked');
  const modules = Object.fromEntries(examples.map(([, code = '', name]) => [`${name}.ts`, code]));
  t.deepEqual(
    WITH_EXAMPLE.filter((name) => !(`${name}.ts` in modules)),
    [],
  );
  t.is(errorsIn('comments', modules, ''), '');
});

test('listeners of transactions can be asynchronous or not, and misspelt states are errors', (t) => {
  const listenerOf = (execute: string, check: string): string =>
    `new TransactionMQProducer('shop', {
       executeLocalTransaction: ${execute},
       checkLocalTransaction: ${check},
     }, options);`;
  const asynchronous = `async (message) => { await database.commitOrder(String(message.body)); return 'COMMIT_MESSAGE'; }`;
  const synchronous = `(message) => { void message.body; return 'UNKNOW'; }`;
  const both = [asynchronous, synchronous];
  const right = both.flatMap((execute) => both.map((check) => listenerOf(execute, check))).join('\n');
  t.is(errorsIn('listeners', { 'right.ts': right }), '');
  const wrong = listenerOf(`async () => 'COMMIT'`, synchronous);
  t.regex(errorsIn('wrong-listener', { 'wrong.ts': wrong }), /"COMMIT"' is not assignable/);
});

test('the type errors of send are about the argument that was given', (t) => {
  const errors = errorsIn('wrong-sends', {
    'message.ts': `void producer.send({ topic: 'orders', bodi: 'x' });`,
    'value.ts': `void producer.send(orders, { valeu: { id: 7 } });`,
    'type.ts': `void producer.send(orders, { value: { id: '7' } });`,
  });
  t.regex(errors, /'bodi' does not exist in type 'MessageInit'/);
  t.regex(errors, /'valeu' does not exist in type 'ValueInit</);
  t.regex(errors, /Type 'string' is not assignable to type 'number'/);
  t.notRegex(errors, /readonly (Message|Value)Init/);
});
