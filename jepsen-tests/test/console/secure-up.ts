import { runCli, type RunResult } from '@ledgermq/harness';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { freePortOfUp } from '@ledgermq/harness/cluster';
import { ROOT } from '../docs/pages.ts';

export interface Keys {
  readonly accessKey: string;
  readonly secretKey: string;
}

/** `ledgermq up --secure`, known only by what it prints. */
export class SecureUp {
  #process: ChildProcess | null = null;
  readonly #variables: Record<string, string> = {};
  consoleUrl: string = '';

  async start(groups: number = 1): Promise<void> {
    const options = [
      '--secure',
      '--ephemeral',
      '--groups',
      String(groups),
      '--port',
      String(await freePortOfUp()),
    ];
    const up = spawn(
      process.execPath,
      [join(ROOT, 'packages', 'cli', 'bin', 'ledgermq.mjs'), 'up', ...options],
      {
        stdio: ['ignore', 'pipe', 'inherit'],
      },
    );
    this.#process = up;
    await new Promise((resolve, reject) => {
      up.once('exit', () => reject(new Error('up ended before it was ready')));
      createInterface({ input: up.stdout }).on('line', (line) => {
        const [, name, value = ''] = /^ +export (\w+)='?(.*?)'?$/.exec(line) ?? [];
        if (name !== undefined) this.#variables[name] = value;
        this.consoleUrl = /^console +(https?:\/\/[\d.:]+)/.exec(line)?.[1] ?? this.consoleUrl;
        if (line.startsWith('Press Ctrl-C')) resolve(null);
        if (line.startsWith('No master')) reject(new Error(line));
      });
    });
  }

  async stop(): Promise<void> {
    if (this.#process?.kill('SIGTERM') === true) await once(this.#process, 'exit');
  }

  get superUser(): Keys {
    return JSON.parse(readFileSync(this.#variables['LEDGERMQ_CREDENTIALS_FILE'] ?? '', 'utf8')) as Keys;
  }

  get clientOptions(): { namesrvAddr: string; credentials: Keys; tls: { ca: string } } {
    const ca = readFileSync(this.#variables['LEDGERMQ_TLS_CA'] ?? '', 'utf8');
    return { namesrvAddr: this.#variables['NAMESRV_ADDR'] ?? '', credentials: this.superUser, tls: { ca } };
  }

  /** Runs a command as the Super user, and throws if it fails. */
  async run(...args: readonly string[]): Promise<RunResult> {
    const result = await runCli(args, { env: this.#variables });
    if (result.code !== 0) throw new Error(`ledgermq ${args.join(' ')}: ${result.stderr}`);
    return result;
  }
}
