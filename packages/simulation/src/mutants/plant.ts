import Module, { type LoadFnOutput } from 'node:module';
import { withMutant, type Planted } from './load-hook.ts';
import { editsOf, type Edit, type Mutant } from './mutant.ts';
import { MUTANT_LOADED } from './mutated-source.ts';

/** The root of the repository, relative to the compiled file. */
const ROOT = new URL('../../../../..', import.meta.url);

/** The hooks that run in the importing thread. Node has them since 22.15, and warns of the earlier `register` since 26. */
interface SynchronousHooks {
  registerHooks?(hooks: {
    load(
      url: string,
      context: object,
      nextLoad: (url: string, context: object) => LoadFnOutput,
    ): LoadFnOutput;
  }): void;
}

/** URL of the compiled module that a mutant changes. */
export function moduleUrl(edit: Pick<Edit, 'module'>): URL {
  return new URL(edit.module, ROOT);
}

/** Makes this process load the changed modules of a mutant. Must be called before they are imported. */
export function plantMutant(mutant: Mutant): void {
  const modules = new Map(editsOf(mutant).map((edit) => [moduleUrl(edit).href, edit.module]));
  const data: Planted = { mutant, modules };
  const hooks = Module as SynchronousHooks;
  if (hooks.registerHooks === undefined)
    Module.register<Planted>('./load-hook.js', { parentURL: import.meta.url, data });
  else
    hooks.registerHooks({ load: (url, context, nextLoad) => withMutant(data, url, nextLoad(url, context)) });
}

/** Name of the mutant whose module was loaded; undefined if there is none. */
export function loadedMutant(): string | undefined {
  return (globalThis as Record<symbol, unknown>)[Symbol.for(MUTANT_LOADED)] as string | undefined;
}
