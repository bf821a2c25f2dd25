import type { AuditLog, RecentChanges } from '@ledgermq/access';
import type { ThrottledWarnings } from '@ledgermq/platform';
import {
  createResponse,
  ResponseCode,
  type MissingTopics,
  type NamesrvRequestCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { KvConfig } from '../kv/kv-config.ts';
import type { ListenerViews } from '../routes/listener-views.ts';
import type { RouteTable } from '../routes/route-table.ts';
import type { RouteTexts, Steps } from '../routes/route-texts.ts';
import type { Access, Asker } from './access.ts';
import type { RuntimeSettings } from './runtime-settings.ts';
import type { NodeConnection, UserRelay } from './user-relay.ts';

/** The connection and the time of a request. */
export interface RequestContext {
  readonly connectionId: number;
  readonly now: number;
  /** Identifies the connection while it is open. */
  readonly asker: Asker;
  /** Needed only for the exchange of users. */
  readonly connection?: NodeConnection;
  /** Name of the listener over which it came; null for the one without a name. */
  readonly listener: string | null;
}

export interface ProcessorPorts {
  readonly routes: RouteTable;
  readonly texts: RouteTexts;
  readonly views: ListenerViews;
  readonly kv: KvConfig;
  readonly access: Access;
  readonly users: UserRelay;
  /** Called after every change of the key-value settings; throws if they cannot be stored. */
  readonly saveKv: () => void;
  readonly settings: RuntimeSettings;
  readonly audit?: Pick<AuditLog, 'change'>;
  readonly changes?: Pick<RecentChanges, 'list'>;
  readonly missingTopics?: MissingTopics;
  readonly warnings?: ThrottledWarnings;
}

/** Handles one kind of request. */
export type Processor = (
  request: RemotingCommand,
  context: RequestContext,
  ports: ProcessorPorts,
) => RemotingCommand;

/** For requests that may concern all data of the name server, and so need several event-loop iterations. */
export type SteppedProcessor = (
  request: RemotingCommand,
  context: RequestContext,
  ports: ProcessorPorts,
) => Steps<RemotingCommand>;

/** Processors by request code. */
export type Processors<P> = readonly (readonly [code: NamesrvRequestCode, processor: P])[];

export function done(
  request: RemotingCommand,
  content?: Parameters<typeof createResponse>[2],
): RemotingCommand {
  return createResponse(request, ResponseCode.SUCCESS, content);
}

export function failed(request: RemotingCommand, remark: string): RemotingCommand {
  return createResponse(request, ResponseCode.SYSTEM_ERROR, { remark });
}
