import { ENTRY_HEADER_BYTES, type Entry } from '@ledgermq/raft';
import { decodeCommandBatch, type Command } from '../src/machine/command.ts';
import { locateBody, recordSizeAt } from '../src/machine/entry-body.ts';
import type { BrokerMachine } from '../src/machine/machine.ts';
import type { OutcomeUnknown, Refused } from '../src/replica/outcome.ts';
import type { EntryWaiters } from '../src/replica/propose/entry-waiters.ts';
import { PendingEntries } from '../src/replica/propose/pending-entries.ts';
import { Proposer, proposerDefaults, type ProposerPorts } from '../src/replica/propose/proposer.ts';
import type { MemoryLog } from './memory-log.ts';

/** What the test determines about proposals, and learns of them. */
export interface ProposalScript {
  /** A description of each proposed entry. */
  readonly proposals: string[];
  readonly holdProposals: boolean;
  /** Each ends one held proposal. */
  readonly held: (() => void)[];
  /** If set, proposals end with this outcome and are not applied. */
  readonly outcome: Refused | OutcomeUnknown | null;
}

export interface ImmediateConsensusPorts {
  readonly machine: BrokerMachine;
  readonly log: MemoryLog;
  readonly script: ProposalScript;
  readonly complete: ProposerPorts['complete'];
  readonly term: () => number;
  readonly onApplied: () => void;
}

/** Stands in for Raft: each proposal becomes an entry that is committed and applied before the call returns. */
export class ImmediateConsensus {
  readonly proposer: Proposer;
  readonly #ports: ImmediateConsensusPorts;
  /** Callbacks propose while an entry is applied. Their entries follow it. */
  readonly #steps: (() => void)[] = [];
  readonly #errors: unknown[] = [];
  #running = false;
  #frame: Buffer = Buffer.alloc(0);

  constructor(ports: ImmediateConsensusPorts) {
    this.#ports = ports;
    this.proposer = proposerWith((waiters) => this.#proposed(this.#frame, waiters), {
      clock: {
        immediate: (fn) => {
          fn();
          this.#run();
        },
        monotonic: () => 0,
        setTimer: () => ({}),
        clearTimer: () => undefined,
      },
      complete: ports.complete,
      time: () => 0,
      propose: (_, frame) => {
        this.#frame = frame;
        return { type: 'appended', index: 0, term: ports.term() };
      },
      startWork: (propose) => propose(),
      report: (error) => this.#errors.push(error),
    });
  }

  /** Applies a command as if some master had proposed it. Throws if the machine rejects it. */
  commit(command: Command): void {
    this.#steps.push(() => {
      const [reply] = this.#ports.machine.apply(this.#append(this.proposer.entryOf([command]) as Buffer));
      if (reply !== 'changed' && reply !== 'unchanged') throw new Error(`${command.type}: ${reply}`);
      this.#ports.onApplied();
    });
    this.#run();
  }

  #proposed(frame: Buffer, waiters: EntryWaiters): void {
    const { script } = this.#ports;
    const end = (): void => this.#end(frame, waiters);
    script.proposals.push(describeEntry(frame));
    if (!script.holdProposals) {
      this.#steps.push(end);
      return;
    }
    script.held.push(() => {
      this.#steps.push(end);
      this.#run();
    });
  }

  #end(frame: Buffer, waiters: EntryWaiters): void {
    const { machine, script, onApplied } = this.#ports;
    const { outcome } = script;
    if (outcome?.type === 'refused') waiters.settleRefused(outcome.reason, outcome.leader);
    else if (outcome?.type === 'unknown') waiters.settleUnknown(outcome.reason);
    else {
      const replies = machine.apply(this.#append(frame));
      waiters.settleApplied(machine.outcomes, replies);
      onApplied();
    }
  }

  #append(frame: Buffer): Entry {
    return this.#ports.log.append(frame, this.#ports.term());
  }

  #run(): void {
    if (this.#running) return;
    this.#running = true;
    try {
      for (let step = this.#steps.shift(); step !== undefined; step = this.#steps.shift()) step();
    } finally {
      this.#running = false;
    }
    if (this.#errors.length > 0) throw this.#errors.shift();
  }
}

/** A proposer that hands over the callbacks of each entry, because an entry has no index before it is applied. */
function proposerWith(take: (waiters: EntryWaiters) => void, ports: ProposerPorts): Proposer {
  class HandedOver extends PendingEntries {
    override add(_index: number, _term: number, waiters: EntryWaiters): void {
      take(waiters);
    }
  }
  class HandingProposer extends Proposer {
    override readonly pending: PendingEntries = new HandedOver();
  }
  return new HandingProposer(proposerDefaults, ports);
}

function describeEntry(frame: Buffer): string {
  const { recordsAt, recordsEnd, commandsAt } = locateBody(frame, ENTRY_HEADER_BYTES);
  let records = 0;
  for (let at = recordsAt; at < recordsEnd; at += recordSizeAt(frame, at, recordsEnd)) records += 1;
  const [command] =
    commandsAt === frame.length ? [] : decodeCommandBatch(frame.subarray(commandsAt)).commands;
  if (command === undefined) return records === 1 ? 'message' : 'messages';
  return `${[command.type, ...detailsOf(command)].join(' ')}${records === 0 ? '' : ` with ${records}`}`;
}

/** Commands that are not named here are described by their type alone. */
function detailsOf(command: Command): readonly (string | boolean)[] {
  if (command.type === 'putTopic') return [command.topic.topicName];
  if (command.type === 'deleteTopic') return [command.topicName];
  if (command.type === 'putSubscriptionGroup') return [command.group.groupName];
  if (command.type === 'deleteSubscriptionGroup') return [command.groupName, command.cleanOffset];
  if (command.type === 'expireSubscriptionGroups') return command.names;
  if (command.type === 'passGroupTime') return [String(command.elapsedMs), command.used.join(' ')];
  if (command.type === 'commitOffsets') {
    const named = command.commits.map((one) => `${one.group} ${one.topic} ${one.queueId} ${one.offset}`);
    return command.force ? [named.join(), 'forced'] : [named.join()];
  }
  if (command.type === 'lockQueues' || command.type === 'unlockQueues') {
    const queues = command.queues.map(({ topic, queueIds }) => `${topic} ${queueIds.join()}`);
    return [command.group, command.clientId, ...queues];
  }
  return [];
}
