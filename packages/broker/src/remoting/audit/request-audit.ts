import { isDeepStrictEqual } from 'node:util';
import {
  isAdministrative,
  watchChange,
  type Attempt,
  type AuditLog,
  type Change,
  type Effect,
} from '@ledgermq/access';
import type { Clock } from '@ledgermq/platform';
import { BROKER_REQUESTS, RequestCode, type BrokerRequest, type RemotingCommand } from '@ledgermq/protocol';
import { clientAddressOf, connectionAddress } from '../../service/common/client-address.ts';
import type { RequestContext } from '../request/request-context.ts';
import { isByOperator, subjectsOf, type SubjectSources } from './subjects.ts';

export interface RequestAuditPorts extends SubjectSources {
  readonly brokerName: string;
  readonly log: Pick<AuditLog, 'change' | 'refusal'>;
  readonly clock: Pick<Clock, 'immediate'>;
}

/** A task renews its locks every few seconds, and they change nothing for applications. */
const ADMINISTRATIVE: ReadonlySet<number> = new Set(
  [...BROKER_REQUESTS.values()]
    .filter(({ name, needs }) => isAdministrative(needs) && !name.startsWith('LEDGERMQ_LOCK_'))
    .map(({ code }) => code),
);

/** Every instance of an application may repeat them at each start, so they are recorded only if they may have had an effect. */
const DECLARATIONS: ReadonlySet<number> = new Set([
  RequestCode.LEDGERMQ_PUT_SCHEDULE,
  RequestCode.LEDGERMQ_DELETE_SCHEDULE,
]);

/** A request may name thousands of topics. */
const ENTRIES_PER_TURN = 200;

/** Records the administrative requests that one replica executes. Those that it forwards are recorded by the master. */
export class RequestAudit {
  readonly #ports: RequestAuditPorts;

  constructor(ports: RequestAuditPorts) {
    this.#ports = ports;
  }

  /** Must be called just before the processor. The entries are written with the response, even if nobody receives it. */
  executing(request: BrokerRequest, command: RemotingCommand, context: RequestContext): void {
    const { group, brokerName } = this.#ports;
    const isDeclaration = DECLARATIONS.has(request.code);
    if (!isDeclaration && !ADMINISTRATIVE.has(request.code) && !isByOperator(request, command, group)) return;
    const attempt = {
      user: context.user?.name ?? null,
      client: clientAddressOf(context),
      request: request.name,
      group: brokerName,
      ...(context.repeated && { repeated: true as const }),
    };
    const effectsOf = watchChange(() => subjectsOf(request, command, this.#ports));
    context.onResponse((code, remark) =>
      this.#write(
        attempt,
        effectsOf(code, remark).filter((effect) => !isDeclaration || mayHaveChanged(effect)),
        0,
      ),
    );
  }

  /** The request claims to be forwarded, but its connection has not proved the cluster secret. */
  refusedForwarding({ name: request }: BrokerRequest, { connection, oneway }: RequestContext): void {
    const { log, brokerName: group } = this.#ports;
    const outcome = oneway ? 'refused-oneway' : 'refused';
    log.refusal({
      user: null,
      client: connectionAddress(connection),
      request,
      group,
      reason: 'not-a-node',
      outcome,
    });
  }

  #write(attempt: Attempt & Pick<Change, 'repeated'>, effects: readonly Effect[], from: number): void {
    const { log, clock } = this.#ports;
    const to = from + ENTRIES_PER_TURN;
    for (const effect of effects.slice(from, to)) log.change({ ...attempt, ...effect });
    if (to < effects.length) clock.immediate(() => this.#write(attempt, effects, to));
  }
}

function mayHaveChanged({ outcome, before, after }: Effect): boolean {
  return outcome === 'unknown' || (outcome === 'done' && !isDeepStrictEqual(before, after));
}
