import type { VNode } from 'preact';
import type { Letter, LetterFilter, LetterReason, LetterReasons, Letters } from '../../data/api.ts';
import { API } from '../../data/http.ts';
import { href, hrefWith, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { Amount } from '../../parts/amount.tsx';
import { SameCommand } from '../../parts/command.tsx';
import { Badge, Card, Heading } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { CursorPager, Filter, PagedTable } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Ago } from '../../parts/time.tsx';
import { countOf, number } from '../../text/format.ts';
import { keyOf, MESSAGE, TOPIC } from '../messages/message-table.tsx';
import { LetterActions, LetterButtons } from './letter-actions.tsx';

/** Counting the reasons reads thousands of letters. */
const LETTERS_MS = 30_000;

function Reasons({
  group,
  reasons,
}: {
  readonly group: string;
  readonly reasons: readonly LetterReason[];
}): VNode {
  const most = Math.max(...reasons.map(({ letters }) => letters));
  return (
    <PagedTable
      label="Reasons"
      size={6}
      rows={reasons}
      keyOf={({ failure }) => failure}
      columns={[
        {
          title: 'Reason',
          kind: 'prose',
          cell: ({ failure }) => <a href={hrefWith({ reason: failure, cursor: null })}>{failure}</a>,
        },
        {
          title: 'Letters',
          kind: 'number',
          cell: ({ letters }) => <Amount value={letters} of={most} />,
        },
        { title: 'First', kind: 'number', secondary: true, cell: ({ firstAt }) => <Ago time={firstAt} /> },
        { title: 'Last', kind: 'number', secondary: true, cell: ({ lastAt }) => <Ago time={lastAt} /> },
        {
          title: 'Actions',
          kind: 'actions',
          cell: ({ failure, lastAt }) => (
            <LetterActions
              small
              group={group}
              letters={{ reason: failure, exact: true, until: lastAt + 1 }}
              what={`the letters with “${failure}”`}
            />
          ),
        },
      ]}
    />
  );
}

function LetterTable({
  group,
  letters,
}: {
  readonly group: string;
  readonly letters: readonly Letter[];
}): VNode {
  return (
    <Table<Letter>
      label="Letters"
      rows={letters}
      keyOf={keyOf}
      columns={[
        MESSAGE,
        { ...TOPIC, secondary: true },
        {
          title: 'Reason',
          kind: 'rest',
          secondary: true,
          cell: ({ failure }) => <span title={failure}>{failure}</span>,
        },
        {
          title: 'Failed',
          kind: 'number',
          cell: ({ failedAt }) => <Ago time={failedAt} />,
        },
        {
          title: 'Resent',
          cell: ({ resentAt }) => (resentAt === null ? 'no' : <Badge tone="good">yes</Badge>),
        },
        {
          title: 'Actions',
          kind: 'actions',
          cell: ({ id, keys, msgId }) => <LetterButtons group={group} id={id} name={keys[0] ?? msgId} />,
        },
      ]}
    />
  );
}

export function GroupLettersScreen({ name: group }: { readonly name: string }): VNode {
  const { query } = useRoute();
  const [reason, key, cursor] = [query.get('reason'), query.get('key'), query.get('cursor')];
  const filter: LetterFilter = {
    ...(reason === null ? {} : { reason, exact: true }),
    ...(key === null ? {} : { key }),
  };
  const reasons = useResource<LetterReasons>(locate(['dead-letters', group, 'reasons']), LETTERS_MS);
  const newest = useResource<Letters>(locate(['dead-letters', group], { limit: 1 }), LETTERS_MS).data
    ?.items[0];
  const letters = useResource<Letters>(
    locate(['dead-letters', group], { ...filter, cursor, limit: 25 }),
    LETTERS_MS,
  );
  const any = newest !== undefined;
  // No letter has failed later than the newest was stored.
  const until = (newest?.storedAt ?? 0) + 1;

  return (
    <>
      <Heading title={`Dead letters of ${group}`} parent={<a href={href(['dead-letters'])}>Dead letters</a>}>
        <a class="button" href={href(['groups', group])}>
          Open the group
        </a>
        {any && <LetterActions group={group} letters={{ until }} what={`all letters of ${group}`} />}
      </Heading>
      <Shown resource={reasons}>
        {({ items, reasons: different, counted, letters: all }) => (
          <Card
            title="By reason"
            aside={
              <span class="muted">
                {items.length < different &&
                  `the ${items.length} most frequent of ${number(different)} reasons in `}
                {counted < all && `${number(counted)} of `}
                {countOf(all, 'letter')}
              </span>
            }
          >
            {all > 0 ? (
              <Reasons group={group} reasons={items} />
            ) : (
              <Empty title="This group has no dead letters" />
            )}
          </Card>
        )}
      </Shown>
      {any && (
        <Card
          title={reason === null ? 'Letters, newest first' : `Letters with “${reason}”`}
          aside={
            <>
              {reason !== null && <a href={hrefWith({ reason: null, cursor: null })}>All reasons</a>}
              <Filter label="Filter by key" parameter="key" />
              {key !== null && (letters.data?.items.length ?? 0) > 0 && (
                <LetterActions
                  small
                  group={group}
                  letters={{ ...filter, until }}
                  what={`the letters with the key ${key}`}
                />
              )}
              <a class="button" download href={API + locate(['dead-letters', group, 'export'], filter)}>
                Export
              </a>
            </>
          }
        >
          <Shown resource={letters}>
            {({ items, next }) => (
              <>
                {items.length > 0 ? (
                  <LetterTable group={group} letters={items} />
                ) : (
                  <Empty title="No letter matches" />
                )}
                <CursorPager next={next} />
              </>
            )}
          </Shown>
        </Card>
      )}
      <SameCommand of={letters.data ?? reasons.data} />
    </>
  );
}
