import { AccessDeniedException, asError, Cluster, type Gap } from '@ledgermq/client/internal';
import { RequestCode, type ClusterInfo, type RemotingCommand } from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import { AdaptiveTimeout, CONFIRMED_SILENCE_MS } from './adaptive-timeout.ts';

/** A server answers these from memory, so its silence means that it hangs. */
const QUICK: ReadonlySet<number> = new Set([
  RequestCode.GET_BROKER_RUNTIME_INFO,
  RequestCode.LEDGERMQ_GET_NODE_REPORT,
  RequestCode.LEDGERMQ_GET_CLUSTER,
  RequestCode.LEDGERMQ_GET_TRAFFIC,
  RequestCode.LEDGERMQ_GET_TOPIC_TRAFFIC,
  RequestCode.LEDGERMQ_GET_GROUP_TRAFFIC,
]);
const SILENT_MS = 100;
const INFO_MS = 1_000;
/** After this time a broker group that is gone counts as retired. */
const MISSED_MS = 600_000;

/** A cluster for a program that runs for long, and that has to answer quickly while servers hang. */
export class WatchedCluster extends Cluster {
  /** Why no name server responds; null if one does. */
  #nameServerProblem: string | null = null;
  /** When each broker group was last registered. */
  readonly #seenAt: Map<string, number> = new Map();
  readonly #timeout: AdaptiveTimeout = new AdaptiveTimeout(CONFIRMED_SILENCE_MS, SILENT_MS);
  #lastInfo: ClusterInfo | null = null;
  #infoAt = -Infinity;

  /** At most a second old or, while no name server responds, the last one. */
  override async info(): Promise<ClusterInfo> {
    const now = performance.now();
    if (now - this.#infoAt > INFO_MS) {
      this.#infoAt = now;
      this.forgetInfo();
    }
    const last = this.#lastInfo;
    const asked = super.info().then((info) => (this.#lastInfo = info));
    try {
      const info = await (last === null ? asked : this.#timeout.wait('', asked, late));
      this.#nameServerProblem = null;
      for (const name of info.brokerAddrTable.keys()) this.#seenAt.set(name, now);
      return info;
    } catch (error) {
      if (last === null || error instanceof AccessDeniedException) throw error;
      this.#nameServerProblem = asError(error).message;
      return last;
    }
  }

  /** Whether this broker group is registered, or was so recently. */
  hasSeen(brokerName: string): boolean {
    return this.#seenAt.has(brokerName);
  }

  /** What every response lacks. Name servers forget a broker group whose replicas are all down. */
  gaps(): Gap[] {
    for (const [name, at] of this.#seenAt) if (performance.now() - at > MISSED_MS) this.#seenAt.delete(name);
    const gone = [...this.#seenAt.keys()].filter(
      (name) => this.#lastInfo?.brokerAddrTable.has(name) === false,
    );
    const problem = this.#nameServerProblem;
    return [
      ...(problem === null ? [] : [{ source: 'name servers', reason: problem }]),
      ...gone.map((source) => ({ source, reason: 'it is no longer registered at the name servers' })),
    ];
  }

  /** For a server that is known to hang, so that its silence needs no confirmation. */
  expectSilence(address: string): void {
    this.#timeout.markSilent(address);
  }

  override askServer(...request: Parameters<Cluster['askServer']>): Promise<RemotingCommand> {
    const [address, code] = request;
    const answer = super.askServer(...request);
    return QUICK.has(code) ? this.#timeout.wait(address, answer, late) : answer;
  }
}

function late(): Error {
  return new ConnectionError('TIMEOUT', 'no response', true);
}
