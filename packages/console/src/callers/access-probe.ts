import { AccessDeniedException, type Cluster } from '@ledgermq/client/internal';
import { createRequest, RequestCode } from '@ledgermq/protocol';
import { AdaptiveTimeout, CONFIRMED_SILENCE_MS } from './adaptive-timeout.ts';

/** Requests without an effect, which any replica answers. The first needs a user, the second `Get` on the cluster. */
const REQUESTS = {
  user: [RequestCode.UNREGISTER_CLIENT, { clientID: 'ledgermq-console' }],
  'get-cluster': [RequestCode.GET_BROKER_CONFIG, {}],
} as const;

export interface Verdict {
  /** Null if the request was allowed. */
  readonly denial: AccessDeniedException | null;
  readonly by: 'broker' | 'routes' | 'name-server';
}

/** Finds out what the cluster allows, by trying it. The console has no copy of users or policies that could be out of date. */
export class AccessProbe {
  readonly #timeout: AdaptiveTimeout = new AdaptiveTimeout(CONFIRMED_SILENCE_MS, 150);

  /** Asks the brokers or, if none responds, a name server. Rejects if that does not respond either. */
  async ask(cluster: Cluster, what: keyof typeof REQUESTS): Promise<Verdict> {
    const [code, header] = REQUESTS[what];
    const ofBrokers = async (): Promise<Verdict['denial']> => {
      const names = await cluster.brokers();
      return Promise.any(
        names.map((name) => denialOf(cluster.askBroker(name, code, header, { hedged: true }))),
      );
    };
    try {
      return { denial: await this.#timeout.wait('', ofBrokers(), () => new Error('late')), by: 'broker' };
    } catch (error) {
      // Routes may need a user, and then no broker can be reached without one.
      if (error instanceof AccessDeniedException) return { denial: error, by: 'routes' };
      const denial = await this.askNameServer(cluster);
      return { denial: what === 'user' && denial?.permission ? null : denial, by: 'name-server' };
    }
  }

  /** Needs `Get` on the cluster. */
  askNameServer(cluster: Cluster): Promise<Verdict['denial']> {
    return denialOf(cluster.nameServers.request(createRequest(RequestCode.GET_NAMESRV_CONFIG, {})));
  }
}

async function denialOf(request: Promise<unknown>): Promise<Verdict['denial']> {
  try {
    await request;
    return null;
  } catch (error) {
    if (error instanceof AccessDeniedException) return error;
    throw error;
  }
}
