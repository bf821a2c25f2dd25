import * as plans from '@ledgermq/admin';
import type { Change } from '@ledgermq/admin';
import { backupChange, restoreChange } from '@ledgermq/admin/backup';
import type { BrokerConfig } from '@ledgermq/broker';
import type { GroupChanges } from '@ledgermq/client/internal';
import type { Session } from '../world/terminal.ts';
import { backupMachineOf } from './backup-machine.ts';

const GRACE_MS = 4_000;

/** The production plans for one command. Only this file names them, so another version of it runs the scenario on other plans. */
export class Changes {
  readonly #session: Session & plans.NodeAccess & plans.ScalingAccess;

  constructor(session: Session) {
    this.#session = { ...session, cluster: session.admin.cluster, graceMs: GRACE_MS };
  }

  addNodes(ids: readonly string[]): Change {
    return plans.addNodes(this.#session, ids);
  }

  removeNode(id: string): Change {
    return plans.removeNodes(this.#session, [id]);
  }

  replaceNode(old: string, next: string): Change {
    return plans.replaceNode(this.#session, old, next);
  }

  drainNode(id: string): Change {
    return plans.drainNode(this.#session, id);
  }

  resumeNode(id: string): Change {
    return plans.resumeNode(this.#session, id);
  }

  transfer(group: string, to: string, prefer: boolean): Change {
    return plans.transferMaster(this.#session.ports, group, to, prefer);
  }

  recover(node: string): Change {
    return plans.recoverChange(this.#session.cluster, this.#session.ports, { broker: null, node });
  }

  addBroker(name: string, topics: readonly string[]): Change {
    return plans.addBrokerGroup(this.#session, name, { topics });
  }

  spread(name: string, topics: readonly string[]): Change {
    return plans.spreadTopics(this.#session, name, { topics });
  }

  retire(name: string): Change {
    return plans.retireBrokerGroup(this.#session, name, { ignoreUnread: true });
  }

  cancelRetirement(name: string): Change {
    return plans.cancelRetirement(this.#session, name);
  }

  createTopic(topic: string, queues: number, broker?: string): Change {
    return plans.createTopic(this.#session.admin, topic, { queues }, broker === undefined ? {} : { broker });
  }

  deleteTopic(topic: string): Change {
    return plans.deleteTopic(this.#session.admin, topic);
  }

  changeQueues(topic: string, readQueues: number, writeQueues: number): Change {
    return plans.updateTopic(this.#session.admin, topic, { readQueues, writeQueues });
  }

  updateGroup(group: string, changes: GroupChanges): Change {
    return plans.updateGroup(this.#session.admin, group, changes);
  }

  resetGroup(group: string, topic: string, to: number): Change {
    // Consumers that pull have finished more than they have committed.
    return plans.resetGroup(this.#session.admin, { group, topic, to, skip: true });
  }

  resendLetters(group: string): Change {
    return plans.resendLetters(this.#session.admin, group, {}, { toTopic: false, force: false });
  }

  deleteLetters(group: string): Change {
    return plans.deleteLetters(this.#session.admin, group, {});
  }

  backUp(path: string): Change {
    return backupChange(this.#session.ports, backupMachineOf(this.#session.life), path, { acceptGaps: true });
  }

  restore(path: string, config: BrokerConfig, toTime?: number): Change {
    return restoreChange(
      backupMachineOf(this.#session.life),
      path,
      config,
      toTime === undefined ? {} : { toTime },
    );
  }
}
