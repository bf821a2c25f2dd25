import test from 'ava';
import { readProperties } from '../src/index.ts';

/** How java.util.Properties of Java 17 parses each text. */
const CASES: readonly (readonly [string, Readonly<Record<string, string>>])[] = [
  [
    'brokerName = broker-a \r\nlistenPort:10911\rbrokerId 0\n',
    { brokerName: 'broker-a ', listenPort: '10911', brokerId: '0' },
  ],
  ['# a comment \\\n! another one\n  \t\n a=1', { a: '1' }],
  ['a=1,\\\n   2,\\\r\n\t#3\nb=4', { a: '1,2,#3', b: '4' }],
  ['a=1\\\\\nb=2', { a: '1\\', b: '2' }],
  ['a\\ b\\=c\\:d = e=f:g', { 'a b=c:d': 'e=f:g' }],
  ['a==b\nc= = d\ne\nf=', { a: '=b', c: '= d', e: '', f: '' }],
  ['a=\\u0041\\t\\q\\\\u0041\nb=\\u00e9\u00e9', { a: 'A\tq\\u0041', b: '\u00e9\u00e9' }],
  ['\\\n#no comment follows\na=1', { a: '1' }],
  ['a=1\\', { a: '1' }],
];

for (const [text, expected] of CASES) {
  test(`as in Java: ${JSON.stringify(text)}`, (t) => {
    const reading = readProperties(text);
    t.is(reading.type, 'read');
    if (reading.type !== 'read') return;
    t.deepEqual(Object.fromEntries(reading.properties.map(({ name, value }) => [name, value])), expected);
  });
}

test('a property has the line where it begins', (t) => {
  const reading = readProperties('\n# x\na=1\\\n2\r\n\nb=3\nb=4');
  t.deepEqual(reading, {
    type: 'read',
    properties: [
      { name: 'a', value: '12', line: 3 },
      { name: 'b', value: '3', line: 6 },
      { name: 'b', value: '4', line: 7 },
    ],
  });
});

test('an incomplete \\u is an error with its line', (t) => {
  const problem = '\\u must be followed by four hexadecimal digits';
  t.deepEqual(readProperties('a=1\nb=\\u00g1'), { type: 'invalid', line: 2, problem });
  t.deepEqual(readProperties('\\u12=1'), { type: 'invalid', line: 1, problem });
});

test('a megabyte of backslashes or of continued lines is read in linear time', (t) => {
  const valueOf = (text: string): string | undefined => {
    const reading = readProperties(text);
    return reading.type === 'read' ? reading.properties[0]?.value : undefined;
  };
  t.is(valueOf(`a=${'\\'.repeat(1_000_000)}x`)?.length, 500_001);
  t.is(valueOf(`a=${'x\\\n'.repeat(300_000)}`)?.length, 300_000);
});
