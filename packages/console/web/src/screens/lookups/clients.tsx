import type { VNode } from 'preact';
import type { Client, Clients } from '../../data/api.ts';
import { href, locate } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Card, Heading } from '../../parts/layout.tsx';
import { GroupLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';

function ClientTable({ clients }: { readonly clients: readonly Client[] }): VNode {
  return (
    <PagedTable<Client>
      label="Clients"
      size={25}
      rows={clients}
      keyOf={({ clientId, role, group }) => `${role} ${group} ${clientId}`}
      columns={[
        { title: 'Client id', kind: 'prose', cell: ({ clientId }) => clientId },
        { title: 'Role', cell: ({ role }) => role },
        {
          title: 'Group',
          cell: ({ role, group }) => (role === 'consumer' ? <GroupLink group={group} /> : group),
        },
        { title: 'Language', secondary: true, cell: ({ language }) => language },
        {
          title: 'Connected from',
          kind: 'prose',
          secondary: true,
          cell: ({ addresses }) => addresses.join(', '),
        },
      ]}
    />
  );
}

/** The clients and brokers with a text in their id or address. */
export function ClientsScreen({ name: search }: { readonly name: string }): VNode {
  const found = useResource<Clients>(locate(['clients'], { search }));
  return (
    <>
      <Heading title={`Client id or address ${search}`} />
      <Shown resource={found}>
        {({ items, more, servers }) => (
          <>
            <Card
              title="Connected clients"
              aside={more && <span class="muted">More match; type more of it</span>}
            >
              {items.length > 0 ? (
                <ClientTable clients={items} />
              ) : (
                <Empty title="No connected client matches">
                  Brokers know a client from its first heartbeat until it disconnects.
                </Empty>
              )}
            </Card>
            {servers.length > 0 && (
              <Card title="Brokers">
                <PagedTable
                  label="Brokers"
                  rows={servers}
                  keyOf={({ brokerName, address }) => `${brokerName} ${address}`}
                  columns={[
                    { title: 'Address', cell: ({ address }) => address },
                    {
                      title: 'Broker group',
                      cell: ({ brokerName }) => <a href={href(['cluster'])}>{brokerName}</a>,
                    },
                  ]}
                />
              </Card>
            )}
          </>
        )}
      </Shown>
      <SameCommand of={found.data} />
    </>
  );
}
