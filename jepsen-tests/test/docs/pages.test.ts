import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { CODE_BLOCK, headingsOf, readPage, ROOT } from './pages.ts';

/** Installed, generated or recorded. */
const NOT_SOURCE = /^(node_modules|dist|generated|coverage|target|testdata|\.(?!ci$|github$).*)$/;
const TEXT_FILE = /\.(md|ts|mjs|json|ya?ml|service|conf|cfg|properties|proto|txt|java|go)$/;
/** The path of a page from the root of the repository, as comments and messages name it. */
const NAMED_PAGE = /(?<![\w-])(?:docs|packages|examples|docker)\/[\w/-]+\.md(?:#[\w-]+)?/g;

function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return NOT_SOURCE.test(entry.name) ? [] : filesIn(path);
    return TEXT_FILE.test(entry.name) ? [path] : [];
  });
}

/** The anchors that GitHub gives the headings. */
function anchorsOf(markdown: string): string[] {
  const names = headingsOf(markdown).map((heading) =>
    heading
      .replace(/\]\([^)]*\)/g, '')
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return names.map((name, at) => {
    const before = names.slice(0, at).filter((other) => other === name).length;
    return before === 0 ? name : `${name}-${before}`;
  });
}

/** The targets of the links within the repository, from its root. */
function linksOf(page: string, markdown: string): string[] {
  const prose = markdown.replace(CODE_BLOCK, '').replace(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: (\S+)/gm)]
    .map(([, inline, defined = '']) => decodeURI(inline ?? defined))
    .filter((target) => !/^\w+:/.test(target))
    .map((target) => (target.startsWith('#') ? page + target : join(dirname(page), target)));
}

function exists(target: string): boolean {
  const [path = '', anchor] = target.split('#');
  if (!existsSync(join(ROOT, path))) return false;
  return anchor === undefined || (path.endsWith('.md') && anchorsOf(readPage(path)).includes(anchor));
}

const FILES = filesIn('');
const PAGES = FILES.filter((file) => file.endsWith('.md'));

test('links and anchors are found outside code, and a wrong one is noticed', (t) => {
  const text = '# A `b`, c\n[x](#a-b-c) `[y](no)` [z](../README.md)\n```sh\n# d\n[v](no)\n```\n## A b c\n';
  t.deepEqual(anchorsOf(text), ['a-b-c', 'a-b-c-1']);
  t.deepEqual(linksOf('folder/page', text), ['folder/page#a-b-c', 'README.md']);
  t.deepEqual(['README.md#limits', 'README.md#limit', 'READYOU.md'].map(exists), [true, false, false]);
});

test('every link of a Markdown file leads to a file, and to one of its headings', (t) => {
  t.true(PAGES.includes(join('docs', 'operating', 'deploy.md')));
  const broken = PAGES.flatMap((page) =>
    linksOf(page, readPage(page))
      .filter((target) => !exists(target))
      .map((target) => `${page}: ${target}`),
  );
  t.deepEqual(broken, []);
});

/** The files that a reader finds by following links from the index, without leaving its folder. */
function reachedFrom(index: string, read: (page: string) => string): Set<string> {
  const reached = new Set([index]);
  for (const page of reached) {
    if (!page.startsWith(dirname(index)) || !page.endsWith('.md')) continue;
    for (const target of linksOf(page, read(page))) reached.add(target.split('#')[0] ?? '');
  }
  return reached;
}

test('every page of the manual can be reached from its index', (t) => {
  const [a, b] = [join('manual', 'a.md'), join('manual', 'b.md')];
  const small: Record<string, string> = {
    [a]: '[b](b.md#c)',
    [b]: '[a](a.md)',
    [join('manual', 'c.md')]: '',
  };
  t.deepEqual([...reachedFrom(a, (page) => small[page] ?? '')], [a, b]);
  const reached = reachedFrom(join('docs', 'README.md'), readPage);
  t.deepEqual(
    PAGES.filter((page) => page.startsWith('docs') && !reached.has(page)),
    [],
  );
});

test('every page that source, messages or other pages name exists', (t) => {
  const missing = FILES.flatMap((file) =>
    (readPage(file).match(NAMED_PAGE) ?? [])
      .filter((target) => !exists(target))
      .map((target) => `${file}: ${target}`),
  );
  t.deepEqual(missing, []);
});

test('the README, and the pages that lead a new operator to a monitored cluster, stay short', (t) => {
  const wordsIn = (page: string): number => readPage(page).trim().split(/\s+/).length;
  const pages = [
    'getting-started',
    'concepts',
    'operating/deploy',
    'operating/monitoring',
    'operating/security',
  ];
  const readme = wordsIn('README.md');
  const all = pages.reduce((sum, page) => sum + wordsIn(`docs/${page}.md`), readme);
  t.true(readme <= 900, `the README has ${readme} words`);
  t.true(all <= 6_000, `these pages have ${all} words`);
});

const GUIDES = PAGES.filter((page) => page.startsWith(join('docs', 'developing')));

test('every guide begins with sentences, before its first code or table', (t) => {
  t.true(GUIDES.length > 20);
  t.deepEqual(
    GUIDES.filter((page) => !/^# .*\n\n[A-Z].{50}/.test(readPage(page))),
    [],
  );
});

/** The pages for contributors, and the two whose cells list requests or commands. */
const MAY_HAVE_LONG_CELLS = /^docs.(decisions|internals|reference.(requests|compatibility)\.md)/;

test('no table cell of a page for users holds a paragraph', (t) => {
  const pages = PAGES.filter((page) => page.startsWith('docs') && !MAY_HAVE_LONG_CELLS.test(page));
  const cells = pages.flatMap((page) =>
    (readPage(page).match(/^\|.*/gm) ?? []).flatMap((row) => row.split('|')),
  );
  t.true(cells.length > 1_000);
  t.deepEqual(
    cells.filter((cell) => cell.trim().split(/\s+/).length > 35),
    [],
  );
});

test('the figures of the README are those of the performance page', (t) => {
  const section = (page: string, heading: string): string =>
    readPage(page).split(`## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
  const measured = ['Beside RocketMQ and Kafka', 'Failover'].flatMap((heading) =>
    section('docs/performance.md', heading).split(/\s+/),
  );
  const figures = section('README.md', 'Performance').match(/(?<=[|/] |continue in )\d[\d,.]*/g) ?? [];
  t.is(figures.length, 22);
  for (const figure of figures) t.true(measured.includes(figure), figure);
});
