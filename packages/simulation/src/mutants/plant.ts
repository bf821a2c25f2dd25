import { registerHooks } from 'node:module';
import { editsOf, type Edit, type Mutant } from './mutant.ts';
import { MUTANT_LOADED, mutatedSource } from './mutated-source.ts';

/** The root of the repository, relative to the compiled file. */
const ROOT = new URL('../../../../..', import.meta.url);

/** URL of the compiled module that a mutant changes. */
export function moduleUrl(edit: Pick<Edit, 'module'>): URL {
  return new URL(edit.module, ROOT);
}

/** Makes this process load the changed modules of a mutant. Must be called before they are imported. */
export function plantMutant(mutant: Mutant): void {
  const modules = new Map(editsOf(mutant).map((edit) => [moduleUrl(edit).href, edit.module]));
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const module = modules.get(url);
      if (module === undefined) return loaded;
      const { source } = loaded;
      const text = typeof source === 'string' ? source : Buffer.from(source as Uint8Array).toString('utf8');
      return { ...loaded, source: mutatedSource(text, mutant, module) };
    },
  });
}

/** Name of the mutant whose module was loaded; undefined if there is none. */
export function loadedMutant(): string | undefined {
  return (globalThis as Record<symbol, unknown>)[Symbol.for(MUTANT_LOADED)] as string | undefined;
}
