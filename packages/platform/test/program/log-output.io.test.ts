import { spawn } from 'node:child_process';
import { once } from 'node:events';
import test from 'ava';
import { LOG_WAITING_BYTES_MAX, LogOutput } from '../../src/program/log-output.ts';

/** A file on a disk that has room for `room` more bytes. */
class LogFile {
  room = Infinity;
  readonly #parts: Buffer[] = [];
  readonly timers: (() => void)[] = [];
  readonly output = new LogOutput({
    write: (bytes) => {
      if (this.room === 0) throw new Error('ENOSPC');
      const part = bytes.subarray(0, Math.min(bytes.length, this.room));
      this.#parts.push(part);
      this.room -= part.length;
      return part.length;
    },
    clock: { now: () => 7, setTimer: (_ms, fn) => ({ at: this.timers.push(fn) }) },
  });

  get text(): string {
    return Buffer.concat(this.#parts).toString();
  }

  retry(): void {
    for (const fire of this.timers.splice(0)) fire();
  }
}

test('after a short write and a full disk, writing resumes at the next byte', (t) => {
  const text = 'größer\nsecond\n';
  for (let room = 0; room < Buffer.byteLength(text); room += 1) {
    const file = new LogFile();
    file.room = room;
    file.output.write('größer\n');
    file.output.write('second\n');
    file.retry();
    t.is(file.timers.length, 1);
    file.room = Infinity;
    file.retry();
    t.is(file.text, text);
    t.is(file.timers.length, 0);
  }
});

test('lines beyond the limit are dropped, and counted where they are missing', (t) => {
  const file = new LogFile();
  file.room = 0;
  const line = `${'x'.repeat(LOG_WAITING_BYTES_MAX / 4 - 1)}\n`;
  for (let i = 0; i < 9; i += 1) file.output.write(line);
  file.room = Infinity;
  file.output.write('later\n');
  const notice = '{"level":40,"time":7,"count":5,"msg":"log lines were dropped"}\n';
  t.true(file.text === `${line.repeat(4)}${notice}later\n`);
});

const onUnix = process.platform === 'win32' ? test.skip : test;

onUnix('a process goes on and exits although nobody reads its log (needs non-blocking pipes)', async (t) => {
  const module = new URL('../../src/program/log-output.js', import.meta.url).href;
  const source = `import { standardLog } from '${module}';
    for (let i = 0; i < 1000; i += 1) standardLog().write('x'.repeat(10_000));`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', source], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => child.kill('SIGKILL'));
  t.deepEqual(await once(child, 'exit'), [0, null]);
});

test("lines that wait behind another keep no block of Node's pool", (t) => {
  let isFull = true;
  const kept: number[] = [];
  const output = new LogOutput({
    write: ({ buffer, length }) => {
      if (isFull) throw new Error('ENOSPC');
      kept.push(buffer.byteLength);
      return length;
    },
    clock: { now: () => 7, setTimer: () => ({ at: 0 }) },
  });
  for (const line of ['first\n', 'second\n', 'third\n']) output.write(line);
  isFull = false;
  output.flush();
  t.deepEqual(kept.slice(1), [7, 6]);
});
