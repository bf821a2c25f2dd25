import { SuspendAwareClock } from '@ledgermq/platform/program';
import { NodeDisk } from '@ledgermq/store';
import { runBrokerProgram } from './broker-program.ts';

await runBrokerProgram({
  clock: new SuspendAwareClock(),
  disk: new NodeDisk(),
  module: new URL(import.meta.url),
});
