// Writes docs/reference/client-options.md and docs/reference/errors.md from the declarations and doc comments of the client.
// With --check it writes nothing, and fails if a page is stale.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

// Importing the compiler would make Node scan its 9 MB for names of exports.
const ts = createRequire(import.meta.url)('typescript');

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const CLIENT = 'packages/client/src';
/** They declare `TlsOptions`, `Credentials` and `GroupLimits`, which the client exports too. */
const OF_PROTOCOL = [
  'packages/protocol/src/net/tls/client-tls.ts',
  'packages/protocol/src/access/signature.ts',
  'packages/protocol/src/topic/group-limits.ts',
];
const GENERATED = 'This page is generated from the source of the client by `node scripts/client-pages.mjs`.';
/** A longer description has only its first sentence in the table, and stands in full below it. */
const CELL_WORDS_MAX = 35;

/** The heading under which each interface is listed. */
const HEADINGS = {
  ClientOptions: 'All clients',
  Credentials: 'Credentials',
  TlsOptions: 'TLS',
  StartOptions: 'start',
  ShutdownOptions: 'shutdown',
  ProducerOptions: 'Producer and TransactionMQProducer',
  BatchLimits: 'Batches',
  MessageDetails: 'Fields of a message',
  SendOptions: 'send',
  LeaseOptions: 'Worker and SimpleConsumer',
  WorkerOptions: 'Worker',
  SubscribeOptions: 'subscribe',
  ReceiveOptions: 'receive',
  ConsumerOptions: 'Consumers that pull',
  PushConsumerOptions: 'Consumer',
  LitePullConsumerOptions: 'DefaultLitePullConsumer',
  AdminOptions: 'Admin',
  EnsureTopicOptions: 'ensureTopic',
  EnsureGroupOptions: 'ensureGroup',
  GroupLimits: 'Limits of a consumer group',
  ScheduleOptions: 'ensureSchedule',
  ExplainOptions: 'explain',
  TimelineOptions: 'timeline',
  DeadLetterResendOptions: 'resendDeadLetters',
  CorrectionOptions: 'correctDeadLetter',
  ReplayOptions: 'replay',
  ResetOptions: 'resetOffsets',
  DryRunOptions: 'deleteTopic and deleteDeadLetters',
};

const read = (path) => readFileSync(join(ROOT, path), 'utf8');
const sources = readdirSync(join(ROOT, CLIENT), { recursive: true })
  .filter((name) => name.endsWith('.ts'))
  .map((name) => join(CLIENT, name));
const exported = [...sources, ...OF_PROTOCOL]
  .flatMap((path) => ts.createSourceFile(path, read(path), ts.ScriptTarget.Latest, true).statements)
  .filter((node) => node.name !== undefined && ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Export);

function declarationOf(name) {
  const found = exported.filter((node) => node.name.text === name);
  if (found.length !== 1) throw new Error(`${name} is declared ${found.length} times`);
  return found[0];
}

/** The paragraphs of the doc comment in this text, each as one line. */
function paragraphsOf(text) {
  const comment = /\/\*\*(.*?)\*\//s.exec(text)?.[1] ?? '';
  return comment
    .replace(/^ *\* ?/gm, '')
    .split('\n\n')
    .map((paragraph) => paragraph.replace(/^- /gm, '').replace(/\s+/g, ' ').trim())
    .filter((paragraph) => paragraph !== '');
}

function table(header, rows) {
  const line = (cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(header), line(header.map(() => '---')), ...rows.map(line)].join('\n');
}

/** As a caller writes it: without `undefined`, and with the values of an alias for strings. */
function typeOf(type) {
  if (ts.isUnionTypeNode(type)) {
    const parts = type.types.map(typeOf);
    return parts.filter((part) => part !== 'undefined').join(' | ');
  }
  if (ts.isMappedTypeNode(type)) return `Partial<${type.typeParameter.constraint.type.getText()}>`;
  const alias = exported.find((node) => ts.isTypeAliasDeclaration(node) && node.name.text === type.getText());
  const isValues = alias?.type.types?.every(ts.isLiteralTypeNode) ?? false;
  return isValues ? typeOf(alias.type) : type.getText().replaceAll('readonly ', '');
}

/** The row of an option, and the note that has a long description in full. */
function optionOf(member) {
  const name = member.name.text;
  const text = paragraphsOf(member.getFullText()).join(' ');
  const [, meaning = text, byDefault] = /^(.*) Default:? (.*)\.$/.exec(text) ?? [];
  if (meaning === '' || (byDefault === undefined && member.questionToken !== undefined))
    throw new Error(`${member.parent.name.text}.${name} needs a comment that ends with "Default VALUE."`);
  const cells = [`\`${name}\``, `\`${typeOf(member.type)}\``, byDefault ?? 'required'];
  const first = /^.*?\.(?= )/.exec(meaning)?.[0];
  if (first === undefined || meaning.split(' ').length <= CELL_WORDS_MAX)
    return { row: [...cells, meaning], notes: [] };
  return { row: [...cells, `${first} See below.`], notes: [`**\`${name}\`:** ${meaning}`] };
}

function optionSection([name, heading]) {
  const { members, heritageClauses = [] } = declarationOf(name);
  const link = (base) => `[${HEADINGS[base]}](#${HEADINGS[base].toLowerCase().replaceAll(' ', '-')})`;
  const bases = heritageClauses.flatMap(({ types }) => types.map((type) => link(type.getText())));
  const inherited = bases.length === 0 ? '' : ` The options under ${bases.join(' and ')} apply too.`;
  const options = members.map(optionOf);
  const rows = options.map(({ row }) => row);
  return [
    `## ${heading}`,
    `The type \`${name}\`.${inherited}`,
    table(['option', 'type', 'default', 'meaning'], rows),
    ...options.flatMap(({ notes }) => notes),
  ].join('\n\n');
}

function optionsPage() {
  const unlisted = read(join(CLIENT, 'index.ts'))
    .match(/\b\w+Options\b/g)
    .filter((name) => !Object.hasOwn(HEADINGS, name));
  if (unlisted.length > 0) throw new Error(`HEADINGS lacks ${unlisted.join(', ')}`);
  return [
    '# Client options',
    `The options of \`@ledgermq/client\`; [the guide](../README.md#writing-applications) shows them in use. A constructor ignores the options of other
kinds of clients, so one object can serve all, except that a \`Worker\` or \`SimpleConsumer\` refuses \`orderly\` and broadcasting.
A constructor throws \`ERR_MQ_BAD_OPTIONS\` for an invalid value, and for a name that no client has.`,
    GENERATED,
    ...Object.entries(HEADINGS).map(optionSection),
  ];
}

function errorRows() {
  const union = declarationOf('MQErrorCode').type;
  const described = [...union.getFullText().matchAll(/(\/\*\*.*?\*\/)\s*\| '(\w+)'/gs)];
  if (described.length !== union.types.length) throw new Error('each MQErrorCode needs a doc comment');
  return described.map(([, comment, code]) => {
    const paragraphs = paragraphsOf(comment);
    if (paragraphs.length !== 2)
      throw new Error(`${code} needs two paragraphs: when it occurs, and what to do`);
    const own = exported.find(
      (node) => ts.isClassDeclaration(node) && node.getText().includes(`super('${code}'`),
    );
    return [`\`${code}\``, `\`${own?.name.text ?? 'MQClientException'}\``, ...paragraphs];
  });
}

function errorsPage() {
  const fields = declarationOf('MQError')
    .members.filter(ts.isPropertyDeclaration)
    .map((field) => [
      `\`${field.name.text}\``,
      `\`${field.name.text === 'code' ? field.type.getText() : typeOf(field.type)}\``,
      paragraphsOf(field.getFullText()).join(' '),
    ]);
  return [
    '# Error codes',
    `The errors of \`@ledgermq/client\` extend \`MQError\`; [Handling errors](../developing/errors.md) shows how to use them. The
[gRPC endpoint](grpc.md#refusals) and the [HTTP API](http-api.md#errors) have codes of their own.`,
    GENERATED,
    '## Codes',
    table(['code', 'class', 'when it occurs', 'what to do'], errorRows()),
    '## Fields',
    table(['field', 'type', 'meaning'], fields),
  ];
}

const pages = { 'docs/reference/client-options.md': optionsPage(), 'docs/reference/errors.md': errorsPage() };
for (const [path, blocks] of Object.entries(pages)) {
  const text = `${blocks.join('\n\n')}\n`;
  if (!process.argv.includes('--check')) writeFileSync(join(ROOT, path), text);
  else if (!existsSync(join(ROOT, path)) || read(path) !== text) {
    console.error(`${path} is stale: run node scripts/client-pages.mjs`);
    process.exitCode = 1;
  }
}
