export { SeededRandom } from './seed/seeded-random.ts';
