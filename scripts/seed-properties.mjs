// Loaded before each test file. A property without a seed of its own would otherwise get one from the time of day.
import * as fc from 'fast-check';

fc.configureGlobal({ seed: 1 });
