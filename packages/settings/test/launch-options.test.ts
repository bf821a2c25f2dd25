import test from 'ava';
import { launchOptions } from '../src/launch-options.ts';

test('the value of a long option may follow an equals sign', (t) => {
  t.deepEqual(launchOptions(['--config=a=b.json', '--listeners=host=0.0.0.0:1', '--data', 'x=y', '-p']), {
    file: 'a=b.json',
    namesrvAddr: null,
    print: true,
    rest: ['--listeners', 'host=0.0.0.0:1', '--data', 'x=y'],
  });
});

test('unknown words and options without a value are kept as they were written', (t) => {
  t.deepEqual(launchOptions(['-n', 'a:1', '--configFile', 'b.conf', '--port', '-15', 'x', '-c']), {
    file: 'b.conf',
    namesrvAddr: 'a:1',
    print: false,
    rest: ['--port', '-15', 'x', '-c'],
  });
});
