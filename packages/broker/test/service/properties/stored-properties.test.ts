import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { decodeProperties } from '@ledgermq/protocol';
import {
  initialOf,
  initialsOf,
  StoredProperties,
  valueOf,
} from '../../../src/service/properties/stored-properties.ts';

function stored(): StoredProperties {
  return new StoredProperties({
    clusterName: 'DefaultCluster',
    regionId: 'DefaultRegion',
    nextUniqKey: () => 'MADE',
  });
}

test('missing properties are appended, existing ones are unchanged', (t) => {
  const { properties, uniqKey } = stored().completeText('TAGS\u0001A\u0002UNIQ_KEY\u0001ABC');
  t.is(uniqKey, 'ABC');
  t.is(
    properties,
    'TAGS\u0001A\u0002UNIQ_KEY\u0001ABC\u0002CLUSTER\u0001DefaultCluster\u0002MSG_REGION\u0001DefaultRegion\u0002TRACE_ON\u0001true\u0002',
  );
  t.is(stored().completeText(properties).properties, properties);
});

test('a message without an id gets one', (t) => {
  const { properties, uniqKey } = stored().completeText('');
  t.is(uniqKey, 'MADE');
  t.is(decodeProperties(properties).get('UNIQ_KEY'), 'MADE');
});

test('a pop receipt is removed, wherever it is', (t) => {
  for (const text of [
    'POP_CK\u0001x\u0002A\u0001b\u0002',
    'A\u0001b\u0002POP_CK\u0001x',
    'A\u0001b\u0002POP_CK\u0001x\u0002',
  ]) {
    const read = decodeProperties(stored().completeText(text).properties);
    t.false(read.has('POP_CK'));
    t.is(read.get('A'), 'b');
  }
});

test('property names are not found inside of values', (t) => {
  t.is(valueOf('XTAGS\u0001no\u0002TAGS\u0001yes\u0002', 'TAGS'), 'yes');
  t.is(valueOf('A\u0001TAGS\u0002', 'TAGS'), null);
  t.is(valueOf('TAGS\u0001', 'TAGS'), null);
});

test('a property has the value that consumers read', async (t) => {
  const parts = fc.constantFrom('TAGS', 'TAGS\u0001', 'x', 'y', '\u0001', '\u0002');
  await fc.assert(
    fc.property(fc.array(parts, { maxLength: 16, size: 'max' }), (chosen) => {
      const text = chosen.join('');
      return valueOf(text, 'TAGS') === (decodeProperties(text).get('TAGS') ?? null);
    }),
    { seed: 20_261_226, numRuns: 3_000 },
  );
  t.is(valueOf('TAGS\u0001a\u0002TAGS\u0001b\u0002TAGS\u0001', 'TAGS'), 'b');
});

test('text and bytes are completed alike, and arbitrary bytes are preserved', async (t) => {
  const name = fc.stringMatching(/^[A-Za-z_]{1,8}$/);
  const value = fc.string({ minLength: 1, maxLength: 12 }).filter((text) => !/[\u0001\u0002]/.test(text));
  await fc.assert(
    fc.property(fc.dictionary(name, value, { maxKeys: 6 }), fc.boolean(), (entries, terminated) => {
      const pairs = Object.entries(entries).map(([key, text]) => `${key}\u0001${text}`);
      const text = pairs.join('\u0002') + (terminated && pairs.length > 0 ? '\u0002' : '');
      const asText = stored().completeText(text);
      const asBytes = stored().completeBytes(Buffer.from(text));
      t.is(asBytes.properties.toString(), asText.properties);
      t.is(asBytes.uniqKey, asText.uniqKey);
      const read = decodeProperties(asText.properties);
      for (const [key, expected] of Object.entries(entries)) {
        t.is(read.get(key), expected);
      }
    }),
    { seed: 20_251_121, numRuns: 300 },
  );
  const foreign = Buffer.from([0x41, 0x01, 0xff, 0xfe, 0x02]);
  const { properties } = stored().completeBytes(foreign);
  t.true(Buffer.isBuffer(properties) && properties.subarray(0, 5).equals(foreign));
});

test('the initials include that of every existing name', async (t) => {
  const anyText = fc
    .array(fc.constantFrom('TAGS', 'CLUSTER', 'x', '\u0001', '\u0002', 'POP_CK', '\u00e9', '__A'))
    .map((parts) => parts.join(''));
  await fc.assert(
    fc.property(anyText, (text) => {
      const initials = initialsOf(text);
      for (const name of ['TAGS', 'CLUSTER', 'POP_CK']) {
        if (valueOf(text, name) !== null) t.not(initials & initialOf(name, 0), 0);
      }
      if (!/(^|\u0002)T/.test(text)) t.is(initials & initialOf('TAGS', 0), 0);
    }),
    { seed: 20_240_615, numRuns: 500 },
  );
  t.is(initialsOf(''), 0);
});
