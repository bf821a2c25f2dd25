export interface SendBacklogOptions {
  /** Bytes of sends that are reserved for the broker groups of a thread, in equal parts. */
  readonly backlogBytesMin: number;
  /** Bytes of sends that a thread holds at most, apart from those parts. */
  readonly backlogBytesMax: number;
}

/** The memory limit for the sends of one thread: those that wait for the log, for their commit, or for another master. */
export class SendBacklog {
  readonly #options: SendBacklogOptions;
  readonly #threadBytes: () => number;
  /** Every group may have this much, so that one without a quorum does not stop the others. */
  #groupBytesMin = 0;

  /** @param threadBytes the backlog of all groups */
  constructor(options: SendBacklogOptions, groups: number, threadBytes: () => number) {
    this.#options = options;
    this.#threadBytes = threadBytes;
    this.divide(groups);
  }

  /** Sets the number of groups. */
  divide(groups: number): void {
    this.#groupBytesMin = this.#options.backlogBytesMin / Math.max(1, groups);
  }

  /**
   * The backlog as a share of its limit; 0 for a group within its reserved part.
   *
   * @param groupBytes the backlog of the group that is asked to take a send
   * @param unreadBytes sends that were accepted by their headers and wait to be read
   */
  usage(groupBytes: number, unreadBytes: number): number {
    if (groupBytes + unreadBytes < this.#groupBytesMin) return 0;
    return (this.#threadBytes() + unreadBytes) / this.#options.backlogBytesMax;
  }
}
