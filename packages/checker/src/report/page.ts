import { countOf } from '@ledgermq/platform';
import type { Finding } from '../checks/findings.ts';
import type { History } from '../history/history.ts';
import type { Anomaly, AnomalyType } from '../log/anomaly.ts';
import type { Judgement } from '../verdict/judge.ts';
import type { RunDescription } from '../verdict/run-description.ts';
import { anomalySection } from './anomaly-section.ts';
import { Html, html, jsonScript, type Column, table } from './html.ts';
import type { PageData } from './page-data.ts';
import { PAGE_STYLE } from './page-style.ts';
import type { OperationSeries } from './time-series.ts';
import { NS_PER_S } from '../history/time-units.ts';

export interface PageSources {
  readonly title: string;
  readonly run: RunDescription | null;
  readonly history: History;
  readonly judgement: Judgement;
  readonly findings: readonly Finding[];
  /** The anomalies that the conditions do not allow. */
  readonly anomalies: readonly Anomaly[];
  readonly data: PageData;
}

/** Style sheets and scripts that the page contains, because it must open without a network. */
export interface PageAssets {
  readonly chartStyle: string;
  readonly chartScript: string;
  /** Modules of the page, in the order in which they run. */
  readonly modules: readonly string[];
}

/** One self-contained HTML page about a run. */
export function renderPage(sources: PageSources, assets: PageAssets): string {
  const { title, judgement, history, findings, anomalies, data } = sources;
  const page = html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <title>${judgement.verdict}: ${title}</title>
        <style>
          ${new Html(assets.chartStyle)}${new Html(PAGE_STYLE)}
        </style>
      </head>
      <body>
        <main>
          ${header(sources)} ${caseTable(judgement)} ${timeline(data.series)}
          ${anomalySection(anomalies, history)} ${faultTable(judgement)} ${logSection()}
          ${operationTable(data.series)} ${findingTable(findings, judgement)}
        </main>
        ${jsonScript('data', data)}
        <script>
          ${new Html(assets.chartScript)};
        </script>
        ${assets.modules.map(
          (module) =>
            html`<script type="module">
              ${new Html(module)};
            </script> `,
        )}
      </body>
    </html> `;
  return page.text;
}

function header({ title, run, history, judgement }: PageSources): Html {
  const heading = html`<h1>
    <span class="verdict ${judgement.verdict}">${judgement.verdict.toUpperCase()}</span> ${title}
  </h1>`;
  const size = `${history.operations.length.toLocaleString('en')} operations in ${(history.endedAt / NS_PER_S).toFixed(0)} s`;
  if (run === null)
    return html`${heading}
      <p class="muted">${size}</p>`;
  const { nodes, groups, namesrvs, roles, flushDiskType, profile } = run.cluster;
  const cluster = [
    countOf(nodes, 'node'),
    `${countOf(groups, 'group')} (${roles}, ${flushDiskType}, ${profile} timing)`,
    countOf(namesrvs, 'name server'),
    `clients: ${run.clients.join(', ')}`,
  ];
  const machine = [`${countOf(run.machine.cpus, 'CPU')} ${run.machine.model}`.trim(), run.machine.node];
  return html`${heading}
    <p>${size}; ${cluster.join('; ')}</p>
    <p class="muted">
      ${new Date(run.startedAt).toISOString()}; commit ${run.commit}; seed ${run.seed}; ${machine.join(', ')}
    </p>
    <pre title="Repeats this run">${run.command}</pre>`;
}

function caseTable({ cases }: Judgement): Html {
  const rows = cases.map(
    ({ name, verdict, detail }) =>
      html`<tr>
        <td class="name">${name}</td>
        <td class="${verdict}">${verdict}</td>
        <td>${detail}</td>
      </tr> `,
  );
  return html`<h2>Verdict</h2>
    <table>
      <tr>
        <th>case</th>
        <th>verdict</th>
        <th>detail</th>
      </tr>
      ${rows}
    </table>`;
}

function timeline(series: readonly OperationSeries[]): Html {
  return html`<h2 id="timeline">Timeline</h2>
    <div class="controls">
      <label
        >Operations
        <select id="operation">
          ${series.map(({ f }) => html`<option>${f}</option>`)}
        </select></label
      >
      <button data-from="0" data-to="1e9" data-stay>Show everything</button>
      <span class="muted">Drag to zoom. The log below shows the same time.</span>
    </div>
    <h3>Latency of successful operations, in ms</h3>
    <div class="chart" id="latency"></div>
    <h3>Operations per second</h3>
    <div class="chart" id="rate"></div>
    <h3>Faults, masters, and nodes that were down</h3>
    <div id="lanes"></div>`;
}

function faultTable({ faults: { faults, skipped } }: Judgement): Html {
  if (faults.length + skipped.length === 0) return html``;
  const rows = faults.map(
    ({ kind, targets, startedAt, endedAt, effective, effect, operationsHit, pause, restartPause }) => {
      const [from, to] = [startedAt / NS_PER_S, endedAt / NS_PER_S];
      return html`<tr><td class="number"><button data-from="${from - 1}" data-to="${to + 3}">${from.toFixed(1)} s</button></td>
<td class="number">${(to - from).toFixed(1)} s</td><td class="name">${kind}</td><td>${targets.join(', ')}</td>
<td class="number">${operationsHit}</td><td class="number">${pauseText(pause)}</td><td class="number">${pauseText(restartPause)}</td><td${effective ? '' : html` class="unknown"`}>${effective ? effect : `no effect: ${effect}`}</td></tr>
`;
    },
  );
  const left = skipped.map(
    ({ kind, at, reason }) =>
      html`<tr>
        <td class="number">${(at / NS_PER_S).toFixed(1)} s</td>
        <td></td>
        <td class="name">${kind}</td>
        <td></td>
        <td></td>
        <td></td>
        <td class="muted">skipped: ${reason}</td>
      </tr> `,
  );
  return html`<h2>Faults</h2>
    <div class="scroll">
      <table>
        <tr>
          <th class="number">start</th>
          <th class="number">length</th>
          <th>fault</th>
          <th>target</th>
          <th class="number">operations</th>
          <th class="number" title="the longest time without an acknowledged send in any broker group">
            longest pause
          </th>
          <th
            class="number"
            title="time from the restart of the targets until all broker groups acknowledged sends"
          >
            after restart
          </th>
          <th>effect</th>
        </tr>
        ${rows}${left}
      </table>
    </div>`;
}

function pauseText(pause: number | null): string {
  return pause === null ? '–' : `${(pause / NS_PER_S).toFixed(2)} s`;
}

function logSection(): Html {
  return html`<h2>Log of the nodes</h2>
    <div class="controls">
      <input id="log-filter" type="search" placeholder="Filter by node or text" aria-label="Filter" />
      <select id="log-level" aria-label="Lowest level">
        <option value="0">all levels</option>
        <option value="40">warnings</option>
        <option value="50">errors</option></select
      ><span class="muted" id="log-count"></span>
    </div>
    <div id="log">
      <table>
        <tbody></tbody>
      </table>
    </div>`;
}

function operationTable(series: readonly OperationSeries[]): Html {
  const milliseconds = (value: number | null): string => (value === null ? '–' : value.toFixed(1));
  const columns: Column<OperationSeries>[] = [
    ['operation', 'name', ({ f }) => f],
    ['ok', 'number', ({ total }) => total.ok],
    ['failed', 'number', ({ total }) => total.fail],
    ['unknown', 'number', ({ total }) => total.info],
    ['p50 ms', 'number', ({ total }) => milliseconds(total.p50)],
    ['p99 ms', 'number', ({ total }) => milliseconds(total.p99)],
    ['max ms', 'number', ({ total }) => milliseconds(total.max)],
  ];
  return html`<h2>Operations</h2>
    ${table(series, columns)}`;
}

function findingTable(findings: readonly Finding[], { allowed }: Judgement): Html {
  const anomalyCount = ([type, count]: readonly [AnomalyType, number]): Html =>
    allowed.includes(type)
      ? html`<div class="muted">${type} ${count} (allowed)</div>`
      : html`<div class="invalid">${type} ${count}</div>`;
  const columns: Column<Finding>[] = [
    ['workload', 'name', ({ workload }) => workload],
    ['object', 'text', ({ object }) => object],
    ['summary', '', ({ summary }) => summary],
    ['anomalies', '', ({ counts }) => Array.from(counts, anomalyCount)],
  ];
  return html`<h2>What was checked</h2>
    ${table(findings, columns)}`;
}
