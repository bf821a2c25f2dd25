import { inspect } from 'node:util';
import { badOptions } from '../../errors.ts';
import { isRecord, requireNames, type Names } from '../../options/option-names.ts';

/** Options of `resetOffsets`. */
export interface ResetOptions {
  /** Changes nothing, and returns what the call would do. Default false. */
  readonly dryRun?: boolean | undefined;
  /**
   * Whether the group drops its unfinished messages before the new position. If it has some and this is false, the call rejects and
   * changes nothing. Default: true for `'end'` and for the present or a later time, and otherwise false.
   */
  readonly skip?: boolean | undefined;
}

const RESET_OPTIONS: Names<ResetOptions> = { dryRun: true, skip: true };

/** @throws MQClientException ERR_MQ_BAD_OPTIONS */
export function readResetOptions(options: ResetOptions): ResetOptions {
  if (!isRecord(options))
    throw badOptions(`expected options such as { dryRun: true }, not ${inspect(options)}`);
  requireNames(options, RESET_OPTIONS);
  for (const [name, value] of Object.entries(options))
    if (value !== undefined && typeof value !== 'boolean')
      throw badOptions(`${name} must be true or false, not ${inspect(value)}`);
  return options;
}
