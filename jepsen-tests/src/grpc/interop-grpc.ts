/** `npm run interop:grpc`: RocketMQ's gRPC SDKs with their default settings, through the gateway of a cluster of real processes. */
import { startCluster, type ClusterOptions } from '@ledgermq/harness/cluster';
import { parseArgs } from 'node:util';
import { earlierBuild } from '../chaos/nodes/earlier-build.ts';
import { optionsOrExit } from '../chaos/run/command-line.ts';
import { LackingError } from './application.ts';
import { Arrangement } from './arrangement.ts';
import { masterKills, problemOf, RETIREMENT, runUnderLoad, type Disturbance } from './disturbances.ts';
import { FEATURES, type Feature } from './features.ts';
import { movedKeys } from './moved-keys.ts';
import { isNginxInstalled, startNginx } from './nginx.ts';
import { NODE_SITUATIONS, SITUATIONS, slowHandlers } from './situations.ts';
import { install, SDKS, type Sdk } from './sdks.ts';
import { receivesEarlierMessage, upgradedFrom } from './upgrade.ts';

/** All features run in each of these clusters. All have users. */
const SETUPS: Readonly<Record<string, Partial<ClusterOptions>>> = {
  default: {},
  secure: { secured: true },
  fixed: { mode: 'classic-sync' },
};
const PARTS = [
  ...Object.keys(SETUPS),
  'situations',
  'proxy',
  'balancer',
  'upgrade',
  'keys',
  'retirement',
  'kills',
];

const USAGE = `npm run interop:grpc -- [options]
Installs RocketMQ's gRPC SDKs, and runs these parts with all of them:
  default, secure, fixed  every feature: with default settings, with TLS enforced, and with fixed masters
  situations              a message, key or client that could harm the others
  proxy, balancer         every feature but users through nginx, with one gateway and with two
  upgrade                 every feature but users, after a rolling upgrade; only with --from
  keys                    the order of message groups while their queues change
  retirement, kills       sends and receives while a broker group retires, and while masters are killed
  --only NAMES   of ${SDKS.map(({ name }) => name).join(', ')}, separated by commas; default: all whose languages are installed
  --parts NAMES  separated by commas; default: all
  --cases TEXT   only the features and situations whose titles match this regular expression, and the first of each part
  --kills N      masters to kill; default 100
  --from BUILD   the revision, or built checkout, from which to upgrade`;

const CLUSTER = { nodes: 3, groups: 3, gateway: true, grpc: true } as const;
const QUICK_CHECKS = { transactionTimeOut: 1_000, transactionCheckInterval: 1_000 };
const WITHOUT_USERS = Object.fromEntries(
  Object.entries(FEATURES).filter(([title]) => title !== 'users and policies'),
);

interface Options {
  readonly sdks: readonly Sdk[];
  readonly kills: number;
  readonly parts: readonly string[];
  readonly cases: RegExp;
  readonly from: string | undefined;
}

function readOptions(args: string[]): Options {
  const options = {
    only: { type: 'string' },
    parts: { type: 'string' },
    cases: { type: 'string', default: '' },
    from: { type: 'string' },
    kills: { type: 'string', default: '100' },
  } as const;
  const { values } = parseArgs({ args, options });
  if (!/^\d{1,6}$/.test(values.kills)) throw new Error(`--kills: "${values.kills}" is not a number`);
  const named = values.only?.split(',').map((name) => {
    const sdk = SDKS.find((one) => one.name === name);
    if (sdk === undefined) throw new Error(`--only: there is no SDK "${name}"`);
    return sdk;
  });
  const parts = values.parts?.split(',') ?? PARTS;
  for (const part of parts) if (!PARTS.includes(part)) throw new Error(`--parts: there is no part "${part}"`);
  if (values.parts !== undefined && parts.includes('upgrade') !== (values.from !== undefined))
    throw new Error('--parts: the part "upgrade" and --from need each other');
  return {
    sdks: named ?? SDKS,
    kills: Number(values.kills),
    parts,
    cases: new RegExp(values.cases),
    from: values.from,
  };
}

const total = { passed: 0, failed: 0 };

function report({ name, version }: Sdk, what: string, problem: string | null): void {
  console.log(
    `${problem === null ? 'ok    ' : 'FAILED'} ${name} ${version}: ${what}${problem === null ? '' : `: ${problem}`}`,
  );
  total[problem === null ? 'passed' : 'failed'] += 1;
  if (problem !== null) process.exitCode = 1;
}

async function runSetup(sdks: readonly Sdk[], part: string, setup: Partial<ClusterOptions>): Promise<void> {
  await using arrangement = new Arrangement(
    await startCluster({ ...CLUSTER, ...setup, accessControl: true, broker: QUICK_CHECKS }),
  );
  await runFeatures(sdks, part, arrangement, FEATURES);
}

async function runSituations(sdks: readonly Sdk[]): Promise<void> {
  await using arrangement = new Arrangement(await startCluster({ ...CLUSTER, broker: QUICK_CHECKS }));
  await runFeatures(sdks, 'situations', arrangement, SITUATIONS, NODE_SITUATIONS);
}

async function runProxied(sdks: readonly Sdk[], part: string, gateways: 1 | 2): Promise<void> {
  if (!isNginxInstalled()) return console.log(`SKIPPED ${part}: nginx is not installed`);
  await using arrangement = new Arrangement(await startCluster({ ...CLUSTER, broker: QUICK_CHECKS }));
  arrangement.proxy = await startNginx(arrangement.cluster, gateways);
  const features = { ...WITHOUT_USERS, 'slow handlers get each message once': slowHandlers };
  await runFeatures(sdks, part, arrangement, features, NODE_SITUATIONS);
}

/** An upgrade does not turn access control on. */
async function runUpgraded(sdks: readonly Sdk[], from: string): Promise<void> {
  using earlier = earlierBuild(from);
  await using arrangement = await upgradedFrom(earlier.root, { ...CLUSTER, broker: QUICK_CHECKS });
  await runFeatures(sdks, 'upgrade', arrangement, {
    'a message of the earlier build is received': receivesEarlierMessage,
    ...WITHOUT_USERS,
  });
}

async function runMovedKeys(sdk: Sdk): Promise<void> {
  await using arrangement = new Arrangement(await startCluster(CLUSTER));
  await runFeatures([sdk], 'keys', arrangement, { 'more queues and a retirement keep the order': movedKeys });
}

async function runFeatures(
  sdks: readonly Sdk[],
  part: string,
  arrangement: Arrangement,
  features: Readonly<Record<string, Feature>>,
  onlyForNode: Readonly<Record<string, Feature>> = {},
): Promise<void> {
  const runAll = async (sdk: Sdk): Promise<void> => {
    await using application = arrangement.start(sdk);
    for (const [i, [title, feature]] of Object.entries({
      ...features,
      ...(sdk.name === 'node' && onlyForNode),
    }).entries()) {
      // The first case starts the producer that later ones use.
      if (i > 0 && !cases.test(title)) continue;
      try {
        await feature({ sdk, arrangement, application, name: `${sdk.name}-${i}` });
        report(sdk, `${part}: ${title}`, null);
      } catch (error) {
        if (error instanceof LackingError) console.log(`SKIPPED ${sdk.name}: ${title}: ${error.message}`);
        else report(sdk, `${part}: ${title}`, (error as Error).message);
      }
    }
  };
  await Promise.all(sdks.map(runAll));
}

async function runDisturbed(sdks: readonly Sdk[], disturbance: Disturbance): Promise<void> {
  await using arrangement = new Arrangement(await startCluster(CLUSTER));
  for (const result of await runUnderLoad(arrangement, sdks, disturbance)) {
    const { sdk, sent, longestCallMs } = result;
    const what = `${disturbance.title}, ${sent} messages, longest call ${Math.round(longestCallMs)} ms`;
    report(sdk, what, problemOf(result));
  }
}

const { sdks: wanted, kills, parts, cases, from } = optionsOrExit(USAGE, readOptions);
const sdks = wanted.filter((sdk) => sdk.isAvailable());
for (const sdk of wanted) {
  if (sdks.includes(sdk)) install(sdk);
  else console.log(`SKIPPED ${sdk.name}: its language is not installed`);
}
for (const [part, setup] of Object.entries(SETUPS))
  if (parts.includes(part)) await runSetup(sdks, part, setup);
if (parts.includes('situations')) await runSituations(sdks);
if (parts.includes('proxy')) await runProxied(sdks, 'proxy', 1);
if (parts.includes('balancer')) await runProxied(sdks, 'balancer', 2);
if (from !== undefined) await runUpgraded(sdks, from);
if (parts.includes('keys')) for (const sdk of sdks) await runMovedKeys(sdk);
if (parts.includes('retirement')) await runDisturbed(sdks, RETIREMENT);
if (parts.includes('kills') && kills > 0) await runDisturbed(sdks, masterKills(kills));
console.log(`${total.passed} passed, ${total.failed} failed`);
