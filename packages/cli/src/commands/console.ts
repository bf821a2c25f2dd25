import { asError, portsWithTls } from '@ledgermq/client/internal';
import { consolePortFrom, type LocalCluster } from '@ledgermq/cluster';
import { startConsole, type ConsoleServer } from '@ledgermq/console/internal';
import { isHostPort, splitHostPort } from '@ledgermq/protocol/internal';
import { readTextFile } from '@ledgermq/settings/internal';
import { InvalidArgumentError, Option, type Command } from 'commander';
import process from 'node:process';
import { CommandError, UsageError } from '../errors.ts';
import { examples } from '../options/common-options.ts';
import { portsOf, tlsOptions, type SecurityOptions } from '../options/security-options.ts';
import { parseAddresses } from '../options/values.ts';
import { print, warn } from '../screen/output.ts';
import { outputIsLog } from '../screen/standard-output.ts';
import { consoleTasks } from '../tasks/console-tasks.ts';
import { stopWithNpm } from './npm-wrapper.ts';

interface Options extends SecurityOptions {
  readonly namesrv: string;
  readonly listen: string;
  readonly url?: URL;
  readonly httpsCert?: string;
  readonly httpsKey?: string;
  readonly readOnly: boolean;
  readonly allowAnonymous: boolean;
  readonly adminToken?: string;
}

export function addConsole(program: Command): void {
  const namesrv = new Option('-n, --namesrv <host:port;...>', 'name servers');
  const token = new Option(
    '--admin-token <token>',
    'adminToken of the nodes, for changing masters and members in a cluster without access control',
  );
  const command = program
    .command('console')
    .description(
      'run the web console and the HTTP API in the foreground; people sign in as users of the cluster',
    )
    .addOption(namesrv.env('NAMESRV_ADDR').default('127.0.0.1:9876'))
    .option('--listen <host:port>', 'its address', parseListen, '127.0.0.1:18090')
    .option(
      '--url <url>',
      'the address in the browser, if that has a name or leads through a proxy',
      parseUrl,
    )
    .option('--https-cert <file>', 'serve HTTPS with this certificate')
    .option('--https-key <file>', 'and this private key')
    .option('--read-only', 'refuse all changes, sends and receives', false)
    .option('--allow-anonymous', 'serve other machines although the cluster has no access control', false)
    .addOption(token.env('LEDGERMQ_ADMIN_TOKEN'))
    .addHelpText(
      'after',
      examples(
        'ledgermq console -n 10.0.0.1:9876 --read-only',
        'ledgermq console --tls-ca ca.pem --listen 0.0.0.0:18090 --url https://mq.example.com',
      ),
    )
    .action(run);
  for (const option of tlsOptions()) command.addOption(option);
}

/** The console of `up`, or why there is none. */
export async function startLocalConsole(
  cluster: LocalCluster,
  namesrvPort: number,
  log: (line: string) => void,
): Promise<ConsoleServer | string> {
  const port = consolePortFrom(namesrvPort);
  const ports = portsWithTls(cluster.clientTls);
  const reach = { namesrvs: cluster.layout.namesrvAddresses, ports, tasks: consoleTasks(ports.tls) };
  return startConsole({ ...reach, listen: { host: '127.0.0.1', port }, local: cluster, log }).catch(
    (error: unknown) =>
      (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
        ? `off, because port ${port} is taken; --port moves it, and \`ledgermq console\` runs it elsewhere`
        : `off: ${asError(error).message}`,
  );
}

async function run(options: Options): Promise<void> {
  const { listen, url, httpsCert, httpsKey, readOnly, allowAnonymous } = options;
  if ((httpsCert === undefined) !== (httpsKey === undefined))
    throw new UsageError('give both --https-cert and --https-key, or neither');
  const namesrvs = parseAddresses(options.namesrv);
  const ports = portsOf(options);
  const start = async (): Promise<ConsoleServer> =>
    startConsole({
      ...{ namesrvs, ports, listen: splitHostPort(listen), url, readOnly, allowAnonymous, log: warn },
      https:
        httpsCert && httpsKey ? { cert: readTextFile(httpsCert), key: readTextFile(httpsKey) } : undefined,
      tasks: consoleTasks(ports.tls, options.adminToken),
    });
  const server = await start().catch((error: unknown) => {
    throw new CommandError(`cannot serve at ${listen}: ${asError(error).message}`);
  });
  outputIsLog();
  stopWithNpm();
  const stopped = new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
  print(
    `the console of ${options.namesrv} is at ${url?.href.replace(/\/$/, '') ?? server.url}${readOnly ? ', read-only' : ''}`,
  );
  await stopped;
  await server.close();
}

function parseListen(text: string): string {
  if (!isHostPort(text)) throw new InvalidArgumentError('expected host:port, such as 0.0.0.0:18090.');
  return text;
}

function parseUrl(text: string): URL {
  if (!/^https?:\/\//.test(text) || !URL.canParse(text))
    throw new InvalidArgumentError('expected an address such as https://mq.example.com.');
  return new URL(text);
}
