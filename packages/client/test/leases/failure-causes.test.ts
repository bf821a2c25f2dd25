import { ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import { MQError, type MQErrorCode } from '../../src/errors.ts';
import { reasonInRemark, withReason, type FailureReason } from '../../src/network/failure-reason.ts';
import { refusedOutput } from '../../src/leases/output-frames.ts';
import { clientFaultIn, isOutage } from '../../src/leases/outside-causes.ts';
import { causeOfStep } from '../../src/leases/step-sender.ts';
import { groupsDown } from '../../src/producer/route-finder.ts';
import { Deadline } from '../../src/producer/send-deadline.ts';

/** @param at the broker group and the address of its attempt */
function errorOf(
  code: MQErrorCode,
  at?: string,
  responseCode?: number,
  { ms = 1, remark = '' } = {},
): MQError {
  const [brokerName = '', address = ''] = at?.split('@') ?? [];
  const attempts = at === undefined ? [] : [{ brokerName, address, ms, error: '' }];
  const details = { outcome: 'unavailable', attempts, responseCode } as const;
  return withReason(new MQError(code, `${code} ${at} ${responseCode}`, details), reasonInRemark(remark));
}

/** The error of a send that never started. Its text names another broker group, which must not matter. */
function neverStarted(reason: FailureReason): MQError {
  const limit = { source: 'default', ms: 1, stalls: { between: () => 0 } } as const;
  return new Deadline(limit, 0).refusal('it waited at a, b (maxInFlight)', reason, undefined);
}

test('only the own cluster has outages', (t) => {
  const cluster = { down: new Set(['b']), addresses: new Set(['own:1']) };
  const table: [MQError, boolean | undefined][] = [
    [errorOf('ERR_MQ_CONNECT', 'a@own:1'), true],
    [errorOf('ERR_MQ_CONNECT', 'b@gone:1'), true],
    [groupsDown('results', ['b', 'c']), true],
    [groupsDown('results', ['b2', 'other-b']), false],
    [neverStarted({ type: 'waited', brokerNames: ['b'] }), true],
    [neverStarted({ type: 'waited', brokerNames: ['a'] }), false],
    [neverStarted({ type: 'producer-full' }), true],
    [errorOf('ERR_MQ_TOO_MANY'), false],
    [errorOf('ERR_MQ_BROKER', undefined, ResponseCode.SYSTEM_BUSY), false],
    [errorOf('ERR_MQ_CONNECT', 'a@other:1'), false],
    [errorOf('ERR_MQ_CONNECT', '@other:9876'), false],
    [errorOf('ERR_MQ_BROKER', 'a@own:1', ResponseCode.SERVICE_NOT_AVAILABLE), true],
    [errorOf('ERR_MQ_BROKER', 'a@own:1', ResponseCode.SYSTEM_BUSY), false],
    [errorOf('ERR_MQ_TIMEOUT', 'b@gone:1'), true],
    [errorOf('ERR_MQ_TIMEOUT', 'a@own:1'), false],
    [errorOf('ERR_MQ_TIMEOUT', 'a@own:1', undefined, { ms: 1_500 }), false],
    // A probe of the master decides this one.
    [errorOf('ERR_MQ_TIMEOUT', 'a@own:1', undefined, { ms: 3_000 }), false],
    [errorOf('ERR_MQ_TIMEOUT', 'a@other:1', undefined, { ms: 3_000 }), false],
    [
      errorOf('ERR_MQ_BROKER', 'a@own:1', ResponseCode.SYSTEM_ERROR, {
        remark: 'in-sync replicas not enough',
      }),
      true,
    ],
    [errorOf('ERR_MQ_BROKER', 'a@own:1', ResponseCode.SYSTEM_ERROR), false],
    [errorOf('ERR_MQ_TIMEOUT'), undefined],
    [errorOf('ERR_MQ_BROKER', 'a@own:1', ResponseCode.MESSAGE_ILLEGAL), undefined],
  ];
  for (const [cause, expected] of table) {
    const fault = clientFaultIn(new Error('wrapped', { cause }));
    t.is(fault && isOutage(fault, cluster), expected, cause.message);
  }
  t.false(isOutage(errorOf('ERR_MQ_CONNECT'), { ...cluster, down: new Set() }));
});

test('outputs that an overloaded or full cluster refuses never count', (t) => {
  const table = [
    [ResponseCode.SYSTEM_BUSY, 'outage'],
    [ResponseCode.SERVICE_NOT_AVAILABLE, 'outage'],
    [ResponseCode.TOPIC_NOT_EXIST, 'transient'],
    [ResponseCode.VERSION_NOT_SUPPORTED, 'transient'],
    [ResponseCode.MESSAGE_ILLEGAL, null],
  ] as const;
  for (const [code, cause] of table) t.is(causeOfStep(refusedOutput({ code, remark: '' })), cause);
});
