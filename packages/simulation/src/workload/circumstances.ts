/** Events in the cluster during an operation of a client. */
export interface Circumstances {
  /**
   * Messages may have been lost without notice: a direction was blocked or very slow, a machine had no power, a process was
   * paused, or one side of a connection was not notified of its end.
   */
  readonly silent: boolean;
  /** Any disturbance: lost messages, broken connections, processes that stopped or started, a change of master. */
  readonly restless: boolean;
  /** A replica that may have been forwarding a response ended, and later so did the term of the master that knew of it. */
  readonly forwarderAndMasterLost: boolean;
  /** A master has stepped down and still runs. If it handed over, it has logged all its responses as read. */
  readonly steppedDown?: boolean;
}
