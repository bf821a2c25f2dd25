import { parseArgs } from 'node:util';

/** The configuration options of a command line, named as in RocketMQ's brokers and name servers. */
export interface LaunchOptions {
  readonly file: string | null;
  readonly namesrvAddr: string | null;
  /** Whether to print the configuration instead of starting. */
  readonly print: boolean;
  /** All other words. */
  readonly rest: readonly string[];
}

const OPTIONS = {
  config: { type: 'string', short: 'c' },
  configFile: { type: 'string' },
  namesrvAddr: { type: 'string', short: 'n' },
  printConfigItem: { type: 'boolean', short: 'p' },
} as const;

/** In `rest`, `--name=value` counts as two words. An option whose value is missing stays there. */
export function launchOptions(args: readonly string[]): LaunchOptions {
  let [file, namesrvAddr, print]: [string | null, string | null, boolean] = [null, null, false];
  // By their position, because a word such as `-15` has a token for each character.
  const rest = new Map<number, readonly string[]>();
  for (const token of parseArgs({ args: [...args], options: OPTIONS, strict: false, tokens: true }).tokens) {
    const { name = '', value } = token.kind === 'option' ? token : {};
    if (value === undefined) {
      if (name === 'printConfigItem') print = true;
      else rest.set(token.index, args.slice(token.index, token.index + 1));
    } else if (name === 'config' || name === 'configFile') file = value;
    else if (name === 'namesrvAddr') namesrvAddr = value;
    else rest.set(token.index, [`--${name}`, value]);
  }
  return { file, namesrvAddr, print, rest: [...rest.values()].flat() };
}
