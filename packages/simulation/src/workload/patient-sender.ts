import { createProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import type { Program } from '../machines/program-host.ts';
import type { ClientPorts } from './client-ports.ts';
import { clientPortsOf } from './client-process.ts';
import { PROBE_GAP_MS, probeTopicOf } from './probe-client.ts';

/** Longer than any commit on the slowest disks. */
const ATTEMPT_MS = 120_000;

/**
 * An application that sends one message after another to a broker group, and waits for each without a timeout.
 *
 * @param stored is called after each send, and returns whether to go on
 */
export function patientSender(ports: ClientPorts, group: string, stored: () => boolean): Program {
  const topic = probeTopicOf(group);
  const producer = createProducer(
    `${topic}-patient`,
    {
      namesrvAddr: ports.topology.namesrvAddresses,
      instanceName: ports.id,
      logger: false,
      sendMsgTimeout: ATTEMPT_MS,
      retryDeadline: Infinity,
    },
    clientPortsOf(ports),
  );
  const message = { topic, messageQueue: { topic, brokerName: group, queueId: 0 }, body: 'patient' };
  const repeat = async (): Promise<void> => {
    for (let goesOn = true; goesOn; await sleep(ports.clock, PROBE_GAP_MS)) {
      await producer.send(message);
      goesOn = stored();
    }
  };
  return {
    start: () => Promise.resolve(void repeat()),
    stop: () => producer.shutdown(),
  };
}
