import { readFileSync } from 'node:fs';
import test from 'ava';
import { BROKER_REQUESTS } from '../../src/frame/broker-requests.ts';
import { notSupportedRemark } from '../../src/frame/inapplicable-request.ts';
import { REQUESTS_PAGE, withRequestsTable } from './requests-table.ts';

test('docs/reference/requests.md has the current table; "node scripts/requests-table.mjs" writes it', (t) => {
  const page = readFileSync(REQUESTS_PAGE, 'utf8');
  t.is(page, withRequestsTable(page));
});

test('no request that brokers serve has a reason for which it is not supported', (t) => {
  for (const code of BROKER_REQUESTS.keys()) {
    t.is(notSupportedRemark(code), ` request type ${code} not supported`);
  }
});
