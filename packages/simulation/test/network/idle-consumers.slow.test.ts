import {
  testFailover,
  testForgotten,
  testFrames,
  testLostGateway,
  testSecondFaults,
  testOutages,
  testSlowNetwork,
} from './idle-cases.ts';

testFrames();
testForgotten(true);
testFailover(false);
testOutages(true);
testSlowNetwork(false);
testLostGateway();
testSecondFaults();
