import type { ClientPorts as ProductionPorts } from '@ledgermq/client/ports';
import type { ClientPorts } from './client-ports.ts';

/** The ports of the production client on a simulated machine. */
export function clientPortsOf({
  id,
  life,
  net,
  clock,
  random,
}: Pick<ClientPorts, 'id' | 'life' | 'net' | 'clock' | 'random'>): ProductionPorts {
  return {
    net,
    clock,
    random,
    process: {
      pid: life,
      hostName: () => id,
      fillUnique: (target) => {
        for (let i = 0; i < target.length; i += 1) target[i] = random.nextInt(0x100);
      },
      namesrvAddr: () => undefined,
      complain: () => undefined,
    },
  };
}
