import {
  createRequest,
  createResponse,
  keyMovedRemark,
  NOT_REPEATABLE,
  RequestCode,
  ResponseCode,
  unknownOutcomeRemark,
} from '@ledgermq/protocol';
import test from 'ava';
import { reroutingInRefusal } from '../../src/producer/frame-splitting.ts';
import type { PendingSend } from '../../src/producer/pending-send.ts';
import { readSendAnswer, type SendAnswer } from '../../src/producer/send-answer.ts';

function refusal(code: number, remark: string): Exclude<SendAnswer, { type: 'stored' }> {
  const response = createResponse(createRequest(RequestCode.SEND_MESSAGE_V2, {}), code, { remark });
  const answer = readSendAnswer(response, 1);
  if (answer.type === 'stored') throw new Error('the response is no refusal');
  return answer;
}

test("only the master's own remark says that a repetition was not executed", (t) => {
  const own = unknownOutcomeRemark(NOT_REPEATABLE);
  for (const [remark, isRefusedRepetition] of [
    [own, true],
    [
      unknownOutcomeRemark(`the master failed before it responded; the last attempt returned 1 ${own}`),
      false,
    ],
    [unknownOutcomeRemark('not confirmed in time'), false],
  ] as const)
    t.like(refusal(ResponseCode.SYSTEM_ERROR, remark), { type: 'unknown', isRefusedRepetition }, remark);
});

test('the reason of a refusal leads a keyed send to the new queue of its key', (t) => {
  const keyed = { message: { topic: 'T', properties: '', sysFlag: 0 }, queueFixed: true } as PendingSend;
  const moved = refusal(
    ResponseCode.SERVICE_NOT_AVAILABLE,
    keyMovedRemark([{ brokerName: 'b', writeQueues: 1 }]),
  );
  const busy = refusal(ResponseCode.SYSTEM_BUSY, '[OVERLOAD]system busy');
  t.deepEqual(reroutingInRefusal([keyed], moved.reason)?.(keyed), {
    topic: 'T',
    brokerName: 'b',
    queueId: 0,
  });
  t.is(reroutingInRefusal([{ ...keyed, queueFixed: false }], moved.reason), null);
  t.is(reroutingInRefusal([keyed], busy.reason), null);
});
