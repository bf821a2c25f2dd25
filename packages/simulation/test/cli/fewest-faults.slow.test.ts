import test from 'ava';
import { fewestFaults } from '../../src/cli/replay-seed.ts';
import { runnerOf } from '../../src/cli/runners.ts';

const CASES = [
  { kind: 'fixed', mutant: 'promotion-merges-surplus', episode: 'master lost' },
  { kind: 'workers', mutant: 'first-filter-wins', episode: '(deploy|absent worker)' },
] as const;

/** A change of the code can change which seeds fail. */
const SEEDS_MAX = 10;

for (const { kind, mutant, episode } of CASES) {
  test.serial(
    `a failure of the scenario ${kind} shrinks, and keeps the episode that causes it`,
    async (t) => {
      const lines: string[] = [];
      const print = (line: string): void => void lines.push(line);
      for (let seed = 1; seed <= SEEDS_MAX; seed += 1)
        if ((await fewestFaults(seed, { runner: runnerOf(kind), mutant }, print)) !== null) break;
      const text = lines.join('\n');
      const [, kept, all] = /^(\d) of (\d) faults are sufficient/m.exec(text) ?? [];
      t.true(Number(kept) < Number(all), text);
      t.regex(text, new RegExp(`^episode \\d  ${episode}$`, 'm'));
    },
  );
}
