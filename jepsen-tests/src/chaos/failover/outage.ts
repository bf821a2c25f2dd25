/** What clients notice of the loss of a master. Times are those of `performance.now()`. */
export class Outage {
  readonly group: string;
  readonly since: number = performance.now();
  /** The same moment in ms since 1970, as in the logs of the nodes. */
  readonly startedAt: number = Date.now();
  /** When the first send that began after the fault was acknowledged. */
  acknowledgedAt: number | null = null;
  /** When the first message that was sent after the fault reached the consumer. */
  receivedAt: number | null = null;
  /** The longest time that an acknowledged send took since the fault. */
  slowestMs = 0;

  constructor(group: string) {
    this.group = group;
  }

  get isOver(): boolean {
    return this.acknowledgedAt !== null && this.receivedAt !== null;
  }

  noteAcknowledgement(group: string, invokedAt: number, at: number): void {
    if (group !== this.group) return;
    this.slowestMs = Math.max(this.slowestMs, at - Math.max(invokedAt, this.since));
    if (invokedAt >= this.since) this.acknowledgedAt ??= at;
  }

  noteDelivery(group: string, invokedAt: number, at: number): void {
    if (group === this.group && invokedAt >= this.since) this.receivedAt ??= at;
  }
}
