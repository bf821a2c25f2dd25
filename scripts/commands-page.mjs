// Writes docs/reference/commands.md from the definitions of the commands, and from their output on a temporary cluster; build first.
// With --print, the page goes to stdout instead.
import { writeFileSync } from 'node:fs';
import { COMMANDS_PAGE, commandsPage } from '../packages/cli/dist/test/commands-page.js';
import { printedJsonFields } from '../packages/cli/dist/test/json-fields.js';

const page = commandsPage(await printedJsonFields());
if (process.argv.includes('--print')) process.stdout.write(page);
else writeFileSync(COMMANDS_PAGE, page);
