import test from 'ava';
import { givenOptions, optionFaults, optionFlags } from '../../src/topic/attribute-options.ts';
import {
  GROUP_ATTRIBUTES,
  GROUP_OPTIONS,
  TOPIC_ATTRIBUTES,
  TOPIC_OPTIONS,
} from '../../src/topic/attribute-table.ts';
import { attributeFault, attributeNamed, numberOption } from '../../src/topic/attribute.ts';
import type { OptionAttribute, OptionValue } from '../../src/topic/attribute.ts';

/** A row that overrides nothing, as that of a new attribute. */
const PLAIN = numberOption<number | null, 'waitMs'>({
  name: 'wait.ms',
  field: 'waitMs',
  flag: '--wait <time>',
  description: 'a wait',
  unit: 'ms',
  minimum: 1_000,
  maximum: 7_200_000,
  default: null,
});
const OPTIONS: [string, OptionAttribute][] = Object.entries({
  ...TOPIC_OPTIONS,
  ...GROUP_OPTIONS,
  wait: PLAIN,
});

test('no row hides another, and no two options share a field or a flag', (t) => {
  for (const table of [TOPIC_ATTRIBUTES, GROUP_ATTRIBUTES])
    for (const row of table) t.is(attributeNamed(table, row.name), row);
  for (const table of [TOPIC_OPTIONS, GROUP_OPTIONS]) {
    const names = Object.values<OptionAttribute>(table).flatMap(({ field, flag }) => [field, flag]);
    t.is(new Set(names).size, names.length);
  }
});

test('a master accepts the default and the bounds of each option, and reads them back', (t) => {
  for (const [option, row] of OPTIONS) {
    t.is(row.read({}), row.default, option);
    for (const value of [row.default, ...(row.range ? [row.range.minimum, row.range.maximum] : [true])]) {
      const text = row.encode(value);
      t.deepEqual(optionFaults([{ option, row, value }]), [], option);
      t.is(attributeFault(row, row.name, text), null, option);
      t.is(row.read({ [row.name]: text }), value, option);
    }
  }
});

test('each option refuses values beyond its bounds, and values of other types', (t) => {
  for (const [option, row] of OPTIONS) {
    const { range } = row;
    const beyond = range
      ? [range.minimum - 1, range.maximum + 1, range.minimum + 0.5, Number.NaN, true]
      : [1];
    const values = [...beyond, String(row.default), ...(row.default === null ? [] : [null])] as OptionValue[];
    for (const value of values) t.is(optionFaults([{ option, row, value }]).length, 1, `${option} ${value}`);
    for (const text of ['', 'x', '-1', ...(range ? [row.encode(range.maximum + 1)] : [])])
      t.not(attributeFault(row, row.name, text), null, `${option} "${text}"`);
  }
  t.is(
    attributeFault(PLAIN, PLAIN.name, '999'),
    'attribute wait.ms must be 0, or from a second to 2 hours, in milliseconds, not "999"',
  );
});

test('changes are written as the flags that make them', (t) => {
  const changes = { priorityLevels: null, deduplicationWindow: 90_000, oneBrokerGroup: false };
  t.deepEqual(optionFlags(givenOptions(TOPIC_OPTIONS, changes)), {
    'priority-levels': 'none',
    'deduplication-window': '90s',
    'no-one-broker-group': true,
  });
});
