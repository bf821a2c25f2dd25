import test from 'ava';
import { nearestName } from '../src/index.ts';

test('a very long name is not compared letter by letter', (t) => {
  const known = Array.from({ length: 100 }, (_, count) => `aSettingWithNumber${count}`);
  const before = process.cpuUsage();
  t.is(nearestName('x'.repeat(1_000_000), known), null);
  t.true(process.cpuUsage(before).user < 500_000);
  t.is(nearestName('abcdefghi', ['abcdef']), 'abcdef', 'a third of the letters may be extra');
});
