import { readFileSync } from 'node:fs';
import test from 'ava';
import { parseConsumerOptions } from '../src/consumer/consumer-options.ts';
import { parseLitePullOptions } from '../src/consumer/lite-pull-options.ts';
import { parseWorkerOptions } from '../src/leases/lease-options.ts';
import { nodeClientPorts } from '../src/options/node-ports.ts';
import { parseProducerOptions } from '../src/producer/producer-options.ts';

const PAGE = new URL('../../../../docs/reference/client-options.md', import.meta.url);
/** The name and the default of an option whose default is a number, a boolean or a constant. */
const PLAIN_DEFAULT = /^\| `(\w+)` \| `[^`]+` \| (\d+|true|false|[A-Z_]+)(?: \([^)]+\))? \|/gm;

/** Each parser, with the types of options that it reads. */
const CLIENTS = [
  [parseProducerOptions, ['ClientOptions', 'ProducerOptions']],
  [parseWorkerOptions, ['LeaseOptions', 'WorkerOptions']],
  [parseConsumerOptions, ['ConsumerOptions', 'PushConsumerOptions']],
  [parseLitePullOptions, ['ConsumerOptions', 'LitePullConsumerOptions']],
] as const;

function documentedDefaults(type: string): [string, unknown][] {
  const sections = readFileSync(PAGE, 'utf8').split('\n## ');
  const section = sections.find((text) => text.includes(`The type \`${type}\``)) ?? '';
  return [...section.matchAll(PLAIN_DEFAULT)].map(([, name = '', value = '']) => [
    name,
    /^[A-Z]/.test(value) ? value : JSON.parse(value),
  ]);
}

test('passing the documented default of an option is the same as leaving it out', (t) => {
  // The defaults of these differ from one call to the next.
  const fixed = { instanceName: 'one', logger: false } as const;
  for (const [parse, types] of CLIENTS) {
    const configOf = (options: object): object => ({
      ...parse('group', { ...fixed, ...options }, nodeClientPorts),
      consumeTimestamp: null,
    });
    for (const type of types) {
      const defaults = documentedDefaults(type);
      t.true(defaults.length > 2, type);
      for (const [name, value] of defaults) t.deepEqual(configOf({ [name]: value }), configOf({}), name);
    }
  }
});
