import Type, { type Static } from 'typebox';
import { answer, input, nullable, page, PAGING, text, time } from './common.ts';
import { optionalText } from './messages.ts';

export const ChangesQuery = input({
  ...PAGING,
  search: optionalText('A part of the action, resource, user or address, in any case.'),
});

const state = (description: string) => nullable(Type.Record(Type.String(), Type.Unknown(), { description }));

export const Change = Type.Object(
  {
    time: time('By the clock of the node.'),
    action: text('What was done, such as `reset offsets`.'),
    request: text('The name of the request, or the route of the admin port.'),
    resource: nullable(text('Such as `Topic:orders` or `Group:billing`.')),
    messageId: nullable(
      text('Of the delayed message or the transaction that the resource names, if that is known.'),
    ),
    user: nullable(text('Null without access control, and with the admin token.')),
    address: text('Of the program that asked the node. For a change in the console, that of the console.'),
    nodeId: text('The node that made it, or `name server` and an address.'),
    brokerName: nullable(Type.String()),
    outcome: Type.Enum(['done', 'accepted', 'rejected', 'unknown']),
    reason: nullable(text('Why it was not done.')),
    before: state('The properties that have changed. Null: the resource did not exist.'),
    after: state('Null: it no longer exists.'),
  },
  { title: 'Change' },
);
export type Change = Static<typeof Change>;

export const Changes = answer('Changes', {
  ...page(Change),
  completeSince: nullable(time('A node no longer has its earlier changes. Null if none has dropped any.')),
});
export type Changes = Static<typeof Changes>;
