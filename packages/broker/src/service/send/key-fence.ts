import {
  JobProperty,
  keyMovedRemark,
  KEYS_SWITCHING,
  MessageProperty,
  placeOfKey,
  SysFlag,
} from '@ledgermq/protocol';
import type { KeyEpochs } from '../../machine/tables/key-epochs.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { Caller } from '../common/caller.ts';
import { refused, type Refusal } from '../common/refusal.ts';
import type { KeyGuard } from '../keys/key-guard.ts';
import { valueOf } from '../properties/stored-properties.ts';
import type { SentMessage } from './sent-message.ts';

/** The client says that it has hashed the key, or the gateway has. Of other sends nobody knows how their queue was chosen. */
const HASHED = SysFlag.QUEUE_BY_KEY | SysFlag.NEEDS_FEATURES | SysFlag.UNIQ_KEY_PER_CLIENT;

const SWITCHING = refused(
  'keys-switching',
  `${KEYS_SWITCHING}the broker groups of the topic are moving its sharding keys to other queues`,
);

/** Lets a send to a guarded topic only into the queue that its key has in the open epoch. */
export class KeyFence {
  readonly #replica: GroupPort;
  readonly #guard: KeyGuard;

  constructor(replica: GroupPort, guard: KeyGuard) {
    this.#replica = replica;
    this.#guard = guard;
  }

  /** The id of the queue for a message; null if the fence does not apply. */
  queueOf(message: SentMessage, caller: Caller): number | Refusal | null {
    const row = this.#rowFor(message, caller);
    return row === null ? null : this.#place(row, message.properties);
  }

  /** Null if all messages may be stored in the queue. */
  batchRefusal(
    message: SentMessage,
    items: readonly { readonly spec: { readonly properties: string | Buffer; readonly queueId: number } }[],
    caller: Caller,
  ): Refusal | null {
    const row = this.#rowFor(message, caller);
    if (row === null) return null;
    for (const { spec } of items) {
      const place = this.#place(row, spec.properties.toString());
      if (place === null || place === spec.queueId) continue;
      return place === SWITCHING ? SWITCHING : moved(row);
    }
    return null;
  }

  /** A one-way send passes, because a refusal would lose it. */
  #rowFor({ topic, sysFlag }: SentMessage, caller: Caller): KeyEpochs | null {
    const row = this.#replica.tables.keyEpochs.get(topic);
    if (row?.guarded !== true || !caller.clientWaits || (sysFlag & SysFlag.QUEUE_BY_CALLER) !== 0)
      return null;
    return (sysFlag & HASHED) === 0 ? null : row;
  }

  #place(row: KeyEpochs, properties: string): number | Refusal | null {
    const shardingKey = valueOf(properties, MessageProperty.SHARDING_KEY);
    const key = shardingKey ?? valueOf(properties, JobProperty.DEDUPLICATION_KEY);
    // UTF-8 has replaced half a surrogate pair, so the client has hashed another text.
    if (key === null || key.includes('\uFFFD')) return null;
    if (this.#guard.stopsSends(row)) return SWITCHING;
    if (row.layout.length === 0) return null;
    const { brokerName, queueId } = placeOfKey(row.layout, key);
    if (brokerName !== this.#replica.brokerName) return moved(row);
    // A deduplication key needs only its broker group, and leaves the queue to a priority.
    return shardingKey === null ? null : queueId;
  }
}

function moved({ layout }: KeyEpochs): Refusal {
  return refused('key-moved', keyMovedRemark(layout));
}
