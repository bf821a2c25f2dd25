import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import test from 'ava';
import { testIf } from '@ledgermq/harness';
import { readPage, ROOT } from '../docs/pages.ts';

const withPromtool = testIf(test, spawnSync('promtool', ['--version']).status === 0, 'promtool');

withPromtool('promtool finds that each alert fires when it should, and not otherwise', (t) => {
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', 'alerts.test.yml'], {
    cwd: join(ROOT, 'examples', 'prometheus'),
    encoding: 'utf8',
  });
  t.is(status, 0, stdout + stderr);
});

test('each alert has a test, and a remedy in the manual', (t) => {
  const names = (page: string, pattern: RegExp): string[] =>
    [...new Set(readPage(page).match(pattern))].sort();
  const alerts = names('examples/prometheus/alerts.yml', /(?<=alert: LedgerMQ)\w+/g);
  t.deepEqual(names('examples/prometheus/alerts.test.yml', /(?<=alertname: LedgerMQ)\w+/g), alerts);
  t.deepEqual(names('docs/operating/monitoring.md', /(?<=^\| (`\w+`, )?`)[A-Z]\w+/gm), alerts);
});
