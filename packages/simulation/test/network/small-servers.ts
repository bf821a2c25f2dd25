import { createResponse, decodeCommand, encodeCommand, type RemotingCommand } from '@ledgermq/protocol';
import { CONNECTION_DEFAULTS, Listener, type Connection, type ListenerOptions } from '@ledgermq/protocol/net';
import type { Life } from '../../src/machines/program-host.ts';
import { TestMachines } from '../test-machines.ts';

export const PORT = 9_876;

type Respond = (request: RemotingCommand, connection: Connection) => { code?: number; body?: Buffer };

/** The machine `app`, and servers whose responses a test decides. */
export class SmallServers extends TestMachines {
  static run(scenario: (machines: SmallServers) => Promise<void>): Promise<void> {
    const machines = new SmallServers(0);
    const idle = { start: () => Promise.resolve(), stop: () => Promise.resolve() };
    machines.add('app', '10.0.0.1', () => idle).start();
    return machines.play(() => scenario(machines));
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    if (!(await this.scheduler.run(this.now + 120_000, holds))) throw new Error(`not in time: ${what}`);
  }

  async serve(id: string, respond: Respond, options: Partial<ListenerOptions> = {}): Promise<void> {
    const host = this.add(id, `10.0.0.${this.hosts.size + 1}`, ({ net }) => {
      const listener = new Listener(
        { ...CONNECTION_DEFAULTS, host: id, port: PORT, connectionsMax: 100, ...options },
        {
          onFrames(frames, connection) {
            for (const request of frames.map(decodeCommand)) {
              const { code = 0, ...parts } = respond(request, connection);
              connection.write(encodeCommand(createResponse(request, code, parts)));
            }
          },
          onClose: () => undefined,
        },
        net,
      );
      return { start: async () => void (await listener.start()), stop: () => listener.stop() };
    });
    host.start();
    await this.until(`${id} has started`, () => host.state === 'up' && this.host('app').state === 'up');
  }

  on<Result>(id: string, task: (life: Life) => Promise<Result>): Promise<Result> {
    return this.within(id, task);
  }
}
