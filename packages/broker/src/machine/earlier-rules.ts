/**
 * The rules by which entries apply that a broker group wrote below cluster version 7.
 *
 * No master writes such entries any more, because it raises the version before it serves. But the log of an older release
 * still has them, and a start, a new replica and a restore all replay it. They must build the state that their release built,
 * or offsets and leases would differ between replicas. The entries cannot be converted, because their effect depends on the
 * state before them.
 *
 * Each flag is true from the version that introduced its rule, so all are true for the entries of a present master.
 */
export interface EntryRules {
  /**
   * A topic or consumer group has an incarnation, and a waiting message is refused if its topic is no longer the one that it
   * was sent to. Before, every incarnation was 0, and such a message reached a new topic of the same name.
   */
  readonly incarnations: boolean;
  /**
   * The end of a transaction leaves a receipt, and a repeated send-back stores no second dead letter. Before, neither was
   * remembered.
   */
  readonly receipts: boolean;
  /**
   * A broker group records when it was founded, by which it knows whose consumer groups to inherit. Before, that time
   * stayed 0.
   */
  readonly inheritance: boolean;
  /**
   * A restore drops all that ties a broker group to its original: key guards, the locks of tasks and the settings for its
   * surroundings. Before, it dropped only the settings of the members.
   */
  readonly exactRestore: boolean;
  /** A reset of an offset keeps the rows of earlier messages that wait for a retry. Before, it removed all rows of the queue. */
  readonly resetKeepsRetries: boolean;
  /**
   * A row records that a delivery has begun without a reported end, and its back-off grows with such attempts. Before, a
   * start was a plain extension, and the back-off grew with the failures.
   */
  readonly lastAttemptAlone: boolean;
  /**
   * A queue can have filter backlogs. So a run may pass rows of its key, a take that adds no row is accepted beyond the
   * limits, and a reset changes the revision of the backlogs.
   */
  readonly filterBacklogs: boolean;
  /** A new queue gets the number of a deleted one. Before, numbers only grew. */
  readonly queueReuse: boolean;
}

/** The version of a broker group that was never raised. */
export const FIRST_VERSION = 2;
/** The lowest version at which a master serves, and that a peer must support. */
export const SERVED_VERSION = 7;

export function rulesOf(clusterVersion: number): EntryRules {
  return {
    incarnations: clusterVersion >= 3,
    receipts: clusterVersion >= 3,
    inheritance: clusterVersion >= 4,
    exactRestore: clusterVersion >= 4,
    resetKeepsRetries: clusterVersion >= 4,
    lastAttemptAlone: clusterVersion >= 5,
    filterBacklogs: clusterVersion >= 7,
    queueReuse: clusterVersion >= 7,
  };
}

/** Whether a version is too low for a master to serve, or for a peer to follow. */
export function isEarlierVersion(clusterVersion: number): boolean {
  return clusterVersion < SERVED_VERSION;
}

/** Whether the state of this version names it. The state of the first version has the number of its entries instead. */
export function isStoredVersion(clusterVersion: number): boolean {
  return clusterVersion > FIRST_VERSION;
}
