// Plants a bug in any program: `node --import ./preload.js?NAME`.
import { mutantNamed } from './catalogue.ts';
import { plantMutant } from './plant.ts';

plantMutant(mutantNamed(new URL(import.meta.url).search.slice(1)));
