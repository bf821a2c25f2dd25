import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CaseResult } from './case-table.ts';
import {
  compatibilityPage,
  SECURED,
  UPSTREAM,
  type ClientResults,
  type StoredResult,
} from './compatibility-page.ts';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
const RESULTS = join(ROOT, 'jepsen-tests', 'results');
const PAGE = join(ROOT, 'docs', 'reference', 'compatibility.md');

/**
 * Stores the results in one file per client, and writes docs/reference/compatibility.md from the files of all clients. Results of
 * earlier runs remain for cases that were not run now, unless `complete` says that all cases of these clients were run. That
 * does not include the cases with access control and RocketMQ's own tests, which run only on request.
 */
export function saveResults(
  results: readonly CaseResult[],
  { complete }: { readonly complete: boolean },
): void {
  const stored = storedResults();
  for (const client of new Set(results.map((result) => result.client))) {
    const own = results.filter((result) => result.client === client);
    const cases = {
      ...Object.fromEntries(
        Object.entries(stored.get(client) ?? {}).filter(
          ([name]) => !complete || name.startsWith(SECURED) || name.startsWith(UPSTREAM),
        ),
      ),
      // If several results have the same name, a failure takes precedence.
      ...Object.fromEntries(
        own
          .toSorted((one, other) => Number(one.problem !== null) - Number(other.problem !== null))
          .map((result) => [result.name, storedResult(result)]),
      ),
    };
    mkdirSync(RESULTS, { recursive: true });
    writeFileSync(join(RESULTS, `${client}.json`), encodeResults(cases));
  }
  writeFileSync(PAGE, compatibilityPage(storedResults()));
}

/** The results of all clients, by name and version of the client. */
export function storedResults(): ReadonlyMap<string, ClientResults> {
  if (!existsSync(RESULTS)) return new Map();
  const files = readdirSync(RESULTS).filter((file) => file.endsWith('.json'));
  return new Map(
    files.sort().map((file) => {
      const cases = JSON.parse(readFileSync(join(RESULTS, file), 'utf8')) as ClientResults;
      return [file.slice(0, -'.json'.length), cases];
    }),
  );
}

/** The page as it is in the repository. */
export function storedPage(): string {
  return readFileSync(PAGE, 'utf8');
}

function storedResult({ problem, inapplicable, requests }: CaseResult): StoredResult {
  const state = problem !== null ? 'fails' : inapplicable === undefined ? 'works' : 'does not apply';
  return {
    state,
    ...(inapplicable === undefined ? {} : { reason: inapplicable }),
    ...(requests === undefined ? {} : { requests: Object.fromEntries(requests) }),
  };
}

/** One line per case in the order of their names, so that changes of different cases can be merged. */
function encodeResults(cases: ClientResults): string {
  const names = Object.keys(cases).sort();
  const lines = names.map((name) => `  ${JSON.stringify(name)}: ${JSON.stringify(cases[name])}`);
  return `{\n${lines.join(',\n')}\n}\n`;
}
