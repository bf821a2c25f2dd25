import { ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import { MQError, type MQErrorCode } from '../../src/errors.ts';
import { refusedOutput } from '../../src/leases/output-frames.ts';
import { clientFaultIn, isOutage } from '../../src/leases/outside-causes.ts';
import { excuseOfStep } from '../../src/leases/step-sender.ts';
import { groupsDown } from '../../src/producer/route-finder.ts';

/** @param at the broker group and the address of its attempt */
function errorOf(
  code: MQErrorCode,
  at?: string,
  responseCode?: number,
  { ms = 1, remark = '' } = {},
): MQError {
  const [brokerName = '', address = ''] = at?.split('@') ?? [];
  const attempts = at === undefined ? [] : [{ brokerName, address, ms, error: '' }];
  return new MQError(code, `${code} ${at} ${responseCode} ${remark}`, {
    outcome: 'unavailable',
    attempts,
    responseCode,
  });
}

test('only the own cluster has outages', (t) => {
  const cluster = { down: new Set(['b']), addresses: new Set(['own:1']) };
  const table: [MQError, boolean | undefined][] = [
    [errorOf('ERR_MQ_CONNECT', 'a@own:1'), true],
    [errorOf('ERR_MQ_CONNECT', 'b@gone:1'), true],
    [groupsDown('results', ['b', 'c']), true],
    [groupsDown('results', ['b2', 'other-b']), false],
    [errorOf('ERR_MQ_TOO_MANY', undefined, undefined, { remark: 'on its way to b. Send fewer' }), true],
    [errorOf('ERR_MQ_TOO_MANY', undefined, undefined, { remark: 'on its way to a. Send fewer' }), false],
    [errorOf('ERR_MQ_TOO_MANY', undefined, undefined, { remark: 'in flight (maxInFlightBytes)' }), true],
    [errorOf('ERR_MQ_TOO_MANY'), false],
    [errorOf('ERR_MQ_BROKER', undefined, ResponseCode.SYSTEM_BUSY), false],
    [errorOf('ERR_MQ_CONNECT', 'a@other:1'), false],
    [errorOf('ERR_MQ_CONNECT', '@other:9876'), false],
    [errorOf('ERR_MQ_BROKER', 'a@own:1', ResponseCode.SERVICE_NOT_AVAILABLE), true],
    [errorOf('ERR_MQ_BROKER', 'a@own:1', ResponseCode.SYSTEM_BUSY), false],
    [errorOf('ERR_MQ_TIMEOUT', 'b@gone:1'), true],
    [errorOf('ERR_MQ_TIMEOUT', 'a@own:1'), false],
    [errorOf('ERR_MQ_TIMEOUT', 'a@own:1', undefined, { ms: 1_500 }), false],
    [errorOf('ERR_MQ_TIMEOUT', 'a@own:1', undefined, { ms: 3_000 }), true],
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
  for (const [code, excuse] of table) t.is(excuseOfStep(refusedOutput({ code, remark: '' })), excuse);
});
