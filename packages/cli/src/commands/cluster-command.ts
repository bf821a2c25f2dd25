import { onlyClusterOf, parseAddresses } from '@ledgermq/admin';
import { Administration, type BrokerSelection, type Cluster } from '@ledgermq/client/internal';
import { Command, Option } from 'commander';
import { examples, groupOption, jsonOption, topicOption, yesOption } from '../options/common-options.ts';
import { openCluster, securityOptions, type SecurityOptions } from '../options/security-options.ts';
import { requiredName } from '../options/values.ts';
import { explain } from './remedies.ts';

/** The options of every command that administers a cluster. */
export interface ClusterOptions extends SecurityOptions {
  readonly namesrv: string;
  readonly json: boolean;
}

/** The options of a command that asks for confirmation. */
export interface ConfirmOptions extends ClusterOptions {
  readonly yes: boolean;
}

/** A command with the parts that those for a running cluster share. Its subcommands are of this class too. */
export class ClusterCommand extends Command {
  override createCommand(name?: string): ClusterCommand {
    return new ClusterCommand(name);
  }

  examples(...lines: readonly string[]): this {
    return this.addHelpText('after', examples(...lines));
  }

  /** The first argument is a name that must be given, as argument or, like in mqadmin, as option. */
  requires(kind: 'topic' | 'group'): this {
    return this.argument(`[${kind}]`)
      .addOption(kind === 'topic' ? topicOption() : groupOption())
      .hook('preAction', () => {
        const [argument] = this.args;
        this.processedArgs[0] = requiredName(argument, this.opts<Record<string, string>>()[kind], kind);
      });
  }

  /** Adds the options of `ConfirmOptions`. */
  confirms(): this {
    return this.addOption(yesOption());
  }

  /** Adds the options of `TaskOptions`, except `--json`. */
  task(): this {
    return this.option('--dry-run', 'only print what would be done', false).confirms();
  }

  /** Adds options of `BrokerSelection`. */
  selects(...kinds: readonly ('cluster' | 'broker')[]): this {
    for (const kind of kinds) {
      if (kind === 'broker')
        this.option('-b, --broker <name>', 'only this broker group: its name or one of its addresses');
      else this.option('-c, --cluster <name>', 'only broker groups of this cluster');
    }
    return this;
  }

  /** Adds the options of `AdminPortOptions`. */
  usesAdminPorts(): this {
    const token = new Option(
      '--admin-token <token>',
      'adminToken of the nodes; needed from another machine, unless a user connects with TLS',
    );
    return this.option(
      '-a, --admin <host:port;...>',
      'admin ports of the nodes; by default the cluster is asked for them',
    ).addOption(token.env('LEDGERMQ_ADMIN_TOKEN'));
  }

  /** Adds the options of `ClusterOptions`, and the action, which gets the administration, the arguments and the options. */
  administer(action: (admin: Administration, ...rest: never[]) => Promise<void>): this {
    const namesrv = new Option('-n, --namesrv <host:port;...>', 'name servers');
    this.addOption(namesrv.env('NAMESRV_ADDR').default('127.0.0.1:9876')).addOption(jsonOption());
    for (const option of securityOptions()) this.addOption(option);
    return this.action(async (...rest: unknown[]) => {
      const options = this.opts<ClusterOptions>();
      const addresses = parseAddresses(options.namesrv);
      using cluster = openCluster(addresses, options);
      try {
        await action(new Administration(cluster), ...(rest as never[]));
      } catch (error) {
        throw await explain(error, cluster, addresses);
      }
    });
  }
}

/** The selected brokers, for creating something. @throws UsageError if they belong to several clusters. */
export async function brokersOfOneCluster(cluster: Cluster, selection: BrokerSelection): Promise<string[]> {
  const brokers = await cluster.brokers(selection);
  await onlyClusterOf(cluster, brokers);
  return brokers;
}
