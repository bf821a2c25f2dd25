import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';

/** A server that holds all requests of a burst, and then prints the generation in which the next request begins. */
const SERVER = `
  import { runProgram } from '${new URL('../../src/program/program.js', import.meta.url).href}';
  const request = (number) => ({ number, body: null });
  async function start() {
    %NeverOptimizeFunction(start);
    %PrepareFunctionForOptimization(request);
    const burst = [];
    for (let number = 0; number < 300_000; number += 1) burst.push(request(number));
    %PrepareFunctionForOptimization(request);
    %OptimizeFunctionOnNextCall(request);
    request(0);
    console.log(%InYoungGeneration(request(burst.length)) ? 'young' : 'old');
    process.exit(0);
  }
  await runProgram({ create: () => ({ start, stop: async () => {} }), report: console.error });
`;

async function generationAfterBurst(...flags: string[]): Promise<string> {
  const small = ['--min-semi-space-size=1', '--max-semi-space-size=1'];
  const args = [...small, '--allow-natives-syntax', ...flags, '--input-type=module', '-e', SERVER];
  return (await promisify(execFile)(process.execPath, args)).stdout.trim();
}

test("a server's requests begin in the young generation after a burst, unless Node was told otherwise", async (t) => {
  t.is(await generationAfterBurst(), 'young');
  t.is(await generationAfterBurst('--allocation-site-pretenuring'), 'old');
});
