import { SystemClock } from '@ledgermq/platform';
import { NodeDisk } from '@ledgermq/store';
import { runBrokerProgram } from './broker-program.ts';

await runBrokerProgram({ clock: new SystemClock(), disk: new NodeDisk(), module: new URL(import.meta.url) });
