import test from 'ava';
import { holdsUnderFaults } from './cluster-property.ts';
import { faultScripts } from './fault-scripts.ts';

/* The histories of the clients of an elected cluster are linearizable, under the faults most likely to break that. */

test.serial('queues have no gaps and are in real-time order over changes of master', (t) =>
  holdsUnderFaults(t, {
    scripts: faultScripts('kill', 'restart', 'pause', 'partition-halves', 'rolling-restart'),
    parameters: { queuesPerTopic: 1, burstRate: 120 },
  }),
);

test.serial('consumer offsets and topics behave as on a single server', (t) =>
  holdsUnderFaults(t, {
    scripts: faultScripts('partition-halves', 'partition-one-way', 'kill', 'client-cut', 'message-delay'),
    parameters: { producers: 1, consumers: 4 },
  }),
);
