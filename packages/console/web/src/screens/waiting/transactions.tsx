import type { VNode } from 'preact';
import type { Transaction, Transactions } from '../../data/api.ts';
import { go, hrefWith, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { ChangeButton } from '../../parts/change.tsx';
import { SameCommand } from '../../parts/command.tsx';
import { Choices } from '../../parts/fields.tsx';
import { Card } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { CursorPager } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Ago } from '../../parts/time.tsx';
import { number } from '../../text/format.ts';
import { BODY, keyOf, MESSAGE, TOPIC } from '../messages/message-table.tsx';

const MEANINGS = {
  open: 'A transaction is open from its half message until its producer commits it or rolls it back.',
  abandoned:
    'A transaction is abandoned when its producer has been asked too often in vain. It then waits for you.',
} as const;

function Actions({ id, keys, msgId, state }: Transaction): VNode {
  const button = (action: string, label: string): VNode => (
    <ChangeButton
      small
      destructive={action === 'rollback'}
      label={label}
      title={`${label}: ${keys[0] ?? msgId}`}
      confirm={label}
      change={{ method: 'POST', path: locate(['transactions', id, action]) }}
    />
  );
  return (
    <>
      {state === 'abandoned' && button('check', 'Ask again')}
      {button('commit', 'Commit')}
      {button('rollback', 'Roll back')}
    </>
  );
}

export function TransactionsCard(): VNode {
  const { query } = useRoute();
  const state = query.get('state') === 'abandoned' ? 'abandoned' : 'open';
  const transactions = useResource<Transactions>(
    locate(['transactions'], { state, cursor: query.get('transactions'), limit: 10 }),
  );
  const { data } = transactions;
  return (
    <>
      <Card
        title="Transactions"
        aside={
          <Choices
            label="State"
            choices={{
              open: `Open ${number(data?.open)}`,
              abandoned: `Abandoned ${number(data?.abandoned)}`,
            }}
            value={state}
            onChange={(chosen) => go(hrefWith({ state: chosen, transactions: null }))}
          />
        }
      >
        <Shown resource={transactions}>
          {({ items, next }) => (
            <>
              {items.length > 0 ? (
                <Table<Transaction>
                  label="Transactions"
                  rows={items}
                  keyOf={keyOf}
                  columns={[
                    MESSAGE,
                    { ...TOPIC, secondary: true },
                    { title: 'Producer group', secondary: true, cell: ({ producerGroup }) => producerGroup },
                    BODY,
                    {
                      title: 'Checks',
                      kind: 'number',
                      secondary: true,
                      cell: ({ checks }) => number(checks),
                    },
                    { title: 'Sent', kind: 'number', cell: ({ bornAt }) => <Ago time={bornAt} /> },
                    { title: 'Actions', kind: 'actions', cell: Actions },
                  ]}
                />
              ) : (
                <Empty title={`No transaction is ${state}`}>{MEANINGS[state]}</Empty>
              )}
              <CursorPager next={next} parameter="transactions" />
            </>
          )}
        </Shown>
      </Card>
      <SameCommand of={data} />
    </>
  );
}
