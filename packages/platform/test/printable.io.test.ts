import test from 'ava';
import * as fc from 'fast-check';
import { execFileSync } from 'node:child_process';
import { printable, printableLines, shellWord } from '../src/text/printable.ts';

const onUnix = process.platform === 'win32' ? test.skip : test;

test('controls are shown as escapes, and other text stays as it is', (t) => {
  t.is(printable('a\u001b[2Jb\r\n\u009b\u007f'), 'a\\u001b[2Jb\\r\\n\\u009b\\u007f');
  t.is(printable('\u202egpj.exe\u2066\u200f\u061c\u2028'), '\\u202egpj.exe\\u2066\\u200f\\u061c\\u2028');
  const ordinary = '订单 שלום C:\\orders 👩\u200d💻';
  t.is(printable(ordinary), ordinary);
  t.is(printableLines('a\n\tb\r\u0007'), 'a\n\tb\\r\\u0007');
});

test('JSON keeps its value', async (t) => {
  const unit = fc.constantFrom(
    '\\',
    '"',
    'u',
    '\n',
    '\u001b',
    '\u007f',
    '\u009b',
    '\u202e',
    '\u2028',
    '\ud800',
  );
  await fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      const line = printable(JSON.stringify({ [text]: text }));
      t.regex(line, /^[ -~]*$/);
      t.deepEqual(JSON.parse(line), { [text]: text });
    }),
    { seed: 1 },
  );
});

onUnix('a shell passes a quoted name on unchanged (needs sh)', (t) => {
  const names = ['broker-a', 'broker-a # master', "it's", 'a|b', '$HOME', '*', ''];
  const printed = execFileSync('sh', ['-c', `printf '%s\\n' ${names.map(shellWord).join(' ')}`], {
    encoding: 'utf8',
  });
  t.deepEqual(printed.split('\n').slice(0, -1), names);
  t.is(shellWord('broker-a'), 'broker-a');
});
