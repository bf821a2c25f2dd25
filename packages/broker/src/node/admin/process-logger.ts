import { pino } from 'pino';
import type { Logger as PinoLogger } from 'pino';
import type { LogFields, Logger } from '@ledgermq/platform';
import { adaptedLogger, standardLog } from '@ledgermq/platform/program';
import type { BrokerConfig } from '../../config/config.ts';

/** Creates loggers for the components of a process; each adds its name and fields to every line. */
export interface LoggerFactory {
  component(name: string, fields?: LogFields): Logger;
}

/** Writes JSON lines to standard output, or to `output`. */
export class ProcessLogger implements LoggerFactory {
  readonly #root: PinoLogger;

  constructor(
    level: BrokerConfig['logLevel'],
    node: string,
    output: { write(line: string): void } = standardLog(),
  ) {
    this.#root = pino({ level, base: { node } }, output);
  }

  component(name: string, fields: LogFields = {}): Logger {
    return adaptedLogger(this.#root.child({ component: name, ...fields }));
  }
}
