/** `npm run bench:grpc -- --recovery`: what simple consumers get after an outage, a deploy and a restart. */
import { JavaProgram } from '../java/processes.ts';
import { machine, printCells, printVerdicts, writeReport, type Verdict } from '../report.ts';
import { withSdk } from './java.ts';
import { startLedgerMQ, startRocketMQ, type System, type Topic } from './systems.ts';

/** The scenarios of `Recovery.java`, with the count that each must give in LedgerMQ. */
const SCENARIOS = [
  { name: 'outage', figure: 'messages done after an outage', expected: 960 },
  { name: 'noRetry', figure: 'deliveries with 0 retries', expected: 1, group: { retryMaxTimes: 0 } },
  { name: 'oneRetry', figure: 'deliveries with 1 retry', expected: 2, group: { retryMaxTimes: 1 } },
  { name: 'widerFilter', figure: 'messages for a busy consumer with a wider filter', expected: 60 },
  { name: 'restart', figure: 'messages for a consumer that restarts', expected: 200 },
] as const satisfies readonly (Topic & { figure: string; expected: number })[];
const RECOVERY = 'seconds from the end of the outage';
/** A filter must also hold in a broker group that has given its consumer nothing yet. */
const BROKER_GROUPS = 2;

type Figures = Readonly<Record<(typeof SCENARIOS)[number]['name'] | 'outageSeconds', number>>;

async function runAlone(directory: string, starting: Promise<System>): Promise<Figures> {
  await using system = await starting;
  await using client = new JavaProgram(directory, withSdk('Recovery.java'));
  const figures = await client.ask<Figures>(system.address);
  console.log(`${system.name}: ${JSON.stringify(figures)}`);
  return figures;
}

/** The counts are exact: no system can deliver more messages than were sent, and a delivery beyond the retries is no gain. */
function judge(ours: Figures, theirs: Figures): Verdict[] {
  return [
    {
      figure: RECOVERY,
      asked: `<= ${theirs.outageSeconds.toFixed(1)}`,
      reached: ours.outageSeconds.toFixed(1),
      met: ours.outageSeconds <= theirs.outageSeconds,
    },
    ...SCENARIOS.map(({ name, figure, expected }) => ({
      figure,
      asked: String(expected),
      reached: String(ours[name]),
      met: ours[name] === expected,
    })),
  ];
}

/** Sets the exit code if LedgerMQ recovers later than RocketMQ, or gives a wrong count. */
export async function compareRecovery(directory: string, reportFile: string | undefined): Promise<void> {
  const ours = await runAlone(directory, startLedgerMQ(directory, SCENARIOS, BROKER_GROUPS));
  const theirs = await runAlone(directory, startRocketMQ(directory, SCENARIOS));
  const rows = [
    ['figure', 'LedgerMQ', 'RocketMQ'],
    [RECOVERY, ours.outageSeconds.toFixed(1), theirs.outageSeconds.toFixed(1)],
    ...SCENARIOS.map(({ name, figure }) => [figure, String(ours[name]), String(theirs[name])]),
  ];
  const verdicts = judge(ours, theirs);
  printCells(rows, 1);
  printVerdicts(verdicts);
  writeReport(reportFile, { machine: machine(), LedgerMQ: ours, RocketMQ: theirs, verdicts });
  if (verdicts.some(({ met }) => !met)) process.exitCode = 1;
}
