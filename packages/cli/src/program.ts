import addCompletion from '@bomb.sh/tab/commander';
import { Command } from 'commander';
import { readFileSync } from 'node:fs';
import { addAcl } from './commands/acl.ts';
import { addBrokers } from './commands/brokers.ts';
import { addBackup } from './commands/backup.ts';
import { addChanges } from './commands/changes.ts';
import { addCheck } from './commands/check.ts';
import { ClusterCommand } from './commands/cluster-command.ts';
import { offerNames, type KnownNames } from './commands/completion.ts';
import { printScript } from './commands/completion-scripts.ts';
import { addConsole } from './commands/console.ts';
import { addDeadLetters } from './commands/dead-letters.ts';
import { addDemo } from './commands/demo.ts';
import { addDoctor } from './commands/doctor.ts';
import { addGroups } from './commands/groups.ts';
import { addLag } from './commands/lag.ts';
import { addMembers } from './commands/members.ts';
import { addMessages } from './commands/messages.ts';
import { addTimeline } from './commands/timeline.ts';
import { addMigrate } from './commands/migrate.ts';
import { addServers } from './commands/run-server.ts';
import { addMode } from './commands/mode.ts';
import { addNodes } from './commands/nodes.ts';
import { addPromote } from './commands/promote.ts';
import { addRecover } from './commands/recover.ts';
import { addSchedules } from './commands/schedules.ts';
import { addSecrets } from './commands/secrets.ts';
import { addSend } from './commands/send.ts';
import { addStatus } from './commands/status.ts';
import { addStore } from './commands/store.ts';
import { addTail } from './commands/tail.ts';
import { addTimers } from './commands/timers.ts';
import { addTopics } from './commands/topics.ts';
import { addTransactions } from './commands/transactions.ts';
import { addTransfer } from './commands/transfer.ts';
import { addUp } from './commands/up.ts';
import { addUpgrade } from './commands/upgrade.ts';
import { addUsers } from './commands/users.ts';
import { refuseMistakes } from './options/mistakes.ts';
import { warn } from './screen/output.ts';

function packageVersion(): string {
  const file = new URL('../../package.json', import.meta.url);
  const { version } = JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string };
  return version;
}

/**
 * All commands with their options. A command loads its other modules when it runs.
 *
 * @param names offered by shell completion
 */
export function buildProgram(names: KnownNames = { topic: [], group: [] }): Command {
  const program = new ClusterCommand('ledgermq')
    .description(
      'A Raft-replicated message broker cluster that speaks the Apache RocketMQ remoting protocol.',
    )
    .version(packageVersion(), '-V, --version', 'print the version')
    .showHelpAfterError('(--help shows the options and an example)')
    .configureOutput({ outputError: (text) => warn(text.trimEnd()) })
    .exitOverride();
  program.commandsGroup('Messages:');
  addSend(program);
  addTail(program);
  addMessages(program);
  addTimeline(program);
  addDeadLetters(program);
  addTimers(program);
  addSchedules(program);
  addTransactions(program);
  program.commandsGroup('Topics and consumers:');
  addTopics(program);
  addGroups(program);
  addLag(program);
  program.commandsGroup('Access control:');
  addUsers(program);
  addAcl(program);
  addSecrets(program);
  program.commandsGroup('Cluster:');
  addStatus(program);
  addDoctor(program);
  addChanges(program);
  addBrokers(program);
  addNodes(program);
  addTransfer(program);
  addPromote(program);
  addRecover(program);
  addMode(program);
  addMembers(program);
  addUpgrade(program);
  addBackup(program);
  addMigrate(program);
  addStore(program);
  program.commandsGroup('Servers:');
  addUp(program);
  addServers(program);
  addConsole(program);
  addDemo(program);
  addCheck(program);
  program.commandsGroup('Other:');
  offerNames(addCompletion(program, { completionCommandName: 'completion' }), names);
  program.commands.find((command) => command.name() === 'completion')?.action(printScript);
  const help = new Command('help').argument('[command]').description('show the help of a command');
  program.addHelpCommand(help.helpGroup('Other:'));
  refuseMistakes(program);
  return program;
}
