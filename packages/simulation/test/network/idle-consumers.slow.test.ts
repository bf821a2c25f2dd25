import { testFailover, testForgotten, testFrames, testOutages, testSlowNetwork } from './idle-cases.ts';

testFrames();
testForgotten(true);
testFailover(false);
testOutages(true);
testSlowNetwork(false);
