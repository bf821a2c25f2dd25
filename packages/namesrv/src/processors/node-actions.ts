import { ProtocolError, readText, RequestCode, type RemotingCommand } from '@ledgermq/protocol';
import { done, type Processor, type Processors } from './processor.ts';

const ACTIONS = ['kill', 'start', 'pause', 'resume'];
const NODE_CHARS_MAX = 255;

/** @throws ProtocolError HEADER_INVALID */
export function nodeActionOf({ extFields }: RemotingCommand): { node: string; action: string } {
  const [node, action] = [readText(extFields, 'node'), readText(extFields, 'action')];
  if (!ACTIONS.includes(action) || node.length > NODE_CHARS_MAX)
    throw new ProtocolError('HEADER_INVALID', `expected a node, and one of ${ACTIONS.join(', ')}`);
  return { node, action };
}

/** The request passes access control and enters the audit log, and does nothing else. A name server is there when no node is. */
export const nodeActionProcessors: Processors<Processor> = [
  [
    RequestCode.LEDGERMQ_ANNOUNCE_NODE_ACTION,
    (request) => {
      nodeActionOf(request);
      return done(request);
    },
  ],
];
