// For the other packages of LedgerMQ; may change in any release.
export { nearBeat, untilBeat } from './time/beat.ts';
export { readProperties, type PropertiesReading, type Property } from './text/properties-text.ts';
export { decodeText, isUtf16, withoutMark } from './text/file-text.ts';
export { isHostPort, joinHostPort, normalHostPort, splitHostPort } from './text/host-port.ts';
export { distance as editDistance } from 'fastest-levenshtein';
export { printable, printableLines, shellWord } from './text/printable.ts';
export { shapeKeeper } from './shape-keeper.ts';
export { realTime } from './ports/real-time.ts';
export { startTimer, stopTimer } from './ports/timers.ts';
export { certificatesIn, pemOf, privateKeyIn, requirePair } from './text/pem.ts';
export { isObject } from './is-object.ts';
export { ThrottledWarnings } from './throttled-warnings.ts';
export * from './text/words.ts';
export * from './time/turns.ts';
export * from './time/waiting.ts';
export { LinkedQueue, type Link } from './linked-queue.ts';
export { systemErrorIn } from './system/error-texts.ts';
export { CANNOT_PAUSE, letterCaseFault, system } from './system/system.ts';
