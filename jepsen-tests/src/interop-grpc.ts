/** `npm run interop:grpc`: RocketMQ's gRPC SDKs with their default settings, through the gateway of a cluster of real processes. */
import { parseArgs } from 'node:util';
import { optionsOrExit } from './chaos/run/command-line.ts';
import { Arrangement } from './grpc/arrangement.ts';
import { FEATURES } from './grpc/features.ts';
import { killMasters } from './grpc/kills.ts';
import { install, SDKS, type Sdk } from './grpc/sdks.ts';
import { startTestCluster } from './test-cluster.ts';

const USAGE = `npm run interop:grpc -- [options]
Installs RocketMQ's gRPC SDKs, runs every feature with each, and then kills masters while all of them work.
  --only NAMES   of ${SDKS.map(({ name }) => name).join(', ')}, separated by commas; default: all whose languages are installed
  --kills N      masters to kill; default 100
  --no-features  only the kills`;

const CLUSTER = { gateway: true, grpc: true } as const;
const EXAMPLES_MAX = 3;

function readOptions(args: string[]): { sdks: readonly Sdk[]; kills: number; features: boolean } {
  const options = {
    only: { type: 'string' },
    kills: { type: 'string', default: '100' },
    'no-features': { type: 'boolean', default: false },
  } as const;
  const { values } = parseArgs({ args, options });
  if (!/^\d{1,6}$/.test(values.kills)) throw new Error(`--kills: "${values.kills}" is not a number`);
  const named = values.only?.split(',').map((name) => {
    const sdk = SDKS.find((one) => one.name === name);
    if (sdk === undefined) throw new Error(`--only: there is no SDK "${name}"`);
    return sdk;
  });
  return { sdks: named ?? SDKS, kills: Number(values.kills), features: !values['no-features'] };
}

function report({ name, version }: Sdk, what: string, problem: string | null): void {
  console.log(
    `${problem === null ? 'ok    ' : 'FAILED'} ${name} ${version}: ${what}${problem === null ? '' : `: ${problem}`}`,
  );
  if (problem !== null) process.exitCode = 1;
}

async function runFeatures(sdks: readonly Sdk[]): Promise<void> {
  const broker = { transactionTimeOut: 1_000, transactionCheckInterval: 1_000 };
  await using arrangement = new Arrangement(
    await startTestCluster({ ...CLUSTER, accessControl: true, broker }),
  );
  const runAll = async (sdk: Sdk): Promise<void> => {
    await using application = arrangement.start(sdk);
    for (const [i, [title, feature]] of Object.entries(FEATURES).entries()) {
      const problem = await feature({ sdk, arrangement, application, name: `${sdk.name}-${i}` }).then(
        () => null,
        (error: Error) => error.message,
      );
      report(sdk, title, problem);
    }
  };
  await Promise.all(sdks.map(runAll));
}

async function runKills(sdks: readonly Sdk[], kills: number): Promise<void> {
  await using arrangement = new Arrangement(await startTestCluster(CLUSTER));
  for (const { sdk, sent, longestCallMs, problems } of await killMasters(arrangement, sdks, kills)) {
    const found = Object.entries(problems)
      .filter(([, cases]) => cases.length > 0)
      .map(([kind, cases]) => `${cases.length} ${kind} (${cases.slice(0, EXAMPLES_MAX).join('; ')})`);
    const what = `${kills} masters killed, ${sent} messages, longest call ${Math.round(longestCallMs)} ms`;
    report(sdk, what, sent === 0 ? 'nothing was sent' : found.length === 0 ? null : found.join(', '));
  }
}

const { sdks: wanted, kills, features } = optionsOrExit(USAGE, readOptions);
const sdks = wanted.filter((sdk) => sdk.isAvailable());
for (const sdk of wanted) {
  if (sdks.includes(sdk)) install(sdk);
  else console.log(`skipped ${sdk.name}: its language is not installed`);
}
if (features) await runFeatures(sdks);
if (kills > 0) await runKills(sdks, kills);
