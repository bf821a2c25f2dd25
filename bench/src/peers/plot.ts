import { LOAD_NAMES, LOADS, type LoadName, isPaced } from './loads.ts';
import type { Result } from './results.ts';
import { SYSTEMS } from './systems.ts';

const COLORS = { LedgerMQ: '#0072b2', RocketMQ: '#e69f00', Kafka: '#767676', Redis: '#cc79a7' };
/** In pixels. */
const SIZE = { margin: 16, column: 520, label: 245, bar: 140, row: 20 };

/** An SVG with a panel of bars for each load, and a column for each durability. The panels of a load share their scale. */
export function plot(results: readonly Result[]): string {
  const columns = [true, false].filter((fsync) =>
    results.some(({ system }) => SYSTEMS[system].fsync === fsync),
  );
  const shapes: string[] = [];
  let y = SIZE.margin;
  for (const load of LOAD_NAMES) {
    const ofLoad = results.filter((one) => one.load === load);
    const longest = Math.max(...ofLoad.map(lengthOf));
    const panels = columns.map((fsync) => ofLoad.filter(({ system }) => SYSTEMS[system].fsync === fsync));
    for (const [column, bars] of panels.entries()) {
      const x = SIZE.margin + column * SIZE.column;
      if (bars.length > 0) shapes.push(text(x, y, titleOf(load, columns[column] === true), 'bold'));
      for (const [row, one] of bars.entries()) shapes.push(...bar(x, y + (row + 1) * SIZE.row, one, longest));
    }
    if (ofLoad.length > 0) y += (Math.max(...panels.map(({ length }) => length)) + 2) * SIZE.row;
  }
  const width = 2 * SIZE.margin + columns.length * SIZE.column;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${y}" width="${width}" font-family="sans-serif" font-size="12">`,
    '<title>Rates and latencies of LedgerMQ and its peers</title>',
    '<rect width="100%" height="100%" fill="white"/>',
    ...shapes,
    '</svg>\n',
  ].join('\n');
}

function titleOf(load: LoadName, fsync: boolean): string {
  const unit = isPaced(load) ? 'p50 / p99 / p99.9 in ms; bar: p99' : 'msg/s';
  return `${LOADS[load].title}, ${fsync ? 'with' : 'without'} fsync (${unit})`;
}

function lengthOf(one: Result): number {
  return isPaced(one.load) ? one.p99Ms : one.messagesPerSecond;
}

function bar(x: number, y: number, one: Result, longest: number): string[] {
  const { title, product } = SYSTEMS[one.system];
  const width = Math.max(1, Math.round((SIZE.bar * lengthOf(one)) / longest));
  const figure = isPaced(one.load)
    ? [one.p50Ms, one.p99Ms, one.p999Ms].map((ms) => ms.toFixed(ms < 10 ? 1 : 0)).join(' / ')
    : Math.round(one.messagesPerSecond).toLocaleString('en');
  return [
    text(x, y, one.client === '@ledgermq/client' ? `${title}, own client` : title),
    `<rect x="${x + SIZE.label}" y="${y}" width="${width}" height="${SIZE.row - 5}" fill="${COLORS[product]}"/>`,
    text(x + SIZE.label + width + 5, y, figure),
  ];
}

function text(x: number, y: number, content: string, weight = 'normal'): string {
  return `<text x="${x}" y="${y + 12}" font-weight="${weight}">${content}</text>`;
}
