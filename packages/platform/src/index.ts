export { distance as editDistance } from 'fastest-levenshtein';
export { isObject } from './is-object.ts';
export { LinkedQueue, type Link } from './linked-queue.ts';
export type { Clock, TimerHandle } from './ports/clock.ts';
export { silentLogger, type LogFields, type Logger } from './ports/logger.ts';
export type { Random } from './ports/random.ts';
export { realTime } from './ports/real-time.ts';
export { SystemClock } from './ports/system-clock.ts';
export { SystemRandom } from './ports/system-random.ts';
export { startTimer, stopTimer } from './ports/timers.ts';
export { shapeKeeper } from './shape-keeper.ts';
export { systemErrorIn } from './system/error-texts.ts';
export { ownCopy } from './system/own-copy.ts';
export { CANNOT_PAUSE, letterCaseFault, system } from './system/system.ts';
export { decodeText, HAS_NUL, withoutMark } from './text/file-text.ts';
export { isHostPort, joinHostPort, normalHostPort, splitHostPort } from './text/host-port.ts';
export { nearestName, suggestionOf } from './text/nearest-name.ts';
export { certificatesIn, pemOf, privateKeyIn, requirePair } from './text/pem.ts';
export { printable, printableLines, shellWord } from './text/printable.ts';
export { readProperties, type Property } from './text/properties-text.ts';
export { readCompactTime, readMoment } from './text/typed-time.ts';
export {
  UNITS_MS,
  countText,
  countOf,
  bytesText,
  durationText,
  durationArgument,
  roughly,
  listed,
} from './text/words.ts';
export { ThrottledWarnings } from './throttled-warnings.ts';
export { nearBeat, untilBeat } from './time/beat.ts';
export { nextTurn, runInTurns, runAtOnce, Turns, type TurnClock } from './time/turns.ts';
export { sleep, within, atDeadline, poll } from './time/waiting.ts';
