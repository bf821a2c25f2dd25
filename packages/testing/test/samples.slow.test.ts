// Runs the samples of the guides in docs/developing as they are. They share one cluster, as they do for a reader.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { compileFunction, runInNewContext } from 'node:vm';
import { Producer, UnrecoverableError, Worker, type MessageExt } from '@ledgermq/client';
import { Program, scratchFolder, until } from '@ledgermq/harness';
import test, { type ExecutionContext } from 'ava';
import { startTestCluster } from '../src/index.ts';

/** A code block whose first line names its file. */
interface Sample {
  readonly page: string;
  readonly file: string;
  readonly code: string;
  /** The block of text that follows it, after one sentence. */
  readonly output: string | undefined;
  readonly isInAnyOrder: boolean;
}

const GUIDES = new URL('../../../../docs/developing/', import.meta.url);
/** Inside the repository, so that its packages are found. */
const PROGRAMS = new URL('../samples/', import.meta.url);
/** installed-programs.nightly.test.ts of jepsen-tests follows these pages in new projects. */
const INSTALLED = ['typescript.md', 'order-service.md', 'java.md', 'go.md', 'python.md'];
const PAGES = readdirSync(GUIDES).filter((page) => !INSTALLED.includes(page));
const SAMPLE = /^```ts\n(\/\/ ([\w.]+)\.ts\n.*?)^```\n(?:\n([^\n]*)\n\n```text\n(.*?)^```)?/gms;
const RUNNING_MAX = 3;
const OUTPUT_MS_MAX = 60_000;

const read = (page: string): string => readFileSync(new URL(page, GUIDES), 'utf8');
const SAMPLES = PAGES.flatMap((page) =>
  Array.from(read(page).matchAll(SAMPLE), ([, code = '', file = '', sentence = '', output]): Sample => {
    return { page, file, code, output, isInAnyOrder: sentence.includes('in any order') };
  }),
);
/** The recipes also have pieces of code that are no complete programs. */
const [HANDLE_QUOTE = '', SEND_JOBS = '', HANDLE_JOBS = '', ...untested] = Array.from(
  read('recipes.md').matchAll(/^```ts\n(?!\/\/ )(.*?)^```/gms),
  ([, code]) => code,
);

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const mq = await startTestCluster({ groups: 3 });
const options = { namesrvAddr: mq.namesrvAddr, logger: false } as const;
const producer = new Producer('shop', options);
test.after.always(async () => {
  await producer.shutdown();
  await mq.stop();
});

/** @param names what the sample uses without declaring it */
async function run(sample: string, names: Readonly<Record<string, unknown>>): Promise<void> {
  const compiled = compileFunction(`return (async () => {${sample}})();`, Object.keys(names));
  await Reflect.apply(compiled, undefined, Object.values(names));
}

function start(t: ExecutionContext, { file, code }: Sample): Program {
  const path = fileURLToPath(new URL(`${file}.ts`, PROGRAMS));
  mkdirSync(PROGRAMS, { recursive: true });
  writeFileSync(path, code);
  const env = {
    NAMESRV_ADDR: mq.namesrvAddr,
    LEDGERMQ_TLS_CA: undefined,
    LEDGERMQ_CREDENTIALS_FILE: undefined,
    FORCE_COLOR: undefined,
  };
  return new Program(process.execPath, file.endsWith('.test') ? ['--test', path] : [path], { env }, t);
}

async function check(t: ExecutionContext, sample: Sample): Promise<void> {
  const { code, output, isInAnyOrder } = sample;
  const linesOf = (text: string): string[] => (isInAnyOrder ? text.split('\n').sort() : text.split('\n'));
  const program = start(t, sample);
  if (output === undefined || code.includes('.shutdown(')) {
    t.deepEqual(await program.ended, [0, null], program.stdout + program.stderr);
  } else {
    const hasPrinted = (): boolean => linesOf(program.stdout).length >= linesOf(output).length;
    await until(() => hasPrinted() || program.child.exitCode !== null, 'it has printed', OUTPUT_MS_MAX).catch(
      () => undefined,
    );
    t.is(program.child.exitCode, null, program.stderr);
    // A message that the page does not show would be printed meanwhile.
    for (const [, group = ''] of code.matchAll(/new Worker\('([\w-]+)'/g)) await mq.drained(group);
    await program.stop('SIGKILL');
    await program.ended;
  }
  if (output === undefined) t.regex(program.stdout, /\bpass 1$/m);
  else t.deepEqual(linesOf(program.stdout), linesOf(output), program.stderr);
}

test('every guide has a complete sample with its output, and every recipe is run', (t) => {
  const complete = SAMPLES.filter(({ file, output }) => output !== undefined || file.endsWith('.test'));
  t.deepEqual(complete, SAMPLES);
  t.deepEqual([...new Set(SAMPLES.map(({ page }) => page))], PAGES);
  t.deepEqual(untested, []);
});

const lanes: Promise<unknown>[] = Array.from({ length: RUNNING_MAX }, () => Promise.resolve());
for (const [at, sample] of SAMPLES.entries()) {
  test(`${sample.file}.ts of ${sample.page} does what its page says`, (t) => {
    const checked = Promise.resolve(lanes[at % RUNNING_MAX]).then(() => check(t, sample));
    lanes[at % RUNNING_MAX] = checked.catch(() => undefined);
    return checked;
  });
}

test('a message is handled before its deadline, aborted at it, and a dead letter after it', async (t) => {
  const sendAt = (agoMs: number): Promise<unknown> =>
    producer.send({ topic: 'quotes', body: 'tea', properties: { deadline: String(now - agoMs + 60_000) } });
  let now = Date.now();
  const results: string[] = [];
  // The first request gets no response, and the time passes only when it has been aborted.
  const fetch = async (_url: string, { signal }: { readonly signal: AbortSignal }): Promise<void> => {
    if (results.length === 0) {
      setImmediate(collectGarbage);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      now += 100;
    }
    results.push(signal.aborted ? 'aborted' : 'done');
    signal.throwIfAborted();
  };
  const worker = new Worker('pricing', options);
  t.teardown(() => worker.shutdown());
  await sendAt(59_900);
  await run(HANDLE_QUOTE, { worker, fetch, UnrecoverableError, paymentUrl: '', Date: { now: () => now } });
  await mq.skipRetryDelays('pricing');
  await worker.start();
  await mq.drained('pricing');
  await sendAt(60_000);
  await sendAt(0);
  await producer.send({ topic: 'quotes', body: 'without a deadline' });
  await mq.drained('pricing');
  t.deepEqual(results, ['aborted', 'done', 'done']);

  let letters = 0;
  const inspector = new Worker('inspection', options).subscribe('%DLQ%pricing', () => void (letters += 1));
  t.teardown(() => inspector.shutdown());
  await inspector.start();
  await mq.drained('inspection');
  t.is(letters, 2);
});

test('the backlog of one tenant takes three slots, and does not delay the jobs of another', async (t) => {
  const jobsOf = (tenant: string, length: number): object[] =>
    Array.from({ length }, (_, id) => ({ tenant, id }));
  await run(SEND_JOBS, { producer, jobs: [...jobsOf('large', 600), ...jobsOf('small', 10)] });
  let endSmall = (): void => undefined;
  const smallIsDone = new Promise<void>((resolve) => (endSmall = resolve));
  const counts = { small: 0, large: 0, running: 0, runningMax: 0 };
  // No job of the large tenant ends before all of the small one.
  const handler = async ({ body }: MessageExt): Promise<void> => {
    if (body.toString().startsWith('small')) {
      if ((counts.small += 1) === 10) endSmall();
      return;
    }
    counts.runningMax = Math.max(counts.runningMax, (counts.running += 1));
    await smallIsDone;
    counts.running -= 1;
    counts.large += 1;
  };
  const worker = new Worker('importers', { ...options, concurrency: 5 });
  t.teardown(() => worker.shutdown());
  await run(HANDLE_JOBS, { worker, handler });
  await worker.start();
  await mq.drained('importers');
  t.like(counts, { small: 10, large: 600 });
  t.true(counts.runningMax <= 3);
});

/** The collector of the recipe for fan-in, with a database on disk and names of its own. */
class FanIn {
  readonly #t: ExecutionContext;
  readonly #name: string;
  readonly #code: string;
  #programs = 0;

  /** @param isFaulty whether it skips a part that the database has, as is right for a handler without outputs */
  constructor(t: ExecutionContext, name: string, isFaulty = false) {
    const { code = '' } = SAMPLES.find(({ file }) => file === 'shipping') ?? {};
    this.#t = t;
    this.#name = `${name}-${isFaulty ? 'faulty' : 'right'}`;
    this.#code = code
      .slice(0, code.indexOf('// The other services'))
      .replaceAll(/'(packed-parts|packed-orders|part-collectors)'/g, `'$1-${this.#name}'`)
      .replace("':memory:'", JSON.stringify(join(scratchFolder(t), 'parts.db')))
      .replace('record.run(order, part);', (line) =>
        isFaulty ? `if (${line.slice(0, -1)}.changes === 0) return; COMMITTED` : `${line} COMMITTED`,
      );
  }

  get group(): string {
    return `part-collectors-${this.#name}`;
  }

  /** @param committed runs in the handler, right after the commit */
  async collector(committed = '', workerOptions = ''): Promise<Program> {
    const code = this.#code
      .replace('COMMITTED', committed)
      .replace(`Worker('${this.group}'`, `$&, { ${workerOptions} }`);
    const file = `shipping-${this.#name}-${(this.#programs += 1)}`;
    const sample = {
      page: '',
      file,
      code: `${code}console.log('started');`,
      output: '',
      isInAnyOrder: false,
    };
    const program = start(this.#t, sample);
    await program.printed(/started/);
    return program;
  }

  async pack(order: number, part: number, parts: number): Promise<void> {
    await producer.send({
      topic: `packed-parts-${this.#name}`,
      body: JSON.stringify({ order, part, parts }),
    });
  }

  async shipments(): Promise<string[]> {
    const [group, bodies] = [`shippers-${this.#name}`, [] as string[]];
    await mq.drained(this.group);
    await using worker = new Worker(group, options);
    await worker
      .subscribe(`packed-orders-${this.#name}`, ({ body }) => void bodies.push(String(body)))
      .start();
    await mq.drained(group);
    return bodies.sort();
  }
}

for (const isFaulty of [false, true]) {
  const recipe = isFaulty
    ? 'fan-in that emits only for a new part ships nothing'
    : 'fan-in ships each order once';

  test(`${recipe} when every part is delivered twice`, async (t) => {
    const fanIn = new FanIn(t, 'twice', isFaulty);
    const orders = Array.from({ length: 10 }, (_, order) => order);
    await fanIn.collector();
    await mq.deliverTwice(fanIn.group);
    await Promise.all(orders.flatMap((order) => [1, 2, 3].map((part) => fanIn.pack(order, part, 3))));
    t.deepEqual(await fanIn.shipments(), isFaulty ? [] : orders.map((order) => `order ${order}`));
  });

  test(`${recipe} when its worker is killed after the commit of the last part`, async (t) => {
    const fanIn = new FanIn(t, 'killed', isFaulty);
    const dying = await fanIn.collector(
      "if (part === 2) process.kill(process.pid, 'SIGKILL');",
      'leaseTime: 1_000',
    );
    await fanIn.pack(7, 1, 2);
    await mq.drained(fanIn.group);
    await fanIn.pack(7, 2, 2);
    await dying.ended;
    await fanIn.collector();
    t.deepEqual(await fanIn.shipments(), isFaulty ? [] : ['order 7']);
  });
}

test('fan-in ships an order once when two workers see it complete at the same time', async (t) => {
  const fanIn = new FanIn(t, 'together');
  const waitForOther = `console.log('has', part);
    while (partsOf.all(order).length < parts) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);`;
  const first = await fanIn.collector(waitForOther, 'concurrency: 1');
  await fanIn.pack(7, 1, 2);
  await first.printed(/has 1/);
  const second = await fanIn.collector(waitForOther, 'concurrency: 1');
  await fanIn.pack(7, 2, 2);
  await second.printed(/has 2/);
  t.deepEqual(await fanIn.shipments(), ['order 7']);
});
