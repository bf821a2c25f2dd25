import { equal, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import * as imported from '@ledgermq/client';
import { FAKE_NOW, roundTrip, TEST_MS } from '../round-trip.cjs';

const require = createRequire(import.meta.url);

test('the client works under mock timers', { timeout: TEST_MS }, async (t) => {
  t.mock.timers.enable({ now: FAKE_NOW });
  await roundTrip(imported);
});

test('a program that requires and imports it has one copy of the client', () => {
  equal(require('@ledgermq/client').Producer, imported.Producer);
});

test('where ES modules cannot be required, each form recognises the errors of the other', () => {
  const program = `
    const required = require('@ledgermq/client');
    import('@ledgermq/client').then((imported) => console.log(
      required.MQError !== imported.MQError,
      new required.UnrecoverableError() instanceof imported.UnrecoverableError,
      new imported.TlsException('', { outcome: 'rejected' }) instanceof required.MQClientException,
    ));`;
  const flags = ['--no-experimental-require-module'];
  const printed = execFileSync(process.execPath, [...flags, '--eval', program], { encoding: 'utf8' });
  ok(/^true true true$/m.test(printed), printed);
});
