// Loaded into ava. Writes the CPU seconds of a run to file descriptor 3; only Linux adds those of the programs that the tests have started.
import { readFileSync, writeSync } from 'node:fs';

const TICKS_PER_SECOND = 100;

function secondsOfChildren() {
  if (process.platform !== 'linux') return 0;
  // The fields after the program's name begin with the third; cutime and cstime are the 16th and 17th.
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1).split(' ');
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

process.once('exit', () => {
  const { user, system } = process.cpuUsage();
  writeSync(3, String((user + system) / 1e6 + secondsOfChildren()));
});
