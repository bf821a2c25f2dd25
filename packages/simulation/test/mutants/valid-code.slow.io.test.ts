// A mutant that uses a missing name or assigns to a constant throws. Every check would seem to find it, and none would be tested.
import test from 'ava';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mutants } from '../../src/mutants/catalogue.ts';
import { editsOf } from '../../src/mutants/mutant.ts';
import { mutatedSource } from '../../src/mutants/mutated-source.ts';
import { moduleUrl } from '../../src/mutants/plant.ts';
import { unobservableMutants } from '../../src/mutants/unobservable.ts';

const OXLINT = fileURLToPath(new URL('bin/oxlint', import.meta.resolve('oxlint/package.json')));
const CONFIG = {
  env: { builtin: true, node: true },
  categories: { correctness: 'off' },
  rules: { 'no-undef': 'error', 'no-const-assign': 'error', 'no-import-assign': 'error' },
};

test('mutated modules have valid syntax, use only declared names, and assign to no constant', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'mutants-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, '.oxlintrc.json'), JSON.stringify(CONFIG));
  const unobservable = unobservableMutants.map((mutant) => ({ ...mutant, expectedCheckers: [] }));
  for (const mutant of [...mutants, ...unobservable]) {
    for (const [at, edit] of editsOf(mutant).entries()) {
      const source = mutatedSource(readFileSync(moduleUrl(edit), 'utf8'), mutant, edit.module);
      writeFileSync(join(folder, `${mutant.name}.${at}.mjs`), source);
    }
  }
  const lint = spawnSync(process.execPath, [OXLINT, '--format=unix'], { cwd: folder, encoding: 'utf8' });
  t.is(lint.status, 0, lint.stdout + lint.stderr);
});
