import { testFailover, testForgotten, testOutages, testSlowNetwork } from './idle-cases.ts';

testForgotten(false);
testFailover(true);
testOutages(false);
testSlowNetwork(true);
