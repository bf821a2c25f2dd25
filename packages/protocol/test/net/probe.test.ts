import { Buffer } from 'node:buffer';
import { EventEmitter } from 'node:events';
import test from 'ava';

import type { SocketPort } from '../../src/net/ports.ts';
import { probe } from '../../src/net/probe.ts';

function socket(): SocketPort & EventEmitter {
  return Object.assign(new EventEmitter(), { write: () => true, destroy: () => undefined }) as never;
}

for (const [meanwhile, handshakes] of [
  ['nothing happens', 1],
  ['the silence ends', 0],
  ['the probe is given up', 0],
] as const) {
  test(`a probe waits for its turn, and makes ${handshakes} TLS handshakes if ${meanwhile}`, async (t) => {
    const tcp = socket();
    const turn = Promise.resolve();
    let made = 0;
    const connectSecurely = (): SocketPort => {
      made += 1;
      return socket();
    };
    const end = probe(
      { connect: () => tcp },
      { host: '10.0.0.1', port: 1, question: Buffer.from('ping'), connectSecurely, turn: () => turn },
      {
        onReached: () => undefined,
        onAnswer: () => undefined,
        isNeeded: () => meanwhile !== 'the silence ends',
      },
    );
    tcp.emit('connect');
    t.is(made, 0);
    if (meanwhile === 'the probe is given up') end();
    await turn;
    t.is(made, handshakes);
  });
}
