import { AdminPorts } from '@ledgermq/admin';
import { Administration, Cluster } from '@ledgermq/client/internal';
import type { ClientPorts } from '@ledgermq/client/ports';
import type { Life, ProgramHost } from '../machines/program-host.ts';
import { adminTransportOf } from '../machines/sim-http.ts';
import { clientPortsOf } from '../workload/client-process.ts';
import { ADMIN_TOKEN } from './layout.ts';
import type { SimWorld } from './sim-world.ts';

/** What a command works with. */
export interface Session {
  readonly admin: Administration;
  /** Of all nodes in use, as with `--admin`. */
  readonly ports: AdminPorts;
  /** The last two arguments of `createProducer` and the like. */
  readonly options: { readonly namesrvAddr: readonly string[]; readonly logger: false };
  readonly client: ClientPorts;
  readonly life: Life;
}

export type Outcome<Result> =
  | { readonly type: 'running' | 'killed' }
  | { readonly type: 'done'; readonly result: Result }
  | { readonly type: 'failed'; readonly error: unknown };

export interface Command<Result = unknown> {
  readonly outcome: Outcome<Result>;
  /** As with SIGKILL. Does nothing after its end. */
  kill(): void;
}

/** The machine of an operator. It runs one command at a time, each in a new process, and keeps its disk. */
export class Terminal {
  readonly host: ProgramHost;
  readonly #world: SimWorld;
  #main: (life: Life) => Promise<void> = () => Promise.resolve();

  constructor(world: SimWorld, id: string) {
    this.#world = world;
    this.host = world.addMachine(id, (life) => ({
      start: () => this.#main(life),
      stop: () => Promise.resolve(),
    }));
  }

  get isBusy(): boolean {
    return this.host.process !== null;
  }

  /** The process ends with `work`, and so do the clients that it has created. */
  start<Result>(work: (session: Session) => Promise<Result>): Command<Result> {
    if (this.isBusy) throw new Error(`${this.host.id} runs a command already`);
    const end = (outcome: Outcome<Result>): void => {
      if (command.outcome.type !== 'running') return;
      command.outcome = outcome;
      if (this.isBusy) this.host.kill('kill');
    };
    const command = { outcome: { type: 'running' } as Outcome<Result>, kill: () => end({ type: 'killed' }) };
    this.#main = async (life) => {
      try {
        end({ type: 'done', result: await work(this.#sessionOf(life)) });
      } catch (error) {
        end({ type: 'failed', error });
      }
    };
    this.host.start();
    this.host.process?.onEnd(command.kill);
    return command;
  }

  /** Starts a program that runs until it is killed. A failure of `launch` is a violation. */
  serve(launch: (session: Session) => Promise<unknown>): Command {
    return this.start(async (session) => {
      await launch(session).catch((error: unknown) => this.#world.thrown(session.life.process, error));
      return new Promise(() => undefined);
    });
  }

  #sessionOf(life: Life): Session {
    const { layout, usedNodes } = this.#world;
    const { id } = this.host;
    const client = clientPortsOf({ ...life, id, life: life.process.life });
    const namesrvAddr = layout.topology().namesrvAddresses;
    const session = {
      token: ADMIN_TOKEN,
      clock: life.clock,
      random: life.random,
      transport: adminTransportOf(life.net),
    };
    return {
      admin: new Administration(new Cluster(namesrvAddr, client)),
      ports: new AdminPorts(
        usedNodes.map((node) => layout.adminAddress(node.id)),
        session,
      ),
      options: { namesrvAddr, logger: false },
      client,
      life,
    };
  }
}
