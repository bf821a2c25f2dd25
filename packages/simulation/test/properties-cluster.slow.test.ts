import test from 'ava';
import { holdsUnderFaults } from './cluster-property.ts';
import { faultScripts, scriptedKinds } from './fault-scripts.ts';

/* The guarantees of the brokers to their clients, each tested under the faults most likely to break it. */

test.serial('no acknowledged message is lost if all machines have a power failure together', (t) =>
  holdsUnderFaults(t, { scripts: faultScripts('kill-all', 'power-loss', 'disk-stall') }),
);

test.serial('no message is stored twice, even if responses are lost and sends are repeated', (t) =>
  holdsUnderFaults(t, {
    scripts: faultScripts('client-cut', 'connection-reset', 'kill', 'partition-halves'),
    parameters: { producers: 3 },
  }),
);

test.serial('topics, offsets, ids and indexes match the log after crashes during a checkpoint', (t) =>
  holdsUnderFaults(t, {
    scripts: faultScripts('power-loss', 'kill-all', 'kill', 'restart'),
    parameters: { checkpointBytes: 8_192, checkpointIntervalMs: 200, segmentBytes: 16_384 },
  }),
);

test.serial('a full disk causes delays but no data loss', (t) =>
  holdsUnderFaults(t, {
    scripts: faultScripts('disk-full', 'kill', 'restart'),
    parameters: { segmentBytes: 16_384, bodyBytesMax: 2_048 },
  }),
);

test.serial('after any faults the cluster comes to rest with equal replicas', (t) =>
  holdsUnderFaults(t, {
    scripts: faultScripts(...scriptedKinds),
    parameters: { groups: 2 },
    also: (_t, result) => {
      if (result.acked === 0) throw new Error('no message was acknowledged after the faults');
    },
  }),
);
