import type { MQError } from '../errors.ts';
import type { FlightLimit } from './flight-limit.ts';
import type { KeyPosition } from './key-order.ts';
import type { OutgoingMessage } from './outgoing-message.ts';
import type { PendingSend, SendResult } from './pending-send.ts';
import type { Deadline } from './send-deadline.ts';

/** A send whose caller waits for a promise. Releases its slot and its position, if any, when it is completed. */
export class OpenSend implements PendingSend {
  readonly message: OutgoingMessage;
  readonly queueFixed: boolean;
  readonly deadline: Deadline;
  select: PendingSend['select'] = undefined;
  abortable: PendingSend['abortable'] = undefined;
  readonly #resolve: (result: SendResult) => void;
  readonly #reject: (error: MQError) => void;
  readonly #position: KeyPosition | null;
  #flight: FlightLimit | null;

  /** `flight` is null if the caller releases the slot itself. */
  constructor(
    message: OutgoingMessage,
    queueFixed: boolean,
    deadline: Deadline,
    flight: FlightLimit | null,
    position: KeyPosition | null,
    resolve: (result: SendResult) => void,
    reject: (error: MQError) => void,
  ) {
    this.message = message;
    this.queueFixed = queueFixed;
    this.deadline = deadline;
    this.#flight = flight;
    this.#position = position;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  resolve(result: SendResult): void {
    this.#leave(true);
    this.#resolve(result);
  }

  reject(error: MQError): void {
    this.#leave(false);
    this.#reject(error);
  }

  #leave(isStored: boolean): void {
    this.#position?.leave(isStored);
    const flight = this.#flight;
    this.#flight = null;
    flight?.exit(this.message.body.length);
  }
}
