import { within, type Clock } from '@ledgermq/platform';
import {
  createRequest,
  KEY_QUESTION,
  RequestCode,
  ResponseCode,
  SCHEDULE_MOVE,
  type BrokerGroupView,
  type ClusterView,
  type KeyAnswer,
  type KeyQuestion,
  type RemotingCommand,
  type ScheduleMove,
} from '@ledgermq/protocol';
import { GONE, type OtherGroups } from '../service/keys/other-groups.ts';
import { decodeKeyAnswer } from './key-answers.ts';
import type { MasterClient } from './master-client.ts';
import type { ReplicaAddresses } from './replica-addresses.ts';

export interface GroupRequestsPorts {
  readonly brokerName: string;
  readonly masterClient: MasterClient;
  readonly addresses: Pick<ReplicaAddresses, 'reach'>;
  readonly clusterView: () => ClusterView;
  readonly clock: Pick<Clock, 'monotonic' | 'setTimer' | 'clearTimer'>;
}

const TIMEOUT_MS = 1_000;
/** The time for which a late response to a question for filters is awaited, only to learn when its master has caught up. */
const LATE_MS = 30_000;
const CHANGE_TIMEOUT_MS = 3_000;
/** A node learns of a new broker group within this time. One that stays unknown is not part of this cluster, as after a restore. */
const UNKNOWN_MS = 30_000;

/** Requests of this replica to other broker groups. Any of their replicas forwards a request to its master. */
export class GroupRequests implements OtherGroups {
  readonly #ports: GroupRequestsPorts;
  /** By broker name: the address that has responded last, and the monotonic time since which a group is unknown. */
  readonly #responded = new Map<string, string>();
  readonly #unknownSince = new Map<string, number>();
  /** By broker name: resolves when the requests of the latest question for filters that got no answer in time have ended. */
  readonly #overdue = new Map<string, Promise<true>>();

  constructor(ports: GroupRequestsPorts) {
    this.#ports = ports;
  }

  names(): string[] {
    const names = this.#ports.clusterView().groups.map(({ brokerName }) => brokerName);
    return names.filter((name) => name !== this.#ports.brokerName);
  }

  async ask(brokerName: string, question: KeyQuestion): Promise<KeyAnswer | null> {
    const { clusterView, masterClient, clock } = this.#ports;
    const { groups, removed } = clusterView();
    const group = groups.find((one) => one.brokerName === brokerName);
    if (group === undefined) {
      const since = this.#unknownSince.get(brokerName) ?? clock.monotonic();
      this.#unknownSince.set(brokerName, since);
      return removed?.groups.includes(brokerName) === true || clock.monotonic() - since >= UNKNOWN_MS
        ? GONE
        : null;
    }
    const request = createRequest(RequestCode.LEDGERMQ_COMPARE_KEYS, KEY_QUESTION.encode(question));
    // A question with `hasFilters` is a prompt, which has its effect even if the response is late.
    return question.filtersOf !== undefined && question.hasFilters !== true
      ? this.#askForFilters(group, request)
      : this.#firstAnswer(group, (address) => masterClient.forward(address, request, TIMEOUT_MS));
  }

  async moveSchedule(
    brokerName: string,
    { topic, name }: { topic: string; name: string },
    move: ScheduleMove,
  ): Promise<RemotingCommand | null> {
    const { clusterView, masterClient } = this.#ports;
    const group = clusterView().groups.find((one) => one.brokerName === brokerName);
    let refusal: RemotingCommand | null = null;
    for (const address of group === undefined ? [] : this.#addressesOf(group)) {
      const request = createRequest(
        RequestCode.LEDGERMQ_HAND_OVER_SCHEDULE,
        { brokerName, topic, name },
        SCHEDULE_MOVE.encode(move),
      );
      const response = await masterClient.forward(address, request, CHANGE_TIMEOUT_MS).catch(() => null);
      if (response?.code === ResponseCode.SUCCESS) {
        this.#responded.set(brokerName, address);
        return response;
      }
      if (response?.code !== ResponseCode.REQUEST_CODE_NOT_SUPPORTED) refusal ??= response;
    }
    return refusal;
  }

  /**
   * Each new consumer group causes such a question, which is repeated until it is answered. So none is sent while earlier ones are overdue:
   * they would pile up at a busy master, until it answers only those that nobody waits for.
   */
  async #askForFilters(group: BrokerGroupView, request: RemotingCommand): Promise<KeyAnswer | null> {
    const { masterClient, clock } = this.#ports;
    const { brokerName } = group;
    const earlier = this.#overdue.get(brokerName);
    if (earlier !== undefined && (await within(clock, TIMEOUT_MS, earlier)) === undefined) return null;
    const sent: Promise<unknown>[] = [];
    const answer = await this.#firstAnswer(group, (address) => {
      const response = masterClient.forward(address, request, LATE_MS).catch(() => undefined);
      sent.push(response);
      return within(clock, TIMEOUT_MS, response);
    });
    if (answer !== null) this.#overdue.delete(brokerName);
    else
      this.#overdue.set(
        brokerName,
        Promise.all(sent).then(() => true),
      );
    return answer;
  }

  /** Asks one replica after the other. */
  async #firstAnswer(
    group: BrokerGroupView,
    askAt: (address: string) => Promise<RemotingCommand | undefined>,
  ): Promise<KeyAnswer | null> {
    const { brokerName } = group;
    for (const address of this.#addressesOf(group)) {
      const answer = await askAt(address)
        .then((response) => answerIn(response, brokerName))
        .catch(() => null);
      if (answer === null) continue;
      this.#responded.set(brokerName, address);
      return answer;
    }
    return null;
  }

  /** The address that has responded last comes first. */
  #addressesOf(group: BrokerGroupView): string[] {
    const last = this.#responded.get(group.brokerName);
    return this.#ports.addresses.reach(group).sort((a, b) => Number(b === last) - Number(a === last));
  }
}

function answerIn(response: RemotingCommand | undefined, brokerName: string): KeyAnswer | null {
  // Another group may have got the port.
  return response?.code === ResponseCode.SUCCESS && response.extFields['brokerName'] === brokerName
    ? decodeKeyAnswer(response)
    : null;
}
