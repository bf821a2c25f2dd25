import find from 'find-process';

/** The library's declarations cannot be resolved from an ES module. */
type Find = (
  by: 'port',
  port: number,
  options: { logLevel: 'error' },
) => Promise<{ pid: number; cmd: string }[]>;

/** The process that listens on a port. */
export interface PortOwner {
  readonly pid: number;
  readonly command: string;
}

/** The process that listens on `port`; null if it is another user's, or if the system lacks the commands that tell. */
export async function findPortOwner(port: number): Promise<PortOwner | null> {
  const [owner] = await (find as Find)('port', port, { logLevel: 'error' }).catch(() => []);
  return owner === undefined ? null : { pid: owner.pid, command: owner.cmd };
}
