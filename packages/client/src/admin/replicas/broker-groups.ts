import {
  decodePropertiesText,
  encodePropertiesText,
  RequestCode,
  RETIREMENT_STATUS,
  type RetirementStatus,
} from '@ledgermq/protocol';
import { ELECTION_MS, type Cluster } from '../cluster.ts';

const PATIENT = { retryMs: ELECTION_MS } as const;

/** What concerns a broker group as a whole. Requests wait for an election. */
export class BrokerGroups {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The settings in force, by RocketMQ's names. */
  async settings(brokerName: string): Promise<ReadonlyMap<string, string>> {
    const { body } = await this.#cluster.call(brokerName, RequestCode.GET_BROKER_CONFIG, {}, PATIENT);
    return decodePropertiesText(body);
  }

  /** Changes settings for all members, whatever their files say. */
  async changeSettings(brokerName: string, changes: ReadonlyMap<string, string>): Promise<void> {
    const body = encodePropertiesText(changes);
    await this.#cluster.call(brokerName, RequestCode.UPDATE_BROKER_CONFIG, {}, { ...PATIENT, body });
  }

  async retirement(brokerName: string): Promise<RetirementStatus> {
    const { extFields } = await this.#cluster.call(
      brokerName,
      RequestCode.LEDGERMQ_GET_RETIREMENT,
      { withSchedules: 'true' },
      PATIENT,
    );
    return RETIREMENT_STATUS.decode(extFields);
  }

  /** A closed broker group refuses sends. Those that it has accepted are stored when this resolves. */
  async setClosed(brokerName: string, closed: boolean): Promise<void> {
    await this.#cluster.call(
      brokerName,
      RequestCode.LEDGERMQ_CLOSE_BROKER,
      { closed: String(closed) },
      PATIENT,
    );
  }
}
