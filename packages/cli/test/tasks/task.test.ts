import test from 'ava';
import type { Task } from '@ledgermq/admin';
import { runTask, type TaskOptions } from '../../src/tasks/task.ts';

async function run(changes: Partial<Task>, options: Partial<TaskOptions>, agrees = true) {
  const seen = { out: [] as string[], err: [] as string[], ran: [] as string[], error: '' };
  let now = 0;
  const steps = ['add n4', 'remove n3'].map((description) => ({
    description,
    run: (progress: (text: string) => void) => {
      seen.ran.push(description);
      if (description === 'add n4') for (; now < 5_000; now += 100) progress(`at ${now}`);
      return Promise.resolve();
    },
  }));
  const result = () => ({ fields: { voters: 3 }, sentence: 'replaced' });
  await runTask(
    { title: 'replace n3', steps, result, ...changes },
    { dryRun: false, yes: false, json: false, ...options },
    {
      print: (line) => void seen.out.push(line),
      warn: (line) => void seen.err.push(line),
      confirm: () => (agrees ? Promise.resolve() : Promise.reject(new Error('declined'))),
      now: () => now,
    },
  ).catch((error: unknown) => (seen.error = String(error)));
  return seen;
}

test('a dry run of a task prints its steps, and neither asks nor runs one', async (t) => {
  const { out, ran, error } = await run({ question: 'Sure?' }, { dryRun: true }, false);
  t.deepEqual([out, ran, error], [['replace n3:', '  1. add n4', '  2. remove n3'], [], '']);
});

test('a task shows its steps and limited progress on standard error, and one JSON object on standard output', async (t) => {
  const { out, err } = await run({ warnings: ['n3 is down'] }, { json: true });
  t.deepEqual(err, ['warning: n3 is down', '[1/2] add n4', '  at 2000', '  at 4000', '[2/2] remove n3']);
  const steps = ['add n4', 'remove n3'];
  t.deepEqual(
    out.map((line) => JSON.parse(line) as unknown),
    [{ task: 'replace n3', dryRun: false, steps, warnings: ['n3 is down'], voters: 3 }],
  );
});

test('a task that is declined runs no step, and one without steps does not ask', async (t) => {
  t.like(await run({ question: 'Sure?' }, {}, false), { ran: [], error: 'Error: declined' });
  t.like(await run({ question: 'Sure?', steps: [] }, {}, false), { out: ['replaced'], error: '' });
});
