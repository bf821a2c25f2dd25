import type { InitializeHook, LoadFnOutput, LoadHook } from 'node:module';
import type { Mutant } from './mutant.ts';
import { mutatedSource } from './mutated-source.ts';

/** Data passed by `plantMutant`. */
export interface Planted {
  readonly mutant: Mutant;
  /** The changed source by URL of the module. */
  readonly modules: ReadonlyMap<string, string>;
}

let planted: Planted | null = null;

/** Called once by Node, in the thread of the hooks. */
export const initialize: InitializeHook<Planted> = (data) => {
  planted = data;
};

/** Called by Node for each loaded module. */
export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  return planted === null ? loaded : withMutant(planted, url, loaded);
};

/** Returns a loaded module with the changes that the mutant makes to it. */
export function withMutant({ mutant, modules }: Planted, url: string, loaded: LoadFnOutput): LoadFnOutput {
  const module = modules.get(url);
  if (module === undefined) return loaded;
  const { source } = loaded;
  const text = typeof source === 'string' ? source : Buffer.from(source as Uint8Array).toString('utf8');
  return { ...loaded, source: mutatedSource(text, mutant, module) };
}
