import type { RecentChanges } from '@ledgermq/access';
import type { Clock } from '@ledgermq/platform';
import type {
  BrokerRequestName,
  CertificateState,
  ClusterProofs,
  ClusterView,
  RemotingCommand,
} from '@ledgermq/protocol';
import type { BrokerConfig } from '../../config/config.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { GroupService } from '../../service/group-service.ts';
import type { MasterRouter } from '../master-router.ts';
import type { MasterWatches } from '../master-watches.ts';
import type { Reply } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';

/**
 * Decodes a request, calls the service and encodes its result. It returns the reply, or nothing if a callback responds; see
 * `answering`. If it throws, the error becomes the response.
 */
export type Processor = (command: RemotingCommand, context: RequestContext) => Reply | Promise<Reply> | void;

export type Processors<Name extends BrokerRequestName> = Readonly<Record<Name, Processor>>;

/** What the processors of one replica work with. */
export interface ProcessorParts {
  readonly service: GroupService;
  readonly group: GroupPort;
  readonly config: BrokerConfig;
  /** The port on which this replica listens for clients. */
  readonly listenPort: number;
  /** `ip:port` of this broker for clients. */
  readonly brokerAddr: string;
  /** Client addresses ("host:port") by member id. */
  readonly memberAddresses: ReadonlyMap<string, string>;
  readonly clusterView: () => ClusterView;
  readonly groupThreads: number;
  /** The address that leads to the master of the group; null if it has none. */
  readonly groupAddress: string | null;
  readonly certificates: () => readonly CertificateState[];
  readonly proofs: Pick<ClusterProofs, 'answer'>;
  readonly changes: Pick<RecentChanges, 'list'>;
  readonly masterWatches: MasterWatches;
  readonly router: Pick<MasterRouter, 'parkedCount'>;
  readonly clock: Clock;
}
