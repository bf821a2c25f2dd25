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
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { AuditFile, type AuditFilePorts } from '../../src/program/audit-file.ts';

function setUp(t: ExecutionContext): {
  readonly folder: string;
  readonly ports: AuditFilePorts;
  readonly failures: string[];
  readonly retry: () => void;
} {
  const folder = mkdtempSync(join(tmpdir(), 'ledgermq-audit-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const failures: string[] = [];
  const timers: (() => void)[] = [];
  const clock = { now: () => 7, setTimer: (_ms: number, fn: () => void) => timers.push(fn) };
  return {
    folder,
    failures,
    ports: { clock, logger: { error: (_text, fields) => failures.push(String(fields?.['reason'])) } },
    retry: () => timers.pop()?.(),
  };
}

test('the file is rotated between lines, and four earlier ones are kept', (t) => {
  const { folder, ports } = setUp(t);
  const file = AuditFile.open(join(folder, 'audit'), { ...ports, fileBytesMax: 7 });
  for (let i = 10; i < 25; i += 1) file.write(`${i}\n`);
  t.deepEqual(
    readdirSync(folder)
      .sort()
      .map((name) => `${name} ${readFileSync(join(folder, name), 'utf8')}`),
    ['audit 24\n', 'audit.1 22\n23\n', 'audit.2 20\n21\n', 'audit.3 18\n19\n', 'audit.4 16\n17\n'],
  );
});

test('entries wait while the file cannot be written, and those beyond the limit are counted', (t) => {
  const { folder, ports, failures, retry } = setUp(t);
  const path = join(folder, 'logs', 'audit');
  const file = AuditFile.open(path, ports);
  rmSync(join(folder, 'logs'), { recursive: true });
  for (let i = 0; i < 20; i += 1) file.write(`${'x'.repeat(65_535)}\n`);
  t.deepEqual([file.waiting, file.dropped, failures.length], [16, 4, 1]);
  mkdirSync(join(folder, 'logs'));
  retry();
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  t.deepEqual([file.waiting, file.dropped, lines.length], [0, 4, 17]);
  t.like(JSON.parse(lines.at(-1) ?? ''), { count: 4 });
});

(existsSync('/dev/full') ? test : test.skip)(
  'a full disk is reported and stops nothing (needs /dev/full)',
  (t) => {
    const { ports, failures } = setUp(t);
    const file = AuditFile.open('/dev/full', ports);
    file.write('entry\n');
    t.is(file.waiting, 1);
    t.regex(failures.join(), /^ENOSPC/);
  },
);

test('a line that an earlier process left incomplete does not damage the next, and a bad path is an error', (t) => {
  const { folder, ports } = setUp(t);
  const path = join(folder, 'audit');
  writeFileSync(path, '{"half');
  AuditFile.open(path, ports).write('{}\n');
  t.is(readFileSync(path, 'utf8'), '{"half\n{}\n');
  t.throws(() => AuditFile.open(folder, ports), { message: /^cannot write auditLogFile: EISDIR/ });
});
