import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { fileURLToPath } from 'node:url';

/** A position in a compiled module: "file:///…/main.js:12:34", on Windows with a drive. */
const POSITION = /(file:\/\/(?:\/[A-Za-z]:)?[^\s():]+\.js):(\d+):(\d+)/g;

/**
 * Maps positions in compiled modules to their sources. Node can do this itself, but then reads the source maps at every
 * start, which takes a fifth of a broker's startup CPU time.
 */
export function sourceStack(stack: string): string {
  const maps = new Map<string, SourceMap | null>();
  return stack.replace(POSITION, (position: string, module: string, line: string, column: string) => {
    let map = maps.get(module);
    if (map === undefined) {
      map = sourceMapOf(module);
      maps.set(module, map);
    }
    const entry = map?.findEntry(Number(line) - 1, Number(column) - 1);
    if (entry === undefined || !('originalSource' in entry)) return position;
    return `${new URL(entry.originalSource, module).href}:${entry.originalLine + 1}`;
  });
}

/** Null if there is none: a stack without sources is better than no stack. */
function sourceMapOf(module: string): SourceMap | null {
  try {
    const map = JSON.parse(readFileSync(fileURLToPath(`${module}.map`), 'utf8')) as SourceMapPayload;
    return new SourceMap(map);
  } catch {
    return null;
  }
}
