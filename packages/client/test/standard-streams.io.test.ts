import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';

// Node makes a pipe non-blocking when it opens its stream. An application's `readFileSync(0)` or `writeSync(1)` then fails with EAGAIN.
// Node opens stderr itself.
test('importing the client opens neither stdin nor stdout', async (t) => {
  const program = `
    const opened = [];
    for (const name of ['stdin', 'stdout']) {
      const { get } = Object.getOwnPropertyDescriptor(process, name);
      Object.defineProperty(process, name, { get: () => (opened.push(name), get()) });
    }
    import(process.argv[1]).then(() => console.log(JSON.stringify(opened)));`;
  const client = new URL('../src/index.js', import.meta.url).href;
  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program, client]);
  t.deepEqual(JSON.parse(stdout), []);
});
