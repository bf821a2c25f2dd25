import { TASK_GRANTS, type Grants } from '@ledgermq/admin';

export const PERMISSIONS_PAGE: URL = new URL('../../../../../docs/reference/permissions.md', import.meta.url);

const TABLE = /^\| commands \| grants \|\n(?:\|.*\n)+/m;

/** The page with the table of the current grants in place of its own. */
export function withGrantsTable(page: string): string {
  if (!TABLE.test(page)) throw new Error('the page has no table of grants');
  const rows = Array.from(
    Map.groupBy(Object.entries(TASK_GRANTS), ([, grants]) => grantsText(grants)),
    ([grants, tasks]) => `| ${tasks.map(([task]) => `\`${task}\``).join(', ')} | ${grants} |\n`,
  );
  return page.replace(TABLE, `| commands | grants |\n|---|---|\n${rows.join('')}`);
}

function grantsText(grants: Grants): string {
  if (grants === 'Super') return 'a Super user';
  return Object.entries(grants)
    .map(([resource, actions]) => `\`${actions} ${resource}\``)
    .join('; ');
}
