import {
  testFailover,
  testForgotten,
  testFrames,
  testLostGateway,
  testOutages,
  testSlowNetwork,
} from './idle-cases.ts';

testFrames();
testForgotten(true);
testFailover(false);
testOutages(true);
testSlowNetwork(false);
testLostGateway();
