import {
  checkUserName,
  entriesFromAcl,
  parsePattern,
  parsePolicyType,
  parseSubject,
  patternText,
  updateFromInfo,
  userToAcl,
  userToInfo,
  type User,
  type UserChange,
} from '@ledgermq/access';
import {
  decodeAclInfo,
  decodeUserInfo,
  encodeAclInfo,
  encodeUserInfo,
  userSubject,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { perform, waitFor, type Operation } from '../../service/common/operation.ts';
import { DONE, refused } from '../../service/common/refusal.ts';
import { accessRefusal } from '../../service/users/user-operations.ts';
import { answer, type Reply } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { Processor, ProcessorParts, Processors } from './processor.ts';

type Name = `AUTH_${'CREATE' | 'UPDATE' | 'DELETE' | 'GET' | 'LIST'}_${'USER' | 'ACL'}`;

/** Users and policy entries that a list encodes in one event-loop iteration. */
const LISTED_PER_TURN = 2_000;

/** Users and their policies. mqadmin sends each change to every broker, so a repetition succeeds. */
export function userProcessors({ service: { users }, clock }: ProcessorParts): Processors<Name> {
  const { directory } = users;

  const processor = (
    run: (command: RemotingCommand, context: RequestContext) => Reply | Operation<Reply>,
  ): Processor => {
    function* operation(command: RemotingCommand, context: RequestContext): Operation<Reply> {
      const refusal =
        (context.user === null ? users.refusalOfAnonymous(context) : null) ?? (yield* users.whenReady());
      if (refusal !== null) return refusal;
      try {
        const reply = run(command, context);
        return Symbol.iterator in reply ? yield* reply : reply;
      } catch (error) {
        return accessRefusal(error);
      }
    }
    return (command, context) => perform(operation(command, context), (reply) => answer(context, reply));
  };

  const changing = (read: (command: RemotingCommand) => UserChange): Processor =>
    processor(function* (command, { user }) {
      if (user !== null && user.type !== 'Super')
        return refused('forbidden', 'only a Super user may change users and policies');
      const result = yield* users.change(read(command));
      return result.type === 'changed' ? DONE : result;
    });

  /** Sorted by name, and `[]` if empty: the dashboard compares the lists of all brokers, and fails without a body. */
  function* list(encode: (user: User) => Buffer | null): Operation<Reply> {
    const items: Buffer[] = [];
    let work = 0;
    for (const user of [...directory.all()].sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const item = encode(user);
      if (item !== null) items.push(...(items.length === 0 ? [item] : [COMMA, item]));
      work += 1 + user.policies.length;
      if (work < LISTED_PER_TURN) continue;
      work = 0;
      yield* waitFor((done) => clock.immediate(done));
    }
    return { body: Buffer.concat([Buffer.from('['), ...items, Buffer.from(']')]) };
  }

  const putUser = (type: 'create' | 'update'): Processor =>
    changing((command) => ({
      type,
      name: userName(command),
      fields: updateFromInfo(decodeUserInfo(command.body)),
    }));

  const grant = changing((command) => {
    const acl = decodeAclInfo(command.body);
    const name = parseSubject(field(command, 'subject') || (acl.subject ?? ''));
    return { type: 'grant', name, entries: entriesFromAcl(acl) };
  });

  return {
    AUTH_CREATE_USER: putUser('create'),
    AUTH_UPDATE_USER: putUser('update'),
    AUTH_DELETE_USER: changing((command) => ({ type: 'delete', name: userName(command) })),
    AUTH_GET_USER: processor((command, context) => {
      const user = directory.find(userName(command));
      return user === undefined ? DONE : { body: userBody(user, context) };
    }),
    AUTH_LIST_USER: processor((command, context) =>
      list((user) => (user.name.includes(field(command, 'filter')) ? userBody(user, context) : null)),
    ),
    AUTH_CREATE_ACL: grant,
    AUTH_UPDATE_ACL: grant,
    AUTH_DELETE_ACL: changing((command) => {
      const name = parseSubject(field(command, 'subject'));
      const resource = field(command, 'resource');
      if (resource === '') return { type: 'revoke-all', name };
      const policyType = parsePolicyType(field(command, 'policyType'));
      return { type: 'revoke', name, entry: { policyType, resource: patternText(parsePattern(resource)) } };
    }),
    AUTH_GET_ACL: processor((command) => {
      const name = parseSubject(field(command, 'subject'));
      const user = directory.find(name);
      if (user === undefined) return refused('forbidden', `the user ${name} does not exist`);
      return user.policies.length === 0 ? DONE : { body: encodeAclInfo(userToAcl(user)) };
    }),
    AUTH_LIST_ACL: processor((command) =>
      list((user) => {
        if (!userSubject(user.name).includes(field(command, 'subjectFilter'))) return null;
        const acl = userToAcl(user, field(command, 'resourceFilter'));
        return acl.policies.length === 0 ? null : encodeAclInfo(acl);
      }),
    ),
  };
}

const COMMA = Buffer.from(',');

function field({ extFields }: RemotingCommand, name: string): string {
  return extFields[name]?.trim() ?? '';
}

function userName(command: RemotingCommand): string {
  return checkUserName(field(command, 'username'));
}

function userBody(user: User, context: RequestContext): Buffer {
  return encodeUserInfo(userToInfo(user, context.user?.type === 'Super'));
}
