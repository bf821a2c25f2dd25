import test from 'ava';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../../..');
const PUBLIC = ['client', 'testing'];

const sources = globSync(
  ['{packages/*,bench,jepsen-tests}/{src,test,testing,web}/**/*.{ts,tsx}', 'scripts/**/*.mjs'],
  { cwd: ROOT },
).map((path) => ({ path: path.replaceAll('\\', '/'), text: readFileSync(join(ROOT, path), 'utf8') }));

/** The names in each list of the form `{ a, type B, c as d }`, as the module that they come from has them or as this one gives them. */
function namesIn(lists: Iterable<RegExpMatchArray>, side: 0 | -1): string[] {
  return [...lists].flatMap(([, list = '']) =>
    list.split(',').flatMap(
      (item) =>
        item
          .trim()
          .replace(/^type /, '')
          .split(' as ')
          .at(side) || [],
    ),
  );
}

test('a package that is not public exports only what another package uses', (t) => {
  const entries = sources.filter(({ path }) => /^packages\/\w+\/src\/index\.ts$/.test(path));
  const unused = entries.flatMap(({ path, text }) => {
    const name = path.split('/')[1] ?? '';
    if (PUBLIC.includes(name)) return [];
    const others = sources.filter((one) => !one.path.startsWith(`packages/${name}/`));
    const imported = new RegExp(
      `\\{([^{}]*)\\}(?: from | =\\s+await import\\([^;]*?)'@ledgermq/${name}'`,
      'g',
    );
    const used = new Set(
      others.flatMap((one) => {
        const whole = new RegExp(`\\* as (\\w+) from '@ledgermq/${name}'`).exec(one.text)?.[1];
        const members = whole === undefined ? [] : one.text.matchAll(new RegExp(`\\b${whole}\\.(\\w+)`, 'g'));
        return namesIn([...one.text.matchAll(imported), ...members], 0);
      }),
    );
    t.false(text.includes('export *'), path);
    return namesIn(text.matchAll(/\{([^}]*)\}/g), -1).flatMap((one) =>
      used.has(one) ? [] : `${name}: ${one}`,
    );
  });
  t.true(entries.length > PUBLIC.length);
  t.deepEqual(unused, []);
});
