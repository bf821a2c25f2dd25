import type { Command } from 'commander';
import process from 'node:process';
import { examples, jsonOption } from '../options/common-options.ts';
import { positiveNumber, wholeNumber } from '../options/values.ts';
import type { DemoFailoverOptions } from './demo-failover.ts';
import { flushOption } from './up.ts';

export function addDemo(program: Command): void {
  const demo = program.command('demo').description('show a failover on a separate cluster');
  demo
    .command('failover')
    .description('kill masters under load and report lost messages')
    .option('--kills <n>', 'number of masters to kill', wholeNumber, 5)
    .option('--rate <n>', 'messages per second, as far as the cluster keeps up', positiveNumber, 1500)
    .option('--nodes <n>', 'nodes', positiveNumber, 3)
    .option('--groups <n>', 'broker groups', positiveNumber, 3)
    .option('--summary <file>', 'also write the result as JSON to this file')
    .addOption(flushOption())
    .addOption(jsonOption())
    .addHelpText('after', examples('ledgermq demo failover --kills 20'))
    .action(async (options: DemoFailoverOptions) => {
      const { demoFailover } = await import('./demo-failover.ts');
      process.exitCode = await demoFailover(options);
    });
}
