import type { Reporter } from '../record/reporter.ts';
import type { Candidacy } from './candidacies.ts';
import { DurabilityCheck, type DurabilityPorts } from './durability-check.ts';
import { ElectionCheck } from './election-check.ts';
import { GroupLedger } from './group-ledger.ts';
import { LogMirror, type MirrorEntry } from './log-mirror.ts';
import type { Observation } from './observation.ts';
import { ProgressCheck } from './progress-check.ts';

export interface GroupCheckPorts extends DurabilityPorts {
  /**
   * The voters according to that member, by halves (see `halvesOf`): current ones and those of its previous step, as far as
   * they may have decided about the entry `index`.
   */
  readonly configurations: (member: string, index: number) => readonly (readonly (readonly string[])[])[];
  /**
   * False if entries count before they are synced (ASYNC_FLUSH). Committed and acknowledged entries must then be written,
   * and survive the end of every process; a power failure counts as damage.
   */
  readonly syncedAcknowledgements: boolean;
}

/** The state of a member whose files were damaged. */
export interface Doubt {
  /** It can detect that data is missing. */
  readonly mustNotice: boolean;
  /** Whether the member abstains from voting until it has this entry. */
  readonly cautious: (index: number) => boolean;
}

const NO_DOUBT: Doubt = { mustNotice: false, cautious: () => true };

interface MemberMemory {
  readonly mirror: LogMirror;
  life: number;
  /** The saved vote at the last check. */
  savedTerm: number;
  savedVote: string | null;
  /** Set while it is leader. */
  leadingTerm: number | null;
  /**
   * Its files end with an entry of its own term as leader. Before that, they may lag behind its log, because entries that
   * it replaced as a follower stay in the files until a running sync has ended.
   */
  ownsEnd: boolean;
  /** Highest index that was checked as committed since the member's last start. */
  commit: number;
  /** The entry up to which its acknowledgements were checked. */
  acknowledged: MirrorEntry | null;
  /** The term of these acknowledgements. */
  acknowledgedTerm: number;
  /** The last entry that it had acknowledged and lost when its files were damaged. */
  forgotten: MirrorEntry | null;
  /** The same, while it does not vote. */
  cautiousFor: MirrorEntry | null;
}

/** Checks the rules of Raft for one group after each step of a member. The cost depends only on what has changed. */
export class GroupChecks {
  readonly ledger: GroupLedger;
  readonly elections: ElectionCheck;
  readonly #group: string;
  readonly #ports: GroupCheckPorts;
  readonly #reporter: Reporter;
  readonly #progress: ProgressCheck;
  readonly #durability: DurabilityCheck;
  readonly #members: Map<string, MemberMemory> = new Map();
  /** The last one. */
  #promotion: { readonly member: string; readonly term: number } | null = null;

  constructor(group: string, ports: GroupCheckPorts) {
    const { reporter } = ports;
    this.#group = group;
    this.#ports = ports;
    this.#reporter = reporter;
    this.ledger = new GroupLedger(group, reporter);
    this.elections = new ElectionCheck(group, reporter);
    this.#progress = new ProgressCheck(group, reporter, ports.damaged);
    this.#durability = new DurabilityCheck(group, this.#durabilityPorts());
  }

  /** A member's replica was opened: all committed entries must still be there. */
  opened(now: Observation, damaged: boolean, doubt: Doubt = NO_DOUBT): void {
    const memory = this.#memory(now.id);
    memory.life = now.life;
    memory.leadingTerm = null;
    memory.ownsEnd = false;
    memory.commit = 0;
    this.#progress.opened(now.id);
    if (this.isReplaced(now.id)) memory.acknowledged = null;
    const before = memory.acknowledged;
    if (damaged) {
      memory.acknowledged = null;
      this.#progress.forget(now.id);
    }
    this.#updateLog(memory, now);
    if (damaged && doubt.mustNotice && before !== null && !this.#holds(memory, before)) {
      memory.forgotten = before;
      memory.cautiousFor = before;
      if (!doubt.cautious(before.index)) {
        this.#fail(
          'vote-remembers',
          `${now.id} confirmed entry ${before.index} of term ${before.term}, has lost it with damage that it can tell, and would vote at once`,
        );
      }
    }
    const promised = memory.acknowledged;
    if (promised !== null && !this.#holds(memory, promised)) {
      this.#fail(
        'acknowledged-durable',
        `${now.id} confirmed entry ${promised.index} of term ${promised.term} and has lost it in a restart`,
      );
      memory.acknowledged = null;
    }
    this.saw(now);
  }

  saw(now: Observation): void {
    const memory = this.#memory(now.id);
    const { savedTerm, savedVote } = now;
    if (savedVote !== null && (savedVote !== memory.savedVote || savedTerm !== memory.savedTerm)) {
      this.elections.sawVote(now.id, savedTerm, savedVote);
      memory.savedTerm = savedTerm;
      memory.savedVote = savedVote;
    }
    this.#progress.saw(now);
    this.#updateLog(memory, now);
    this.#requireKept(memory, now);
    this.#updateLeader(memory, now);
    this.#updateCommit(memory, now);
    memory.life = now.life;
  }

  /** The history of the group continues with the log of this member; see `Relaxations.commitsAcrossPromotions`. */
  promoted(member: string, term: number): void {
    this.#promotion = { member, term };
    const { mirror } = this.#memory(member);
    this.ledger.discard(({ index, hash }) => index < mirror.firstIndex || mirror.entry(index)?.hash === hash);
  }

  /** Whether another member was promoted, and this one has none of its entries yet. */
  isReplaced(member: string): boolean {
    const promotion = this.#promotion;
    if (promotion === null || promotion.member === member) return false;
    const { mirror } = this.#memory(member);
    return (mirror.entry(mirror.lastIndex)?.term ?? 0) < promotion.term;
  }

  /** A member acknowledges everything up to `index` to the leader of `term`. */
  acknowledges(member: string, index: number, leader: string, term: number): void {
    const memory = this.#memory(member);
    this.#requireMatch(member, memory, index, leader, term);
    const { mirror, acknowledged } = memory;
    const from = acknowledged !== null && this.#holds(memory, acknowledged) ? acknowledged.index : 0;
    for (let at = Math.max(from + 1, mirror.firstIndex); at <= index; at += 1) {
      const entry = mirror.entry(at);
      if (entry !== null) this.#durability.acknowledged(member, entry);
    }
    if (index > from) memory.acknowledged = mirror.entry(index) ?? acknowledged;
    // A leader that received an acknowledgement for a lower index may still truncate entries acknowledged to an earlier leader.
    if (index >= from) memory.acknowledgedTerm = term;
  }

  /**
   * A member votes (`binding`) for a candidate, or states that it would.
   *
   * - vote-up-to-date: the candidate's log is at least as up-to-date as the voter's (paper §5.4.1).
   * - vote-remembers: and as the entries that the voter had acknowledged before its files were damaged.
   */
  votes(now: Observation, candidate: string, candidacy: Candidacy, binding: boolean): void {
    const { term, lastIndex, lastTerm } = candidacy;
    const memory = this.#memory(now.id);
    const own = memory.mirror.entry(memory.mirror.lastIndex);
    // During a sync, its files may still contain entries that its log no longer has.
    const settled = now.lastIndex === memory.mirror.lastIndex && now.durable === now.lastIndex;
    const covers = (entry: MirrorEntry): boolean =>
      lastTerm > entry.term || (lastTerm === entry.term && lastIndex >= entry.index);
    const end = `a log that ends with entry ${lastIndex} of term ${lastTerm}`;
    // A vote is sent only after a sync; the candidate or a later one may have won meanwhile, and sent its entries.
    if (settled && now.term <= term && own !== null && own.term < term && !covers(own)) {
      this.#fail(
        'vote-up-to-date',
        `${now.id}, whose log ends with entry ${own.index} of term ${own.term}, is for ${candidate} with ${end}`,
      );
    }
    const { forgotten } = memory;
    if (binding && forgotten !== null && !covers(forgotten)) {
      this.#fail(
        'vote-remembers',
        `${now.id}, which has lost entry ${forgotten.index} of term ${forgotten.term} that it confirmed, votes for ${candidate} with ${end}`,
      );
    }
  }

  /** Whether it lost acknowledged entries and has not voted since. */
  isCautious(member: string): boolean {
    return this.#memory(member).cautiousFor !== null;
  }

  /**
   * vote-remembers: a member that lost acknowledged entries does not vote until the last term of its log is at least that
   * of the lost entry. Only entries committed by a leader of such a term restore everything that may depend on them.
   */
  votesAgain({ id }: Observation): void {
    const memory = this.#memory(id);
    const { cautiousFor, mirror } = memory;
    if (cautiousFor === null) return;
    memory.cautiousFor = null;
    const own = mirror.entry(mirror.lastIndex);
    if (own !== null && own.term >= cautiousFor.term) return;
    this.#fail(
      'vote-remembers',
      `${id}, which has lost entry ${cautiousFor.index} of term ${cautiousFor.term} that it confirmed, would vote again with a log that ends with entry ${own?.index ?? 0} of term ${own?.term ?? 0}`,
    );
  }

  /** transfer: a member that is told to campaign has the whole log of the leader (thesis §3.10). */
  transfersLeadership(now: Observation, target: string): void {
    const { mirror } = this.#memory(now.id);
    const last = mirror.entry(mirror.lastIndex);
    if (now.role !== 'leader' || last === null || this.#ports.damaged(target)) return;
    if (this.#holds(this.#memory(target), last)) return;
    this.#fail(
      'transfer',
      `${now.id} leads in term ${now.term} and tells ${target} to campaign, which lacks entry ${last.index}`,
    );
  }

  /** master-state: a replica that acts as master has applied everything that was committed before its term. */
  actsAsMaster(now: Observation): void {
    const due = this.ledger.lastCommittedBefore(now.term)?.index ?? 0;
    if (now.role !== 'leader' || now.machineIndex >= due) return;
    this.#fail(
      'master-state',
      `${now.id} is the master of term ${now.term} and has applied ${now.machineIndex}, while ${due} was committed before`,
    );
  }

  /** Last known index of a member. */
  lastIndex(member: string): number {
    return this.#memory(member).mirror.lastIndex;
  }

  entryOf(member: string, index: number): MirrorEntry | null {
    return this.#memory(member).mirror.entry(index);
  }

  #updateLog(memory: MemberMemory, now: Observation): void {
    const change = memory.mirror.update(now.log);
    if (change === null) return;
    // A leader never deletes or replaces entries of its own log (paper §5.3).
    if (change.cut && now.role === 'leader' && memory.ownsEnd && memory.leadingTerm === now.term) {
      this.#fail(
        'leader-append-only',
        `${now.id} leads in term ${now.term} and cut its log behind ${change.keptIndex}`,
      );
    }
    const last = memory.mirror.lastIndex;
    for (let index = change.keptIndex + 1; index <= last; index += 1) {
      const entry = memory.mirror.entry(index);
      if (entry !== null) this.ledger.sawEntry(now.id, entry);
    }
  }

  #updateLeader(memory: MemberMemory, now: Observation): void {
    if (now.role !== 'leader') {
      memory.leadingTerm = null;
      memory.ownsEnd = false;
      return;
    }
    if (memory.leadingTerm !== now.term) {
      memory.leadingTerm = now.term;
      memory.ownsEnd = false;
      this.elections.sawLeader(now.id, now.term);
    }
    const { mirror } = memory;
    if (memory.ownsEnd || mirror.entry(mirror.lastIndex)?.term !== now.term) return;
    memory.ownsEnd = true;
    const due = this.ledger.lastCommittedBefore(now.term);
    if (due !== null) this.#requireOfLeader(now.id, now.term, memory, due);
  }

  #updateCommit(memory: MemberMemory, now: Observation): void {
    if (this.isReplaced(now.id)) return;
    const { mirror } = memory;
    // For a follower, only applied entries are certainly the same in its files and in its log.
    const commit = memory.ownsEnd
      ? Math.min(now.commit, mirror.lastIndex)
      : Math.min(now.commit, now.applied);
    if (commit <= memory.commit) return;
    memory.commit = commit;
    const { ledger } = this;
    const known = ledger.committedIndex;
    const at = mirror.entry(Math.min(commit, known));
    if (at !== null) ledger.sawCommitted(now.id, now.term, at);
    // A promoted member decides alone, also when a restart has brought back its former configuration.
    const alone =
      (ledger.committed(known)?.term ?? 0) < (this.#promotion?.term ?? 0)
        ? [[[this.#promotion?.member ?? '']]]
        : [];
    let last: MirrorEntry | null = null;
    for (let index = known + 1; index <= commit; index += 1) {
      const entry = mirror.entry(index);
      if (entry === null) break;
      ledger.sawCommitted(now.id, now.term, entry);
      this.#durability.committed(entry, [...this.#ports.configurations(now.id, index), ...alone]);
      last = entry;
    }
    if (last !== null) this.#newlyCommitted(now, last);
  }

  #newlyCommitted(now: Observation, last: MirrorEntry): void {
    // Only entries of the leader's own term are committed by counting replicas; earlier ones are committed with them (paper
    // §5.4.2). On a full disk the leader's own entry is not in its files, although its followers have committed it.
    const commitsUnwritten = now.commit > now.log.lastPosition().index;
    if (now.role === 'leader' && last.term !== now.term && !commitsUnwritten) {
      this.#fail(
        'current-term-commit',
        `${now.id} leads in term ${now.term} and commits entry ${last.index} of term ${last.term}`,
      );
    }
    for (const [id, memory] of this.#members) {
      const term = memory.leadingTerm;
      if (term !== null && memory.ownsEnd && term > now.term) this.#requireOfLeader(id, term, memory, last);
    }
  }

  /** acknowledged-matches: entries that a member acknowledges are equal to the leader's (paper §5.3). */
  #requireMatch(member: string, { mirror }: MemberMemory, index: number, leader: string, term: number): void {
    const other = this.#members.get(leader);
    if (other === undefined || other.leadingTerm !== term || !other.ownsEnd) return;
    const own = mirror.entry(index);
    const theirs = other.mirror.entry(index);
    if (own === null || theirs === null || own.hash === theirs.hash) return;
    this.#fail(
      'acknowledged-matches',
      `${member} confirms entry ${index} of term ${own.term} to ${leader}, which leads in term ${term} and has another of term ${theirs.term}`,
    );
  }

  /** acknowledged-durable: entries acknowledged to a leader are not truncated in its term. */
  #requireKept(memory: MemberMemory, now: Observation): void {
    const { acknowledged, acknowledgedTerm, life } = memory;
    if (acknowledged === null || now.life !== life) return;
    // Its log may have lost the entry before its files do. In a later term it may, but the files must keep it until that term is saved.
    const isInLog = now.lastIndex >= acknowledged.index || now.hasUnsavedTerm === true;
    if (isInLog && this.#holds(memory, acknowledged)) return;
    memory.acknowledged = null;
    // A leader of a later term may replace it.
    if (now.term !== acknowledgedTerm || this.#ports.damaged(now.id)) return;
    this.#fail(
      'acknowledged-durable',
      `${now.id} confirmed entry ${acknowledged.index} in term ${acknowledgedTerm} and has cut it in that term`,
    );
  }

  /** A leader has all entries that were committed before its term (paper §5.4.3, leader completeness). */
  #requireOfLeader(id: string, term: number, memory: MemberMemory, due: MirrorEntry): void {
    if (this.#holds(memory, due)) return;
    this.#fail(
      'leader-completeness',
      `${id} leads in term ${term} without entry ${due.index} of term ${due.term}, which is committed`,
    );
  }

  /** If entries count before they are synced, written data counts as durable. */
  #durabilityPorts(): DurabilityPorts {
    if (this.#ports.syncedAcknowledgements) return this.#ports;
    return {
      ...this.#ports,
      platter: (id) => ({ holds: (entry) => this.#holds(this.#memory(id), entry) }),
    };
  }

  /** Whether its log has this entry, or starts after it. */
  #holds({ mirror }: MemberMemory, entry: MirrorEntry): boolean {
    const own = mirror.entry(entry.index);
    return own === null ? mirror.lastIndex > entry.index : own.hash === entry.hash;
  }

  #memory(id: string): MemberMemory {
    let memory = this.#members.get(id);
    if (memory === undefined) {
      memory = {
        mirror: new LogMirror(),
        life: 0,
        savedTerm: 0,
        savedVote: null,
        leadingTerm: null,
        ownsEnd: false,
        commit: 0,
        acknowledged: null,
        acknowledgedTerm: 0,
        forgotten: null,
        cautiousFor: null,
      };
      this.#members.set(id, memory);
    }
    return memory;
  }

  #fail(checker: string, what: string): void {
    this.#reporter.report(checker, `${this.#group}: ${what}`);
  }
}
