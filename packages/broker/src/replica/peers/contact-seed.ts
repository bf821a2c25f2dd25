import { messageOf } from '@ledgermq/platform/program';
import type { SocketPort } from '@ledgermq/protocol/net';
import type { OutgoingPeerConfig, PeerPorts } from './outgoing-peer.ts';
import type { NodeIntroduction, SeedAnswer } from './peer-directory.ts';
import { CallerHandshake } from './peer-handshake.ts';
import { ANY_NODE } from './peer-hello.ts';

/** Introduces this node to whichever node is at the other end of a new socket, and closes it. */
export function contactSeed(
  socket: SocketPort,
  self: NodeIntroduction,
  config: OutgoingPeerConfig,
  { clock, random }: PeerPorts,
): Promise<SeedAnswer> {
  const handshake = new CallerHandshake(config, ANY_NODE, random);
  const deadline = clock.setTimer(config.helloTimeoutMs, () => socket.destroy());
  let answer: SeedAnswer = 'cannot be reached';
  const end = (found: SeedAnswer): void => {
    answer = found;
    socket.destroy();
  };
  socket.on('connect', () => {
    answer = 'does not answer: it is no peerListen port, has other peerTls settings, or needs an upgrade';
    socket.write(handshake.opening(self));
  });
  socket.on('data', (chunk) => {
    try {
      const { send, rest } = handshake.push(chunk);
      if (send !== null) socket.write(send);
      if (rest !== null) end(handshake.verdict ?? answer);
    } catch (error) {
      end({ refusal: { reason: 'handshake', message: messageOf(error) }, facts: [] });
    }
  });
  socket.on('end', () => socket.destroy());
  socket.on('error', (error) => end(typeof answer === 'string' ? `${answer} (${error.message})` : answer));
  return new Promise((resolve) => {
    socket.on('close', () => {
      clock.clearTimer(deadline);
      resolve(answer);
    });
  });
}
