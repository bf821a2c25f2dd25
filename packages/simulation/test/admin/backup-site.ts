import { execute, type Observer, type Task } from '@ledgermq/admin';
import {
  backupChange,
  checkBackup,
  restoreChange,
  type BackupCheck,
  type BackupMachine,
  type BackupWish,
  type RestoreTask,
  type RestoreWish,
} from '@ledgermq/admin/backup';
import { parseConfig } from '@ledgermq/broker';
import { createProducer } from '@ledgermq/client/ports';
import { plainTopic } from '@ledgermq/protocol';
import type { MemoryDisk } from '@ledgermq/store/testing';
import type { Settings } from '../../src/world/layout.ts';
import { Terminal, type Command, type Session } from '../../src/world/terminal.ts';
import type { AdminCluster } from './admin-cluster.ts';

export const BACKUP = '/backup';

/** A machine that keeps the backup of a simulated cluster, and restores it for the spare nodes. */
export class BackupSite {
  readonly terminal: Terminal;
  readonly #cluster: AdminCluster;
  #restores = 0;

  constructor(cluster: AdminCluster) {
    this.#cluster = cluster;
    this.terminal = new Terminal(cluster.world, 'backups');
  }

  /** Stores messages of 8 KiB in a topic that only this group has. */
  send(brokerName: string, count: number): Promise<void> {
    const topic = `in-${brokerName}`;
    return this.#cluster.command(async ({ admin, options, client }) => {
      await admin.topics.put([{ brokerName, config: plainTopic(topic, 1, 6) }]);
      const producer = createProducer('shop', { ...options, compressMsgBodyOverHowmuch: 65_536 }, client);
      for (let i = 0; i < count; i += 1) await producer.send({ topic, body: 'm'.repeat(8_192) });
    });
  }

  begin(wish: BackupWish = {}, observer: Observer = {}): Command<Task> {
    return this.terminal.start((session) =>
      execute(backupChange(session.ports, this.#machine(session), BACKUP, wish), observer),
    );
  }

  /** Resolves with the time of the run. */
  async backUp(wish: BackupWish = {}): Promise<number> {
    const { fields } = await (await this.#cluster.finish(this.begin(wish))).result();
    return (fields as { time: number }).time;
  }

  /** Lets time pass until a new run has reached a step. */
  async runUntil(step: RegExp, wish: BackupWish = {}): Promise<Command<Task>> {
    let reached = false;
    const command = this.begin(wish, {
      starting({ description }) {
        reached ||= step.test(description);
        return () => undefined;
      },
    });
    await this.#cluster.until(`the backup is at ${step}`, () => reached);
    return command;
  }

  check(): Promise<BackupCheck> {
    return this.#cluster.finish(this.terminal.start(({ life }) => checkBackup(life.disk, BACKUP)));
  }

  /** Fills a directory of this machine for a node. By default its file has only itself, broker-a, and no running name server. */
  beginRestore(
    dataDir: string,
    wish: RestoreWish = {},
    settings: Settings = {},
    id: string = 'n4',
  ): Command<RestoreTask> {
    const { layout } = this.#cluster.world;
    layout.edit(id, {
      ...layout.listing([id], ['broker-a']),
      namesrvAddr: layout.peerAddress('n9'),
      ...settings,
    });
    const config = parseConfig({ ...layout.brokerConfig(id), dataDir });
    return this.terminal.start((session) =>
      execute(restoreChange(this.#machine(session), BACKUP, config, wish)),
    );
  }

  /** Leaves the node ready to start. */
  async restore(wish: RestoreWish = {}, settings: Settings = {}, id: string = 'n4'): Promise<RestoreTask> {
    const dataDir = `/restore-${(this.#restores += 1)}`;
    const task = await this.#cluster.finish(this.beginRestore(dataDir, wish, settings, id));
    const node = this.#cluster.world.node(id);
    node.wipe();
    await this.#cluster.finish(this.terminal.start(() => this.#copy(dataDir, node.disk, '/data')));
    return task;
  }

  /** Without the derived state, whose simulated database has no files. The node builds it again. */
  async #copy(from: string, target: MemoryDisk, to: string): Promise<void> {
    const { disk } = this.terminal.host;
    target.mkdir(to);
    for (const { name, bytes } of await disk.listSizes(from, 1_000)) {
      if (bytes !== null) {
        const file = target.open(`${to}/${name}`, 'read-write-create');
        file.write(disk.contentOf(`${from}/${name}`), 0);
        file.close();
      } else if (name !== 'derived') await this.#copy(`${from}/${name}`, target, `${to}/${name}`);
    }
  }

  #machine({ life }: Session): BackupMachine {
    const { nodes, layout } = this.#cluster.world;
    return {
      ...life,
      // The terminal runs one command at a time.
      async lock(directory) {
        life.disk.mkdir(directory);
        return { release: () => Promise.resolve() };
      },
      accepts: async (address) =>
        nodes.some(({ id, state }) => state === 'up' && layout.peerAddress(id) === address),
    };
  }
}
