// The configuration file of a node in a cluster that keeps its user's edits. A record beside the file has what was generated and what
// was edited at the last start. It tells edits from generated values, and replaces a file that has become invalid.
import { copyFileSync, existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isObject } from '@ledgermq/platform';
import { replaceFile } from '@ledgermq/platform/program';
import { describeFault, readBrokerSettings, readJson, readTextFile } from '@ledgermq/settings';
import { ClusterError } from '../errors.ts';
import { differingDerived, editsOf, pathsOf, withEdits, type NodeSettings } from './edited-settings.ts';

interface StartRecord {
  readonly generated: NodeSettings;
  readonly edits: NodeSettings;
}

/** What the file of a node is to contain. */
export interface NodeFilePlan extends StartRecord {
  readonly file: string;
  /** Why the present file is not used; null if it is, or if there is none. */
  readonly rejection: string | null;
  /** The derived settings that the user has edited, and that get another value. */
  readonly replaced: readonly string[];
  /** Whether the node can start with the present file. */
  readonly isUsable: boolean;
}

/**
 * Writes nothing.
 *
 * @param settings must be valid
 * @throws ClusterError CONFIG_INVALID if the edits of the last start have become invalid too. A start without them could delete
 *   messages that they keep.
 */
export function planNodeFile(file: string, settings: NodeSettings): NodeFilePlan {
  const generated = JSON.parse(JSON.stringify(settings)) as NodeSettings;
  const fresh = { file, generated, edits: {}, rejection: null, replaced: [], isUsable: false };
  if (!existsSync(file)) return fresh;
  const record = readRecord(file, generated);
  const rejected = (rejection: string): NodeFilePlan => {
    const edits = record?.edits ?? {};
    if (faultsOf(file, withEdits(generated, edits)) === '') return { ...fresh, edits, rejection };
    throw new ClusterError(
      'CONFIG_INVALID',
      `${rejection}\nCorrect the file, or delete it to start without its settings.`,
    );
  };
  const existing = readObject(file);
  if (typeof existing === 'string') return rejected(existing);
  const edits = editsOf(existing, record?.generated ?? generated);
  const differing = differingDerived(existing, generated);
  const isUsable = differing.length === 0;
  if (record === null) {
    // An earlier release or another program wrote the file, and its settings were meant for one run.
    const paths = pathsOf(edits).join(', ');
    return paths === ''
      ? { ...fresh, isUsable }
      : rejected(`${file}: settings from before the first start with this release are not kept: ${paths}`);
  }
  const faults = faultsOf(file, withEdits(generated, edits));
  if (faults !== '') return rejected(faults);
  const edited = differingDerived(existing, record.generated);
  const replaced = differing.filter((name) => edited.includes(name) && name in existing);
  return { ...fresh, edits, replaced, isUsable };
}

/** Needs no disk space if the present file is usable. */
export function writeNodeFile({ file, generated, edits, rejection, isUsable }: NodeFilePlan): void {
  if (rejection !== null) copyFileSync(file, rejectedFile(file));
  try {
    replaceFile(file, JSON.stringify(withEdits(generated, edits), null, 2));
  } catch (error) {
    if (isUsable && isDiskFull(error)) return;
    throw error;
  }
  try {
    replaceFile(recordFile(file), JSON.stringify({ generated, edits } satisfies StartRecord));
  } catch (error) {
    if (!isDiskFull(error)) throw error;
  }
}

/** The lines that tell the user what became of the edits. */
export function notesOf(plans: readonly NodeFilePlan[]): string[] {
  const listed = (names: readonly string[]): string => [...new Set(names)].join(', ');
  const kept = listed(plans.flatMap(({ edits }) => pathsOf(edits)));
  const replaced = listed(plans.flatMap((plan) => plan.replaced));
  const files = `the files in ${dirname(plans[0]?.file ?? '')}`;
  const warnings = plans.flatMap(({ file, rejection }) =>
    rejection === null
      ? []
      : `warning: ${rejection}. The file was written anew, and the old one is now ${basename(rejectedFile(file))}.`,
  );
  return [
    ...warnings,
    ...(kept === '' ? [] : [`note: ${files} set ${kept}.`]),
    ...(replaced === ''
      ? []
      : [`note: ${files} had other values for ${replaced}. These follow the options of each start.`]),
  ];
}

/** Null if there is none. A damaged record still shows that the file may have edits. */
function readRecord(file: string, generated: NodeSettings): StartRecord | null {
  if (!existsSync(recordFile(file))) return null;
  const record = readObject(recordFile(file));
  return typeof record !== 'string' && isObject(record['generated']) && isObject(record['edits'])
    ? { generated: record['generated'], edits: record['edits'] }
    : { generated, edits: {} };
}

/** The JSON object in a file, or why there is none. */
function readObject(file: string): NodeSettings | string {
  let text: string;
  try {
    text = readTextFile(file);
  } catch (error) {
    return (error as Error).message;
  }
  if (text.trim() === '') return `${file}: it is empty`;
  const reading = readJson(text);
  if (reading.type === 'invalid') return `${file}:${reading.line}: ${reading.problem}`;
  // Writing the file again would drop the earlier value without a trace.
  const [repeated] = reading.repeated;
  if (repeated !== undefined) return `${file}:${repeated.line}: ${repeated.path} occurs twice`;
  return isObject(reading.value) ? reading.value : `${file}: it is no JSON object`;
}

/** Empty if the settings are valid. */
function faultsOf(file: string, settings: NodeSettings): string {
  const { faults } = readBrokerSettings(settings);
  return faults.length === 0 ? '' : `${file}: ${faults.map(describeFault).join('; ')}`;
}

function isDiskFull(error: unknown): boolean {
  return ['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '');
}

function recordFile(file: string): string {
  return join(dirname(file), `.${basename(file)}.started`);
}

function rejectedFile(file: string): string {
  return `${file}.rejected`;
}
