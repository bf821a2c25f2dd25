import { HistoryRecorder, writeHistoryFile } from '@ledgermq/checker';
import { runCli } from '@ledgermq/harness';
import test from 'ava';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const QUEUE = 'broker-a/T/0';
const directory = mkdtempSync(join(tmpdir(), 'ledgermq-check-'));

test.after.always(() => rmSync(directory, { recursive: true, force: true }));

/** A history of two acknowledged messages, of which the replica has those in `stored`. */
async function historyWith(name: string, stored: readonly string[]): Promise<string> {
  let now = 0;
  const recorder = new HistoryRecorder({ clock: () => now++ });
  for (const [offset, id] of ['a', 'b'].entries())
    recorder.invoke('send', [QUEUE, id, null]).ok([QUEUE, id, offset]);
  recorder.finalLog({
    node: 'n1',
    queue: QUEUE,
    logStart: 0,
    entries: stored.map((id, at) => [at, id] as const),
  });
  const file = join(directory, name);
  await writeHistoryFile(file, recorder.records);
  return file;
}

test('a valid history ends with 0, an invalid one with 1 and its evidence', async (t) => {
  const right = await runCli(['check', await historyWith('right.ndjson', ['a', 'b'])]);
  t.is(right.code, 0, right.stderr);
  t.regex(right.stdout, /^valid {3}log: 2 operations$/m);
  t.regex(right.stdout, /^VALID$/m);

  const lost = await historyWith('lost.ndjson', ['a']);
  const wrong = await runCli(['check', lost]);
  t.is(wrong.code, 1);
  t.regex(
    wrong.stdout,
    /lost-suffix in broker-a\/T\/0: b was acknowledged at offset 1, but no replica has it/,
  );
  t.is((await runCli(['check', '--allow', 'lost-suffix', lost])).code, 0);
});

test('a directory gets a report and a summary; a file only what is asked for', async (t) => {
  await historyWith('history.ndjson', ['a', 'b']);
  t.is((await runCli(['check', directory])).code, 0);
  t.true(readFileSync(join(directory, 'report.html'), 'utf8').startsWith('<!doctype html>'));
  t.like(JSON.parse(readFileSync(join(directory, 'summary.json'), 'utf8')), {
    verdict: 'valid',
    operations: 2,
  });

  const [file, edn] = [await historyWith('one.ndjson', ['a', 'b']), join(directory, 'history.edn')];
  const summary = join(directory, 'one.json');
  const { code, json } = await runCli(['check', '--jepsen', edn, '--summary', summary, '--json', file]);
  t.is(code, 0);
  t.like(json[0], { verdict: 'valid' });
  t.deepEqual(json, [JSON.parse(readFileSync(summary, 'utf8'))]);
  t.regex(readFileSync(edn, 'utf8'), /:f :send, :value \[\[:send 0 \[1 "b"\]\]\]/);
  t.false(existsSync(join(directory, 'one.html')));
});

test('what cannot be read ends with 2 and names the line', async (t) => {
  const torn = join(directory, 'torn.ndjson');
  writeFileSync(torn, '{"index":0,');
  const { code, stderr } = await runCli(['check', torn]);
  t.is(code, 2);
  t.regex(stderr, /HISTORY_LINE_INVALID\nline 1 of the history is incomplete/);
  t.is((await runCli(['check', join(directory, 'missing.ndjson')])).code, 2);
  t.is((await runCli(['check', '--allow', 'nonsense', torn])).code, 2);
});

test('a directory whose history cannot be read keeps no earlier results', async (t) => {
  const run = mkdtempSync(join(directory, 'run-'));
  writeFileSync(join(run, 'history.ndjson'), '{"index":0,');
  writeFileSync(join(run, 'summary.json'), '{"verdict":"valid"}');
  writeFileSync(join(run, 'report.html'), 'valid');
  t.is((await runCli(['check', run])).code, 2);
  t.deepEqual(readdirSync(run), ['history.ndjson']);
});

test('a history that is missing leaves no earlier results', async (t) => {
  const results = mkdtempSync(join(directory, 'results-'));
  const outputs = ['summary', 'report', 'jepsen'].flatMap((name) => {
    writeFileSync(join(results, name), 'valid');
    return [`--${name}`, join(results, name)];
  });
  t.is((await runCli(['check', join(directory, 'missing.ndjson'), ...outputs])).code, 2);
  t.deepEqual(readdirSync(results), []);
});
