import { messageJson, UsageError } from '@ledgermq/admin';
import { mkdtemp, rm } from 'node:fs/promises';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { exportReplica, likelyHolderOf, replicaDirectories, type ExportedMessage } from '@ledgermq/broker';
import { storedMessage } from '@ledgermq/client/internal';
import { countOf, countText } from '@ledgermq/platform';
import { warn } from '../screen/output.ts';
import { printMessageJson } from '../screen/message-text.ts';

export interface ExportStoreOptions {
  readonly broker?: string;
  readonly topic?: string;
  /** Messages with one of these marks are left out. */
  readonly skip?: readonly string[];
  /** Directory for temporary data. */
  readonly scratch?: string;
}

/**
 * `ledgermq store export`: prints the messages of a stopped node. Returns the exit code: 0 if everything was read, 1 if damage was
 * passed over, 2 if the directory cannot be exported.
 */
export async function exportStore(directory: string, options: ExportStoreOptions): Promise<number> {
  try {
    const replicas = selected(directory, options.broker);
    const holder = likelyHolderOf(directory) ?? likelyHolderOf(dirname(resolve(directory)));
    if (holder !== null) {
      warn(
        `warning: the node is running (${holder}), so the export may lack the newest messages and report damage ` +
          'that is none; stop it, or use `ledgermq tail TOPIC --from-start --json`',
      );
    }
    let sound = true;
    for (const [brokerName, replica] of replicas)
      sound = (await exportOne(brokerName, replica, options)) && sound;
    return sound ? 0 : 1;
  } catch (error) {
    if (error instanceof UsageError || !(error instanceof Error && 'code' in error)) throw error;
    warn(`ledgermq: ${error.message}`);
    return 2;
  }
}

function selected(directory: string, broker: string | undefined): [string, string][] {
  const all = replicaDirectories(directory);
  if (broker === undefined || all.has(broker)) return [...all].filter(([name]) => name === (broker ?? name));
  throw new UsageError(`there is no replica of "${broker}"; there is: ${[...all.keys()].join(', ')}`);
}

/** Whether the replica is free of damage. */
async function exportOne(brokerName: string, replica: string, options: ExportStoreOptions): Promise<boolean> {
  const scratch = await mkdtemp(join(options.scratch ?? tmpdir(), 'ledgermq-export-'));
  // `... | head` ends the process in the middle.
  const remove = (): void => rmSync(scratch, { recursive: true, force: true });
  process.once('exit', remove);
  let sound = true;
  const onDamage = (text: string): void => {
    sound = false;
    warn(`${brokerName}: ${text}; continuing`);
  };
  let printed = 0;
  const marked = new Map<string, number>();
  try {
    for await (const message of exportReplica(replica, {
      scratch,
      topic: options.topic ?? null,
      immediate: setImmediate,
      onDamage,
    })) {
      if (message.marks.some((mark) => options.skip?.includes(mark))) continue;
      printed += 1;
      for (const mark of message.marks) marked.set(mark, (marked.get(mark) ?? 0) + 1);
      await printMessageJson(lineOf(message));
    }
  } finally {
    process.off('exit', remove);
    await rm(scratch, { recursive: true, force: true });
  }
  const marks = [...marked].map(([mark, count]) => `, ${countText(count)} ${mark}`).join('');
  warn(`${brokerName}: ${countOf(printed, 'message')}${marks}`);
  return sound;
}

function lineOf({ brokerName, record, queueOffset, deliverAt, marks }: ExportedMessage): object {
  return { ...messageJson(storedMessage(record, brokerName)), queueOffset, deliverAt, marks };
}
