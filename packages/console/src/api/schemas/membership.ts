import Type, { type Static } from 'typebox';
import { answer, flag, input, NodeId, nullable, text } from './common.ts';

const NewNodeId = Type.String({
  description: 'Letters, digits, and after the first of them `._-`.',
  pattern: '^[A-Za-z0-9][A-Za-z0-9._-]*$',
  maxLength: 64,
  examples: ['n4'],
});

export const NewNodePath = input({ node: NewNodeId });

export const JoiningQuery = input({
  host: Type.Optional(
    Type.String({
      description: 'The address of its machine. Default: the word ADDRESS, to be replaced.',
      pattern: '^[A-Za-z0-9:][A-Za-z0-9.:-]*$',
      maxLength: 253,
      examples: ['10.0.0.4'],
    }),
  ),
});

export const Joining = answer('Joining', {
  joined: flag('Whether the node belongs to the cluster and responds.'),
  steps: Type.Array(
    Type.Object({ text: Type.String(), code: nullable(text('A command, or settings as JSON.')) }),
    { description: 'What a person does to start it; empty once it has joined.' },
  ),
});
export type Joining = Static<typeof Joining>;

export const NewMember = input({
  node: NewNodeId,
  replaces: Type.Optional(Type.String({ ...NodeId, description: 'Leaves the cluster; it may be dead.' })),
});
export type NewMember = Static<typeof NewMember>;
