import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';

/** Systems take the local ports of outgoing connections from above this range, so no connection can take one of these. */
const PORT_MIN = 15_000;
/** The ports from here to 32,767 are left to the nodes of `up` with a low `--port`, which reserve no block. */
const PORT_MAX = 31_999;
const BLOCK_PORTS = 64;
const BLOCKS = Math.floor((PORT_MAX + 1 - PORT_MIN) / BLOCK_PORTS);
const ATTEMPTS_MAX = 1_000;

/** Clients subtract this from the port in a route to get that of RocketMQ's VIP channel. */
export const VIP_PORT_DISTANCE = 2;

/** Unused ports of the blocks that this process has reserved. */
const reserved: number[] = [];

/** Resolves to true if nothing listens on host:port. */
export async function isPortFree(host: string, port: number): Promise<boolean> {
  const server = await listen(host, port);
  if (server !== null) await new Promise((resolve) => server.close(resolve));
  return server !== null;
}

/**
 * Returns `count` ports on which a program can listen, now and again after a restart. No other caller gets them while this
 * process runs.
 *
 * @throws RangeError if there are none, for example because this machine does not have the address.
 */
export async function freePorts(host: string, count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = reserved.pop();
    if (port === undefined) await reserveBlock(host);
    else if (await isPortFree(host, port)) ports.push(port);
  }
  return ports;
}

/** As `freePorts`, for brokers and gateways: the port of the VIP channel is free and reserved too. */
export async function freeClientPorts(host: string, count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = takePair();
    if (port === undefined) await reserveBlock(host);
    else if ((await isPortFree(host, port)) && (await isPortFree(host, port - VIP_PORT_DISTANCE)))
      ports.push(port);
  }
  return ports;
}

/** Takes a port and that of its VIP channel in one step, so that a concurrent caller cannot get one of them. */
function takePair(): number | undefined {
  for (let port = reserved.pop(); port !== undefined; port = reserved.pop()) {
    const vipAt = reserved.lastIndexOf(port - VIP_PORT_DISTANCE);
    if (vipAt < 0) continue;
    reserved.splice(vipAt, 1);
    return port;
  }
  return undefined;
}

/** A listener on the first port of a block reserves the others, until this process ends. */
async function reserveBlock(host: string): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const first = PORT_MIN + randomInt(BLOCKS) * BLOCK_PORTS;
    const server = await listen(host, first);
    if (server === null) continue;
    server.unref();
    // A broker also listens below its port, which must not reach into another block.
    for (let port = first + 1 + VIP_PORT_DISTANCE; port < first + BLOCK_PORTS; port += 1) reserved.push(port);
    return;
  }
  throw new RangeError(`there are no free ports on ${host}`);
}

function listen(host: string, port: number): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(null));
    server.listen({ host, port, exclusive: true }, () => resolve(server));
  });
}
