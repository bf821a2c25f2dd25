// Injected bugs, for other programs that must find them.
export { mutants } from './catalogue.ts';
export { editsOf, type Mutant } from './mutant.ts';
export { occurrences } from './mutated-source.ts';
export { moduleUrl, plantMutant } from './plant.ts';
