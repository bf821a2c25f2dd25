import test from 'ava';
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { judgeRun } from '../src/index.ts';
import { readHistoryFile } from '../src/history/history-file.ts';
import type { RunVerdict } from '../src/judge-run.ts';
import { CLUSTER, RunScript } from './run-script.ts';

const root = mkdtempSync(join(tmpdir(), 'ledgermq-runs-'));
let runs = 0;

test.after.always(() => rmSync(root, { recursive: true, force: true }));

interface Judged extends RunVerdict {
  readonly directory: string;
  /** `verdict: detail` of a case. */
  case(name: string): string;
}

async function judged(
  write: (run: RunScript) => void,
  description: object = {},
  lost = 0,
  damage: (history: string) => void = () => undefined,
): Promise<Judged> {
  const directory = join(root, `run-${runs++}`);
  const run = new RunScript();
  write(run);
  await run.write(directory, description, lost);
  damage(join(directory, 'history.ndjson'));
  const result = await judgeRun(directory);
  const find = (name: string): string => {
    const found = result.cases.find((one) => one.name === name);
    return found === undefined ? 'none' : `${found.verdict}: ${found.detail}`;
  };
  return { ...result, directory, case: find };
}

test('a run that has shown everything is valid, and its report needs no network', async (t) => {
  const result = await judged(
    (run) =>
      run
        .send(2000)
        .fault('kill-master', 'n1', () => run.wait(300).mark('n1', 'starting').wait(200).send(1000))
        .send(1000),
    { faults: ['kill-master'] },
  );
  t.is(result.verdict, 'valid', JSON.stringify(result.cases));
  t.true(result.cases.every(({ passed }) => passed));
  const summary = JSON.parse(readFileSync(join(result.directory, 'summary.json'), 'utf8')) as object;
  t.like(summary, { verdict: 'valid', faults: [{ kind: 'kill-master', pauseMs: 550, restartPauseMs: 250 }] });
  const page = readFileSync(join(result.directory, 'report.html'), 'utf8');
  t.notRegex(page, /<(script|link|img|iframe)[^>]*\s(src|href)=/);
});

test('a history that can no longer be read leaves no earlier results', async (t) => {
  const { directory } = await judged((run) => run.send(100));
  const results = (): string[] =>
    ['summary.json', 'report.html'].filter((file) => existsSync(join(directory, file)));
  t.is(results().length, 2);
  appendFileSync(join(directory, 'history.ndjson'), '{"index":');
  t.is((await judgeRun(directory)).verdict, 'unknown');
  t.deepEqual(results(), []);
});

test('a history file needs no last line feed, but a whole last record', async (t) => {
  const file = join((await judged((run) => run.send(100))).directory, 'history.ndjson');
  const records = await readHistoryFile(file);
  const text = readFileSync(file, 'utf8');
  writeFileSync(file, text.trimEnd());
  t.deepEqual(await readHistoryFile(file), records);
  writeFileSync(file, `${text}{"index":9999,"value":{}`);
  await t.throwsAsync(readHistoryFile(file), { code: 'HISTORY_LINE_INVALID' });
});

test('run.json is read with a byte order mark, and refused in UTF-16', async (t) => {
  const { directory, verdict } = await judged((run) => run.send(100));
  const file = join(directory, 'run.json');
  const text = `\ufeff${readFileSync(file, 'utf8')}`;
  writeFileSync(file, text);
  t.is((await judgeRun(directory)).verdict, verdict);
  writeFileSync(file, text, 'utf16le');
  t.regex((await judgeRun(directory)).cases[0]?.detail ?? '', /line 1 of run.json is in UTF-16/);
});

test('a run without sends shows progress by its other writes', async (t) => {
  const steady = await judged((run) => run.configure(3000));
  t.regex(steady.case('progress'), /^valid/);
  t.regex(steady.case('throughput'), /^valid: 20/);
  const paused = await judged((run) => run.configure(1000).wait(5000).configure(1000));
  t.regex(paused.case('progress'), /^invalid: the cluster acknowledged no registers for 5/);
});

test('a pause is allowed only while a fault takes the majority, and until recovery', async (t) => {
  const paused = (kind: string): Promise<Judged> =>
    judged((run) =>
      run
        .send(1000)
        .fault(kind, 'n2', () => run.wait(5000))
        .wait(1000)
        .send(1000),
    );
  t.regex(
    (await paused('kill-follower')).case('progress'),
    /^invalid: broker-a acknowledged nothing for 6.* during kill-follower$/,
  );
  t.regex((await paused('kill-all')).case('progress'), /^valid/);
  const late = await judged((run) =>
    run
      .send(1000)
      .fault('kill-all', 'n2', () => run.wait(1000))
      .wait(4000)
      .send(1000),
  );
  t.regex(late.case('progress'), /^invalid: broker-a acknowledged nothing for 4/);
});

test('a run of registers alone needs no final logs', async (t) => {
  const result = await judged((run) => run.configure(1000), { workloads: ['registers'] });
  t.is(result.verdict, 'valid', JSON.stringify(result.cases));
});

test('each group and each kind of writes must make progress on its own', async (t) => {
  const mixed = await judged((run) => run.configure(100).send(20_000));
  t.regex(mixed.case('progress'), /^invalid: the cluster acknowledged no registers for 20/);
  t.is(mixed.case('throughput'), 'unknown: registers: 2 writes acknowledged, at least 5 expected');
  const cluster = { ...CLUSTER, groups: 2 };
  const silent = await judged(
    (run) => {
      run.recorder.invoke('send', ['broker-b/T/0', 'refused', null]).fail(['14']);
      run.send(4000);
    },
    { cluster },
  );
  t.regex(silent.case('progress'), /^invalid: broker-b acknowledged nothing for 4/);
  const unused = await judged((run) => run.send(1000), { cluster });
  t.is(unused.case('throughput'), 'unknown: clients sent to 1 of 2 groups');
});

test('nine of ten faults of a kind must hit, and skipped ones count', async (t) => {
  const coverage = async (skipped: number): Promise<string> => {
    const write = (run: RunScript): void => {
      for (let i = 0; i < 10; i++) {
        if (i < skipped) run.mark('nemesis', 'fault-skipped', { kind: 'kill-master', reason: 'late' });
        else run.fault('kill-master', 'n1', () => run.send(100));
      }
    };
    return (await judged(write, { faults: ['kill-master'] })).case('coverage');
  };
  t.regex(await coverage(1), /^valid: 9 of 10 faults/);
  t.is(await coverage(2), 'unknown: kill-master 8 of 9 (2 skipped)');
});

test('a fault that is tried again counts once, and must hit in the end', async (t) => {
  const coverage = async (...effects: boolean[]): Promise<string> => {
    const write = (run: RunScript): void => {
      for (const [fault, effective] of effects.entries()) {
        run.mark('nemesis', 'fault-start', { fault, kind: 'slow-sync', targets: ['n1'], retry: fault > 0 });
        run.send(100).mark('nemesis', 'fault-end', { fault, effective });
      }
    };
    return (await judged(write, { faults: ['slow-sync'] })).case('coverage');
  };
  t.regex(await coverage(false, false, false, true), /^valid/);
  t.is(await coverage(false, false, false), 'unknown: slow-sync 0 of 1 (3 without effect)');
});

test('a final offset that could not be read makes a run unknown', async (t) => {
  const result = await judged((run) => run.send(100).mark('checker', 'final-offset-failed'));
  t.is(result.case('coverage'), 'unknown: 1 final offsets could not be read');
});

test('sends go on while one disk is full, at least the second time', async (t) => {
  const full = (times: number): Promise<Judged> =>
    judged(
      (run) => {
        for (let i = 0; i < times; i++) run.send(1000).fault('disk-full', 'n1', () => run.wait(4000));
        run.send(1000);
      },
      { expected: { acknowledgedPerSecond: 1, faultsPerKind: 1, recoveryMs: 10_000 } },
    );
  t.is((await full(2)).case('progress'), 'invalid: sends stopped during disk-full (2 of 2)');
  t.regex((await full(1)).case('progress'), /^valid/);
});

test('a fault is not blamed for the time in which a fixed master was dead', async (t) => {
  const progress = async (beforeMs: number, afterMs: number, roles = 'classic'): Promise<string> => {
    const write = (run: RunScript): void => {
      const killMaster = (): RunScript =>
        run
          .wait(beforeMs)
          .fault('kill-master', 'n1', () => run.wait(4000))
          .wait(afterMs);
      for (let i = 0; i < 2; i++) run.send(1000).fault('namesrv-kill', 'namesrv-1', killMaster);
      run.send(1000);
    };
    const expected = { acknowledgedPerSecond: 1, faultsPerKind: 1, recoveryMs: 10_000 };
    return (await judged(write, { cluster: { ...CLUSTER, roles }, expected })).case('progress');
  };
  t.regex(await progress(400, 800), /^valid/);
  const stopped = /^invalid: sends stopped during namesrv-kill \(2 of 2\)/;
  t.regex(await progress(3000, 0), stopped);
  t.regex(await progress(0, 3000), stopped);
  t.regex(await progress(400, 800, CLUSTER.roles), stopped);
});

test('clients that have stopped sending are no pause, and sends without a response are one', async (t) => {
  t.regex((await judged((run) => run.send(1000).wait(9000))).case('progress'), /^valid/);
  const unanswered = await judged((run) => {
    run.send(1000).wait(9000);
    run.recorder.invoke('send', ['broker-a/T/0', 'late', null]).info(['timeout']);
  });
  t.regex(unanswered.case('progress'), /^invalid: broker-a acknowledged nothing for 9/);
});

test('a fixed master stops its group, an elected one does not', async (t) => {
  const write = (run: RunScript): RunScript =>
    run
      .send(1000)
      .fault('kill-master', 'n1', () => run.wait(5000))
      .send(1000);
  t.regex((await judged(write)).case('progress'), /^invalid/);
  t.regex((await judged(write, { cluster: { ...CLUSTER, roles: 'classic' } })).case('progress'), /^valid/);
});

test('too little work and faults that hit nothing make a run unknown', async (t) => {
  const expected = { acknowledgedPerSecond: 1000, faultsPerKind: 1, recoveryMs: 3000 };
  const slow = await judged((run) => run.send(1000), { expected });
  t.is(slow.verdict, 'unknown');
  t.regex(slow.case('throughput'), /^unknown: 20.0 acknowledged writes per second, at least 1000 expected$/);

  const faults = ['kill-follower', 'clock-jump', 'slow-sync'];
  const missed = await judged(
    (run) =>
      run
        .send(1000)
        .fault('kill-follower', 'n2', () => run.send(100), false)
        .wait(100)
        .fault('clock-jump', 'n3', () => run.wait(100))
        .wait(100)
        .send(1000),
    { faults },
  );
  t.is(
    missed.case('coverage'),
    'unknown: kill-follower 0 of 1 (1 without effect); clock-jump 0 of 1 (1 without operations); slow-sync 0 of 1',
  );
});

test('a run is unknown if a kind of operation that it claims never succeeded', async (t) => {
  const expected = {
    acknowledgedPerSecond: 1,
    faultsPerKind: 1,
    recoveryMs: 3000,
    functions: ['send', 'pull'],
  };
  const blind = await judged(
    (run) => run.send(500).recorder.invoke('pull', { queue: 'broker-a/T/0', from: 0 }).fail(['14']),
    { expected },
  );
  t.is(blind.case('coverage'), 'unknown: no successful pull');
});

test('a workload without operations, or whose consumers were stopped too early, is unknown', async (t) => {
  const none = await judged((run) => run.send(1000), { workloads: ['log', 'delay'] });
  t.is(none.case('delay'), 'unknown: there were no operations');
  const early = await judged((run) => {
    run.send(100);
    const message = { group: 'g', client: 'c', queue: 'broker-a/T/0', offset: 0, id: 'm0', times: 0 };
    run.recorder.invoke('deliver', message).ok(null);
  });
  t.is(early.case('push'), 'unknown: the consumers had not received everything when the run ended');
});

test('unsynced messages may be lost with ASYNC_FLUSH and a power failure, and never otherwise', async (t) => {
  const write = (run: RunScript): RunScript => run.send(1000).fault('power-loss', 'n1', () => run.send(100));
  const cluster = { ...CLUSTER, flushDiskType: 'ASYNC_FLUSH' };
  t.regex((await judged(write, { cluster }, 1)).case('log'), /^valid: .*allowed: lost-suffix 1$/);
  t.is((await judged(write, {}, 1)).case('log'), 'invalid: lost-suffix 1');
  t.is((await judged((run) => run.send(1000), { cluster }, 1)).case('log'), 'invalid: lost-suffix 1');
});

test('damaged files excuse a loss only if they are those of a fixed master', async (t) => {
  const damaged = async (target: string, roles: string): Promise<string> => {
    const write = (run: RunScript): RunScript =>
      run
        .mark('n1', 'role', { group: 'broker-a', role: 'leader', term: 1 })
        .send(1000)
        .fault('file-damage', target, () => run.send(100));
    return (await judged(write, { cluster: { ...CLUSTER, roles } }, 1)).case('log');
  };
  t.regex(await damaged('n1', 'classic'), /^valid: .*allowed: lost-suffix 1$/);
  t.is(await damaged('n2', 'classic'), 'invalid: lost-suffix 1');
  t.is(await damaged('n1', 'elected'), 'invalid: lost-suffix 1');
});

test('replicas must catch up within ten seconds after a fault', async (t) => {
  const after = async (ms: number, mark: string): Promise<string> => {
    const write = (run: RunScript): RunScript =>
      run
        .fault('kill-follower', 'n2', () => run.send(100))
        .send(ms)
        .mark('nemesis', mark, { fault: 0 });
    return (await judged(write)).case('convergence');
  };
  t.is(
    await after(500, 'converged'),
    'valid: all replicas caught up within 0.5 s, slowest after kill-follower',
  );
  t.regex(await after(10_500, 'converged'), /^invalid: .* 10.5 s/);
  t.is(await after(500, 'not-converged'), 'invalid: a replica did not catch up after kill-follower');
});

test('the summary counts failed sends, except those that had no majority', async (t) => {
  const { directory } = await judged((run) => {
    const fail = (id: string) => (): void =>
      run.recorder.invoke('send', ['broker-a/T/0', id, null]).info(['timeout']);
    run
      .fault('kill-follower', 'n2', fail('counted'))
      .send(4000)
      .fault('kill-all', 'n1', fail('excused'))
      .send(3500);
  });
  const summary = JSON.parse(readFileSync(join(directory, 'summary.json'), 'utf8')) as object;
  t.like(summary, { availability: { sends: 91, failed: 1, slowestMs: 50 } });
});

test('the offsets of lost messages may be used again, and the replicas still agree', async (t) => {
  const write = (run: RunScript): RunScript =>
    run.send(1000).fault('power-loss', 'n1', () => run.lose(2).send(1000));
  const allowed = await judged(write, { cluster: { ...CLUSTER, flushDiskType: 'ASYNC_FLUSH' } });
  t.regex(allowed.case('log'), /^valid: .*allowed: inconsistent-offsets 2/);
  t.regex(allowed.case('replicas'), /^valid/);
  t.regex(
    readFileSync(join(allowed.directory, 'summary.json'), 'utf8'),
    /acknowledged before they are on disk/,
  );
  t.regex((await judged(write)).case('replicas'), /^invalid: inconsistent-offsets 2/);
});

test('a term has one master, and members do not forget their term', async (t) => {
  const role = (role: string, term: number): unknown => ({ group: 'broker-a', role, term });
  const twice = await judged((run) =>
    run.send(100).mark('n1', 'role', role('leader', 3)).mark('n2', 'role', role('leader', 3)).send(100),
  );
  t.is(twice.case('elections'), 'invalid: broker-a had two masters in term 3: n1 and n2');
  const forgetful = (run: RunScript): RunScript =>
    run.mark('n1', 'role', role('follower', 5)).send(100).mark('n1', 'role', role('follower', 4));
  t.is((await judged(forgetful)).case('elections'), 'invalid: the term of n1 in broker-a fell from 5 to 4');
  const replaced = await judged((run) => run.fault('member-replace', 'n1', () => forgetful(run)));
  t.regex(replaced.case('elections'), /^valid/);
  const later = await judged((run) =>
    forgetful(run.fault('member-replace', 'n1', () => run.send(100)).send(6000)),
  );
  t.regex(later.case('elections'), /^invalid: the term of n1/);
});

test('processes may end only if a fault explains it', async (t) => {
  const crashed = await judged((run) =>
    run.send(500).mark('n2', 'exited', { code: 1, signal: null }).send(500),
  );
  t.is(crashed.case('processes'), 'invalid: n2 ended by itself at 0.5 s');
  const fatal = await judged((run) => run.send(500).log(60, 'out of memory').send(500));
  t.is(fatal.case('processes'), 'invalid: n1 logged at 0.5 s: raft: out of memory');
  const failing = (target: string): Promise<Judged> =>
    judged((run) =>
      run.fault('failed-sync', target, () => run.send(500).log(60, 'fsync').mark('n1', 'exited')).send(500),
    );
  t.regex((await failing('n1')).case('processes'), /^valid/);
  t.regex((await failing('n3')).case('processes'), /^invalid: n1 ended by itself.*and 1 more$/);
});

test('a damaged history makes the run unknown, and names the line', async (t) => {
  const damaged = await judged(
    (run) => run.send(100),
    {},
    0,
    (history) => appendFileSync(history, '{"index":\n'),
  );
  t.is(damaged.verdict, 'unknown');
  t.regex(
    damaged.case('history'),
    /^unknown: HISTORY_LINE_INVALID: line 9 of the history is not valid JSON$/,
  );
});

test('text of messages and logs cannot become part of the page', async (t) => {
  const evil = '</script><script>alert(1)</script>';
  const result = await judged((run) => {
    run.send(100).log(40, evil);
    run.recorder
      .invoke('pull', { queue: 'broker-a/T/0', from: 0 })
      .ok({ queue: 'broker-a/T/0', from: 0, entries: [[0, evil]] });
  });
  t.is(result.verdict, 'invalid');
  t.false(readFileSync(join(result.directory, 'report.html'), 'utf8').includes(evil));
});
