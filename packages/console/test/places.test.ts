import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import test from 'ava';
import { Places } from '../src/server/places.ts';

test('the connection that was idle for the longest time gives way, and not the oldest', (t) => {
  const places = new Places({ connections: 2, requests: 1 });
  const connect = (port: number): Socket => {
    const socket = Object.defineProperty(new Socket(), 'remotePort', { value: port });
    places.connected(socket);
    return socket;
  };
  const [used, idle] = [connect(1), connect(2)];
  const request = new IncomingMessage(used);
  const response = new ServerResponse(request);
  places.arrived(request, response);
  response.emit('close');
  connect(3);
  t.deepEqual([used.destroyed, idle.destroyed], [false, true]);
});
