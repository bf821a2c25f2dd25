import { isAdministrative, watchChange } from '@ledgermq/access';
import {
  ACTIVE_GROUPS,
  createResponse,
  decodeSettingChanges,
  encodePropertiesText,
  FIRST_START,
  NAMESRV_REQUESTS,
  notSupportedRemark,
  ProtocolError,
  RequestCode,
  ResponseCode,
  RESTORE_ID,
  type NamesrvRequestCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Steps } from '../routes/route-texts.ts';
import { brokerProcessors } from './broker-requests.ts';
import { listChanges } from './changes.ts';
import { kvProcessors } from './kv-requests.ts';
import { nodeActionProcessors } from './node-actions.ts';
import {
  done,
  type Processor,
  type ProcessorPorts,
  type RequestContext,
  type SteppedProcessor,
  failed,
} from './processor.ts';
import { readActiveGroups, registerBroker } from './registration.ts';
import { routeProcessors, steppedRouteProcessors } from './route-requests.ts';
import { subjectsOf } from './subjects.ts';
import { writePermissionProcessors } from './write-permission.ts';

const STACK_LENGTH_MAX = 4_000;

const getSettings: Processor = (request, _context, { settings }) =>
  done(request, { body: encodePropertiesText(settings.all()) });

const changeSettings: Processor = (request, _context, { settings, saveKv }) => {
  const fault = settings.change(decodeSettingChanges(request.body), saveKv);
  return fault === null ? done(request) : failed(request, fault);
};

/** Whoever may send records can make itself a Super user, so no address and no missing secret replaces the proof. */
const exchangeUsers: Processor = (request, { asker, connection }, { access, users, routes }) => {
  const refuse = (remark: string): RemotingCommand =>
    createResponse(request, ResponseCode.NO_PERMISSION, { remark });
  if (connection === undefined || !access.hasProved(asker))
    return refuse('users are exchanged only with nodes that have proved the cluster secret');
  // A restored copy has the secret of its original.
  const { [RESTORE_ID]: restoreId, [ACTIVE_GROUPS]: groups, haServerAddr = '' } = request.extFields;
  const refusal = routes.copyRefusalOf({
    brokerName: '',
    haServerAddr,
    restoreId,
    activeGroups: readActiveGroups(groups),
  });
  if (refusal !== null) return refuse(refusal);
  const origin = { restoreId, isFirstStart: request.extFields[FIRST_START] === 'true' };
  return done(request, { body: users.exchange(request.body, connection, origin) });
};

const steppedProcessors: ReadonlyMap<number, SteppedProcessor> = new Map<
  NamesrvRequestCode,
  SteppedProcessor
>([[RequestCode.REGISTER_BROKER, registerBroker], ...steppedRouteProcessors]);

/** All other requests, by code. */
const processors: ReadonlyMap<number, Processor> = new Map<NamesrvRequestCode, Processor>([
  ...brokerProcessors,
  ...routeProcessors,
  ...writePermissionProcessors,
  ...kvProcessors,
  ...nodeActionProcessors,
  [RequestCode.LEDGERMQ_LIST_CHANGES, listChanges],
  [RequestCode.GET_NAMESRV_CONFIG, getSettings],
  [RequestCode.UPDATE_NAMESRV_CONFIG, changeSettings],
  [RequestCode.LEDGERMQ_EXCHANGE_USERS, exchangeUsers],
  [RequestCode.LEDGERMQ_PROVE_SECRET, (request, { asker }, { access }) => access.prove(request, asker)],
]);

/** Handles a request, if necessary in several steps. Never throws: errors become responses. */
export function* handleRequest(
  request: RemotingCommand,
  context: RequestContext,
  ports: ProcessorPorts,
): Steps<RemotingCommand> {
  try {
    const refusal = ports.access.refusal(request, context.asker);
    if (refusal !== null) return refusal;
    const described = NAMESRV_REQUESTS.get(request.code);
    if (described === undefined || !isAdministrative(described.needs))
      return yield* execute(request, context, ports);
    const attempt = {
      user: ports.access.userOf(request),
      client: context.asker.remoteHost,
      request: described.name,
    };
    const effectsOf = watchChange(() => subjectsOf(described, request, ports));
    const response = yield* execute(request, context, ports);
    for (const effect of effectsOf(response.code, response.remark))
      ports.audit?.change({ ...attempt, ...effect });
    return response;
  } catch (error) {
    return failedWith(request, error, ports);
  }
}

function* execute(
  request: RemotingCommand,
  context: RequestContext,
  ports: ProcessorPorts,
): Steps<RemotingCommand> {
  const processor = processors.get(request.code);
  const stepped = steppedProcessors.get(request.code);
  try {
    if (processor !== undefined) return processor(request, context, ports);
    if (stepped !== undefined) return yield* stepped(request, context, ports);
  } catch (error) {
    return failedWith(request, error, ports);
  }
  return createResponse(request, ResponseCode.REQUEST_CODE_NOT_SUPPORTED, {
    remark: notSupportedRemark(request.code),
  });
}

/** Anything but bad input is a bug or a disk failure, which the operator must learn of too. */
function failedWith(request: RemotingCommand, error: unknown, { warnings }: ProcessorPorts): RemotingCommand {
  if (error instanceof ProtocolError) return failed(request, `${error.code}: ${error.message}`);
  const stack = (error instanceof Error ? (error.stack ?? error.message) : String(error)).slice(
    0,
    STACK_LENGTH_MAX,
  );
  warnings?.warn('a request failed', { code: request.code, stack }, String(request.code));
  return failed(request, String(error));
}
