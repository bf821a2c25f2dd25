import { median, printCells, sum } from '../report.ts';
import { isPaced } from './loads.ts';
import type { Measurement } from './stage.ts';

/** From the first round to the last; a smaller rise may be noise. */
const RISE_MAX = 1.25;

/** The medians over the rounds of one system, client and load. */
export interface Result extends Pick<
  Measurement,
  'system' | 'client' | 'load' | 'variant' | 'messagesPerSecond'
> {
  /** The rate of each round. */
  readonly rates: readonly number[];
  /** NaN unless the load has a fixed rate, or one send of a Java client in flight. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** CPU time per message: of the three processes with a replica, of the gateway and name server, and of the client. */
  readonly brokersMicros: number;
  readonly othersMicros: number;
  readonly clientMicros: number;
  /** The part of the busiest broker, which with one broker group is the master; and that of the gateway. */
  readonly busiestMicros: number;
  readonly gatewayMicros: number;
  readonly failed: number;
}

/** Of the variants of a client, only the best is kept: that with the highest rate, or with the lowest p99. */
export function summarize(measurements: readonly Measurement[]): Result[] {
  const cellOf = ({ system, client, load }: Measurement | Result): string => `${system} ${client} ${load}`;
  const results = groupsOf(measurements, (one) => `${cellOf(one)} ${one.variant}`).map(resultOf);
  const merit = (one: Result): number => (isPaced(one.load) ? -one.p99Ms : one.messagesPerSecond);
  return groupsOf(results, cellOf).map((all) => all.reduce((a, b) => (merit(b) > merit(a) ? b : a)));
}

export function printResults(results: readonly Result[]): void {
  const fixed = (value: number, digits = 0): string => (Number.isNaN(value) ? '' : value.toFixed(digits));
  const rows = results.map((one) => [
    ...[one.load, one.system, one.variant === 'defaults' ? one.client : `${one.client}, ${one.variant}`],
    ...[one.messagesPerSecond, Math.min(...one.rates), Math.max(...one.rates)].map((rate) => fixed(rate)),
    ...[one.p50Ms, one.p99Ms, one.p999Ms].map((ms) => fixed(ms, 1)),
    ...[one.brokersMicros, one.busiestMicros, one.othersMicros, one.gatewayMicros, one.clientMicros].map(
      (micros) => fixed(micros, 1),
    ),
    String(one.failed),
  ]);
  const header = ['load', 'system', 'client', 'msg/s', 'least', 'most', 'p50 ms', 'p99 ms', 'p99.9 ms'];
  printCells(
    [[...header, 'brokers us', 'busiest', 'other servers us', 'gateway', 'client us', 'failed'], ...rows],
    3,
  );
  for (const { load, system, client } of results.filter(isRising))
    console.log(`still getting faster, so --warmup may be too short: ${load}, ${system}, ${client}`);
}

/** The system `default` relative to `revision`. Each ratio is that of two turns of one round. */
export function printRatios(measurements: readonly Measurement[]): void {
  const figures: readonly ((turn: Measurement) => number)[] = [
    (turn) => turn.messagesPerSecond,
    (turn) => sum(microsOf(turn, /^(?!client)/)),
    (turn) => turn.p50Ms ?? Number.NaN,
  ];
  const rows = groupsOf(measurements, ({ load, client }) => `${load} ${client}`).flatMap((turns) => {
    const ours = turns.filter(({ system }) => system === 'default');
    const theirs = turns.filter(({ system }) => system === 'revision').slice(0, ours.length);
    if (theirs.length === 0) return [];
    const cells = figures.map((figure) => {
      const ratios = theirs.map((turn, round) => figure(ours[round]!) / figure(turn));
      const range = `${Math.min(...ratios).toFixed(2)}-${Math.max(...ratios).toFixed(2)}`;
      return ratios.some(Number.isNaN) ? '' : `${median(ratios).toFixed(2)} [${range}]`;
    });
    return [[turns[0].load, turns[0].client, ...cells]];
  });
  if (rows.length > 0)
    printCells([['default / revision', 'client', 'msg/s', 'servers us', 'p50 ms'], ...rows], 2);
}

function microsOf({ micros }: Measurement, names: RegExp): number[] {
  return Object.entries(micros).flatMap(([name, used]) => (names.test(name) ? used : []));
}

function isRising({ rates }: Result): boolean {
  const [first = 0, last = 0] = [rates[0], rates.at(-1)];
  return last > RISE_MAX * first && rates.every((rate, at) => rate >= (rates[at - 1] ?? 0));
}

type Some<Item> = [Item, ...Item[]];

function resultOf(turns: Some<Measurement>): Result {
  const [{ system, client, load, variant }] = turns;
  const middle = (figure: (turn: Measurement) => number | undefined): number =>
    median(turns.map((turn) => figure(turn) ?? Number.NaN));
  const micros = (names: RegExp): number => middle((turn) => sum(microsOf(turn, names)));
  return {
    ...{ system, client, load, variant },
    messagesPerSecond: middle((turn) => turn.messagesPerSecond),
    rates: turns.map((turn) => turn.messagesPerSecond),
    p50Ms: middle((turn) => turn.p50Ms),
    p99Ms: middle((turn) => turn.p99Ms),
    p999Ms: middle((turn) => turn.p999Ms),
    brokersMicros: micros(/^broker/),
    othersMicros: micros(/^(?!broker|client)/),
    clientMicros: micros(/^client/),
    busiestMicros: middle((turn) => Math.max(...microsOf(turn, /^broker/))),
    gatewayMicros: micros(/^gateway/),
    failed: sum(turns.map((turn) => turn.failed)),
  };
}

function groupsOf<Item>(items: readonly Item[], keyOf: (item: Item) => string): Some<Item>[] {
  const groups = new Map<string, Some<Item>>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group === undefined) groups.set(keyOf(item), [item]);
    else group.push(item);
  }
  return [...groups.values()];
}
