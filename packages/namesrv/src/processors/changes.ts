import { Buffer } from 'node:buffer';
import type { NodeChanges } from '@ledgermq/protocol';
import { done, type Processor } from './processor.ts';

export const listChanges: Processor = (request, _context, { changes }) => {
  const answer: NodeChanges = { nodeId: 'namesrv', droppedTo: null, changes: [], ...changes?.list() };
  return done(request, { body: Buffer.from(JSON.stringify(answer)) });
};
