import type { VNode } from 'preact';
import type { GroupMember } from '../../data/api.ts';
import { Empty } from '../../parts/notices.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { Ago } from '../../parts/time.tsx';
import { number, UNKNOWN } from '../../text/format.ts';

const PROTOCOLS = { grpc: 'gRPC', remoting: 'remoting' } as const;

export function GroupMembers({ members }: { readonly members: readonly GroupMember[] }): VNode {
  if (members.length === 0)
    return <Empty title="None is connected">Messages wait until a consumer starts.</Empty>;
  return (
    <PagedTable
      label="Consumers"
      size={8}
      rows={members}
      keyOf={({ clientId, address }) => `${clientId} ${address}`}
      columns={[
        { title: 'Client', kind: 'rest', cell: ({ clientId }) => <span title={clientId}>{clientId}</span> },
        { title: 'Address', secondary: true, cell: ({ address }) => address },
        { title: 'Language', secondary: true, cell: ({ language }) => language },
        {
          title: 'Protocol',
          secondary: true,
          cell: ({ protocol }) => (protocol === null ? UNKNOWN : PROTOCOLS[protocol]),
        },
        { title: 'Version', secondary: true, cell: ({ version }) => version ?? UNKNOWN },
        {
          title: 'Queues',
          kind: 'number',
          cell: ({ queues, protocol }) => (queues === null && protocol !== null ? 'shared' : number(queues)),
        },
        {
          title: 'Acknowledged',
          kind: 'number',
          cell: ({ acknowledgedAt, protocol }) =>
            acknowledgedAt === null && protocol !== null ? (
              <span class="muted">none seen</span>
            ) : (
              <Ago time={acknowledgedAt} />
            ),
        },
      ]}
    />
  );
}
