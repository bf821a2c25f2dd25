import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from './pages.ts';

const SCRIPT_MS_MAX = 180_000;
const ENV = {
  PATH: `/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:${dirname(process.execPath)}`,
  HOME: '/run',
};

/** Gives a machine its own system directories and its own clone. Arguments: its disk, the repository, Node. */
const MOUNTS = `
overlay() {
  mkdir -p "$disk/$1/changes" "$disk/$1/work" "$3"
  mount -t overlay overlay -o "lowerdir=$2,upperdir=$disk/$1/changes,workdir=$disk/$1/work" "$3"
}
disk=$1
for name in etc opt usr var; do overlay $name /$name /$name; done
overlay clone "$2" /opt/ledgermq
mount -t tmpfs tmpfs /run
if [ ! "$3" -ef /usr/bin/node ]; then
  # The service user may lack access to the original. Some builds load libraries from ../lib.
  install -D "$3" /opt/tested-node/bin/node
  mkdir -p /opt/tested-node/lib
  mount --bind "$(dirname "$3")/../lib" /opt/tested-node/lib || true
  ln -sf /opt/tested-node/bin/node /usr/bin/node
fi
# Another Node here would come first in the PATH, and its set-up would install all dependencies again.
[ "$3" -ef /usr/local/bin/node ] || rm -f /usr/local/bin/node
install -D "$2/jepsen-tests/test/docs/systemctl.sh" /usr/local/sbin/systemctl
mkdir -p /etc/systemd/system /var/backups`;

/**
 * New namespaces for network, mounts and, with `--pid`, processes. They have no names and no connection to the host, and they disappear
 * with this process, because the shell that holds them then reads the end of its input.
 */
class Namespaces {
  readonly #holder: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #ownProcesses: boolean;

  private constructor(holder: ChildProcess, ownProcesses: boolean) {
    this.#holder = holder;
    this.#ownProcesses = ownProcesses;
    this.#ended = new Promise((resolve) => holder.once('close', resolve));
  }

  /** @throws Error if the system does not permit them, or `setup` fails in them. */
  static async open(ownProcesses: boolean, setup: string, args: readonly string[] = []): Promise<Namespaces> {
    const kinds = ['--net', '--mount', ...(ownProcesses ? ['--pid', '--fork', '--mount-proc'] : [])];
    const script = `${setup}\nip link set lo up; echo open; read -r _`;
    const holder = spawn('unshare', [...kinds, 'bash', '-ec', script, 'bash', ...args], { env: ENV });
    const opened = new Namespaces(holder, ownProcesses);
    let errors = '';
    holder.stderr.on('data', (text: Buffer) => (errors += text.toString()));
    const isOpen = await Promise.race([
      once(holder.stdout, 'data').then(() => true),
      once(holder, 'close').then(() => false),
    ]);
    if (!isOpen) throw new Error(errors.trim());
    return opened;
  }

  get pid(): number {
    return this.#holder.pid ?? 0;
  }

  async run(script: string): Promise<string> {
    const processes = this.#ownProcesses ? [`--pid=/proc/${this.pid}/ns/pid_for_children`] : [];
    const args = [`--target=${this.pid}`, '--net', '--mount', ...processes, 'bash', '-ec', script];
    const options = { env: ENV, timeout: SCRIPT_MS_MAX };
    return (await promisify(execFile)('nsenter', args, options)).stdout;
  }

  /** The kernel kills all processes of a namespace when the first one ends. */
  async close(): Promise<void> {
    this.#holder.stdin?.destroy();
    await this.#ended;
  }
}

/** A switch that connects machines with each other, and with nothing else. */
export class Network {
  /** Contains the disks of the machines, and is visible on all of them. */
  readonly folder: string = mkdtempSync(join(tmpdir(), 'ledgermq-machines-'));
  readonly #machines: Machine[] = [];
  #switch: Namespaces | null = null;
  #ports = 0;

  /** A running machine with the address 10.0.0.`number` on eth0. */
  async add(number: number): Promise<Machine> {
    const machine = new Machine(this, number);
    this.#machines.push(machine);
    await machine.switchOn();
    return machine;
  }

  /** Gives the namespace of a process the interface eth0. Returns a function that pulls its cable. */
  async connect(pid: number): Promise<() => Promise<unknown>> {
    const bridge = (this.#switch ??= await Namespaces.open(false, 'ip link add name switch up type bridge'));
    const port = `port${this.#ports++}`;
    await bridge.run(`ip link add ${port} up master switch type veth peer name eth0 netns ${pid}`);
    return () => bridge.run(`ip link set ${port} down`);
  }

  async close(): Promise<void> {
    for (const machine of this.#machines) await machine.switchOff();
    await this.#switch?.close();
    rmSync(this.folder, { recursive: true });
  }
}

/** Whether this user may make machines: that needs Linux, root, `ip`, namespaces and overlayfs. */
export async function canMakeMachines(): Promise<boolean> {
  const network = new Network();
  try {
    await network.add(1);
    return true;
  } catch {
    return false;
  } finally {
    await network.close();
  }
}

/** Looks like a machine to root's commands. What they change in /etc, /opt, /usr and /var stays in a folder of the network. */
export class Machine {
  readonly number: number;
  readonly #network: Network;
  #namespaces: Namespaces | null = null;
  #disconnect: (() => Promise<unknown>) | null = null;

  constructor(network: Network, number: number) {
    this.#network = network;
    this.number = number;
  }

  async switchOn(): Promise<void> {
    const disk = join(this.#network.folder, `disk-${this.number}`);
    this.#namespaces = await Namespaces.open(true, MOUNTS, [disk, ROOT, process.execPath]);
    this.#disconnect = await this.#network.connect(this.#namespaces.pid);
    await this.run(`ip link set eth0 address 02:00:00:00:00:0${this.number} up
      ip address add 10.0.0.${this.number}/24 dev eth0`);
  }

  /** Disconnects it first, so that its connections end as silently as in a power failure. */
  async switchOff(): Promise<void> {
    await this.#disconnect?.();
    await this.#namespaces?.close();
    this.#namespaces = this.#disconnect = null;
  }

  /** Switches it on with a new disk. */
  async reinstall(): Promise<void> {
    await this.switchOff();
    rmSync(join(this.#network.folder, `disk-${this.number}`), { recursive: true });
    await this.switchOn();
  }

  /** Runs commands in a new shell of root, up to the first that fails. Returns their output. */
  run(script: string): Promise<string> {
    return this.#namespaces?.run(script) ?? Promise.reject(new Error(`machine ${this.number} is off`));
  }

  succeeds(script: string): Promise<boolean> {
    return this.run(script).then(
      () => true,
      () => false,
    );
  }
}
