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

test('near the limit of connections, a refusal ends its connection in order', (t) => {
  const places = new Places({ connections: 4, requests: 1 });
  const headers = [1, 2, 3, 4].map((port) => {
    const socket = Object.defineProperty(new Socket(), 'remotePort', { value: port });
    const request = new IncomingMessage(socket);
    const response = new ServerResponse(request);
    places.connected(socket);
    places.arrived(request, response);
    if (port === 1) places.execute(request, response);
    else t.throws(() => places.execute(request, response), { code: 'too-many-requests' });
    return response.getHeader('connection');
  });
  t.deepEqual(headers, [undefined, undefined, undefined, 'close']);
});
