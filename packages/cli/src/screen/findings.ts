import type { Finding } from '@ledgermq/admin';
import { countText } from '@ledgermq/platform';
import { print } from './output.ts';

/** Thousands of consumer groups may have the same problem. */
const OF_ONE_KIND_MAX = 10;
const INDENT = ' '.repeat(10);

/** Prints each finding with its remedy. They must be sorted by severity. */
export function printFindings(findings: readonly Finding[]): void {
  for (const alike of Map.groupBy(findings, ({ severity, check }) => `${severity} ${check}`).values()) {
    for (const { severity, check, subject, cause, remedy, command } of alike.slice(0, OF_ONE_KIND_MAX)) {
      print(`${severity.padEnd(INDENT.length)}${subject}: ${cause} [${check}]`);
      print(`${INDENT}${remedy}${command === null ? '' : `: \`${command}\``}`);
    }
    if (alike.length > OF_ONE_KIND_MAX)
      print(`${INDENT}and ${countText(alike.length - OF_ONE_KIND_MAX)} more of this kind; --json lists all`);
  }
}
