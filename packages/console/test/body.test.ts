import { SysFlag } from '@ledgermq/protocol';
import test from 'ava';
import { deflateSync, gzipSync } from 'node:zlib';
import { bodyOf, PREVIEW, WHOLE } from '../src/api/messages/body.ts';

const JSON_TEXT = '{"order":7,"note":"größe"}';
const ZLIB = SysFlag.COMPRESSED | SysFlag.COMPRESSION_ZLIB;

test('bodies are recognised, also within two compressions', (t) => {
  for (const [body, sysFlag, expected] of [
    [JSON_TEXT, 0, { kind: 'json', compression: null, content: JSON_TEXT }],
    ['{"order":', 0, { kind: 'text' }],
    ['7', 0, { kind: 'text' }],
    ['', 0, { kind: 'text', content: '' }],
    [`[${'1,'.repeat(40_000)}1]\n`, 0, { kind: 'json' }],
    [Buffer.from([0xff, 0, 1]), 0, { kind: 'binary', content: '/wAB' }],
    [Buffer.from([8, 1, 18, 0]), 0, { kind: 'binary' }],
    [deflateSync(JSON_TEXT), ZLIB, { kind: 'json', compression: 'zlib', content: JSON_TEXT }],
    [gzipSync('a\tb\n'), 0, { kind: 'text', compression: 'gzip', content: 'a\tb\n' }],
    [deflateSync(gzipSync(JSON_TEXT)), ZLIB, { kind: 'json', content: JSON_TEXT }],
    ['damaged', ZLIB, { kind: 'compressed', content: 'ZGFtYWdlZA==' }],
  ] as const)
    t.like(bodyOf({ body: Buffer.from(body), sysFlag }, WHOLE), { ...expected, truncated: false });
});

test('a preview does not end within a character', (t) => {
  const body = Buffer.from(`a${'€'.repeat(100)}`);
  t.like(bodyOf({ body, sysFlag: 0 }, PREVIEW), {
    content: `a${'€'.repeat(66)}`,
    truncated: true,
    bytes: 301,
  });
});

test('a body that would be too large stays compressed', (t) => {
  const large = Buffer.alloc(WHOLE.inflatedBytes + 1, 'a');
  for (const [body, sysFlag] of [
    [deflateSync(large), ZLIB],
    [gzipSync(large), 0],
  ] as const)
    t.like(bodyOf({ body, sysFlag }, WHOLE), { kind: 'compressed', bytes: body.length });
});
