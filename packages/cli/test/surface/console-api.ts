import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { allowedBy, type JsonSchema } from './fields.ts';
import { moduleOf } from './module-of.ts';

type Part = 'query' | 'params' | 'body' | 'answer';
type Operation = { readonly method: string; readonly path: string } & Partial<
  Record<Part, JsonSchema | null>
>;

const PARTS: Readonly<Record<Part, string>> = {
  params: 'path',
  query: 'query',
  body: 'request',
  answer: 'response',
};

/** The routes of the HTTP API of the console, and their fields. */
export async function consoleRoutesOf(root: string): Promise<string[]> {
  if (!existsSync(join(root, 'packages', 'console'))) return [];
  const { OPERATIONS } = await moduleOf<{ OPERATIONS: readonly Operation[] }>(root, 'console', 'server/app');
  return OPERATIONS.flatMap((operation) => {
    const name = `${operation.method} /api/v1${operation.path}`;
    const fields = Object.entries(PARTS).flatMap(([part, word]) =>
      allowedBy(operation[part as Part] ?? {}).map((field) => `${name} ${word} ${field}`),
    );
    return [name, ...fields];
  });
}
