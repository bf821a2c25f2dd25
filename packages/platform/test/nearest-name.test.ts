import test from 'ava';
import { nearestName, suggestionOf } from '../src/index.ts';

test('the nearest name is the one with the fewest different letters, the first of several', (t) => {
  t.is(nearestName('namesrvAdr', ['instanceName', 'namesrvAddr']), 'namesrvAddr');
  t.is(nearestName('NAMESRVADDR', ['namesrvAddr']), 'namesrvAddr', 'case does not count');
  t.is(nearestName('lock', ['look', 'luck']), 'look');
  t.is(nearestName('lock', ['look', 'LOCK']), 'LOCK');
});

test('a name is near if at most a third of its letters differ', (t) => {
  t.is(nearestName('abcdef', ['abcdXY']), 'abcdXY');
  t.is(nearestName('abcdef', ['abcXYZ']), null);
  t.is(nearestName('ab', ['ax']), null);
  t.is(nearestName('abc', []), null);
});

test('an error message suggests a name only if there is one', (t) => {
  t.is(suggestionOf('listen'), '; did you mean listen?');
  t.is(suggestionOf(null), '');
  t.is(suggestionOf(undefined), '');
});
