import test from 'ava';
import { Kept } from '../src/callers/kept.ts';
import { Attempts } from '../src/server/attempts.ts';
import {
  clientAddressOf,
  requireAnonymousAllowed,
  requireConfidential,
  type Arrival,
} from '../src/server/guards.ts';
import { SESSION_MS, Sessions } from '../src/server/sessions.ts';

const ELSEWHERE: Arrival = { headers: { host: '127.0.0.1:18090' }, remoteAddress: '192.0.2.1' };
const REFUSED = { code: 'foreign-request' };

test('another machine needs access control or the option, whatever Host it claims', (t) => {
  t.throws(() => requireAnonymousAllowed(ELSEWHERE, { url: new URL('http://127.0.0.1:18090') }), REFUSED);
  t.notThrows(() => requireAnonymousAllowed(ELSEWHERE, { allowAnonymous: true }));
});

test('keys from another machine need HTTPS, a proxy with HTTPS, or a published loopback port', (t) => {
  for (const rules of [{}, { allowAnonymous: true }, { url: new URL('http://mq.example') }])
    t.throws(() => requireConfidential(ELSEWHERE, rules), REFUSED);
  for (const rules of [
    { https: { cert: '', key: '' } },
    { url: new URL('https://mq.example') },
    { url: new URL('http://[::1]:18090') },
  ])
    t.notThrows(() => requireConfidential(ELSEWHERE, rules));
});

test("a session ends in time, and a user's new ones push out only its own", (t) => {
  let now = 0;
  const sessions = new Sessions(() => now);
  const open = (accessKey: string): string => sessions.open({ accessKey, secretKey: 's' });
  const [other, first] = [open('other'), open('busy')];
  for (let i = 0; i < 5_000; i += 1) open('busy');
  t.deepEqual([sessions.find(other)?.accessKey, sessions.find(first)], ['other', null]);
  now = SESSION_MS;
  t.is(sessions.find(other), null);
});

test('only a declared proxy may name the address of a client', (t) => {
  const arrival = { ...ELSEWHERE, headers: { 'x-forwarded-for': '192.0.2.7, 192.0.2.8' } };
  t.is(clientAddressOf(arrival, { url: new URL('https://mq.example') }), '192.0.2.8');
  t.is(clientAddressOf(arrival, {}), '192.0.2.1');
});

test('only failed attempts count, and for a minute', (t) => {
  let now = 0;
  const attempts = new Attempts(() => now);
  for (let i = 0; i < 100; i += 1) attempts.begin('a')();
  for (let i = 0; i < 10; i += 1) attempts.begin('a');
  t.throws(() => attempts.begin('a'), { code: 'too-many-requests' });
  now = 60_000;
  t.notThrows(() => attempts.begin('a'));
});

test('a figure is read once for many, and not kept if a change came while it was read', async (t) => {
  let reads = 0;
  const kept = new Kept(
    () => Promise.resolve((reads += 1)),
    () => Infinity,
  );
  const before = Promise.all([kept.get(), kept.get()]);
  kept.forget();
  t.deepEqual(await before, [1, 1]);
  t.deepEqual([await kept.get(), await kept.get()], [2, 2]);
});
