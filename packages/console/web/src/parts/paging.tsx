import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { go, hrefWith, useRoute } from '../data/route.ts';
import { number } from '../text/format.ts';
import { Table, type TableProps } from './table.tsx';

const PAGE = 50;

interface StepsProps {
  readonly children: ComponentChildren;
  readonly names?: readonly [back: string, forth: string];
  readonly onBack: (() => void) | null;
  readonly onForth: (() => void) | null;
}

/** The buttons are not `disabled` at the ends, which would take the focus from them. */
function Steps({ children, names = ['Previous', 'Next'], onBack, onForth }: StepsProps): VNode | null {
  if (onBack === null && onForth === null) return null;
  return (
    <div class="pager">
      <span>{children}</span>
      <div class="row">
        {[onBack, onForth].map((step, index) => (
          <button type="button" class="small" aria-disabled={step === null} onClick={() => step?.()}>
            {names[index]}
          </button>
        ))}
      </div>
    </div>
  );
}

interface PagerProps {
  readonly total: number;
  readonly offset: number;
  readonly size?: number;
  readonly onMove?: (offset: number) => void;
}

/** Without `onMove`, the position is the `offset` in the address. */
export function Pager({
  total,
  offset,
  size = PAGE,
  onMove = (to) => go(hrefWith({ offset: to === 0 ? null : to })),
}: PagerProps): VNode {
  return (
    <Steps
      onBack={offset > 0 ? () => onMove(Math.max(0, Math.min(offset, total) - size)) : null}
      onForth={offset + size < total ? () => onMove(offset + size) : null}
    >
      {number(Math.min(offset + 1, total))}–{number(Math.min(offset + size, total))} of {number(total)}
    </Steps>
  );
}

export function useOffset(): number {
  return Math.max(0, Math.trunc(Number(useRoute().query.get('offset'))) || 0);
}

/** For rows that arrive all at once. */
export function PagedTable<Row>({
  size = 12,
  ...table
}: TableProps<Row> & { readonly size?: number }): VNode {
  const [wanted, setWanted] = useState(0);
  const offset = wanted < table.rows.length ? wanted : 0;
  return (
    <>
      <Table {...table} rows={table.rows.slice(offset, offset + size)} />
      <Pager total={table.rows.length} offset={offset} size={size} onMove={setWanted} />
    </>
  );
}

/** Narrows a list as one types, through a parameter of the address. */
export function Filter({
  label,
  parameter = 'search',
}: {
  readonly label: string;
  readonly parameter?: string;
}): VNode {
  const inAddress = useRoute().query.get(parameter) ?? '';
  const [typed, setTyped] = useState(inAddress);
  /** When this arrives in the address, more may have been typed already. */
  const applied = useRef<string | null>(null);
  useEffect(() => {
    if (inAddress !== applied.current) setTyped(inAddress);
    applied.current = null;
  }, [inAddress]);
  useEffect(() => {
    if (typed === inAddress) return undefined;
    const apply = (): void => {
      applied.current = typed;
      location.replace(hrefWith({ [parameter]: typed, offset: null, cursor: null }));
    };
    const timer = setTimeout(apply, 200);
    return () => clearTimeout(timer);
  }, [typed, inAddress, parameter]);
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      maxLength={255}
      value={typed}
      onInput={(event) => setTyped(event.currentTarget.value)}
    />
  );
}

interface CursorProps {
  readonly next: string | null;
  /** Of the cursor in the address. */
  readonly parameter?: string;
  readonly names?: readonly [first: string, next: string];
}

/** For lists that can only be continued. The browser's Back button leads to the page before. */
export function CursorPager({
  next,
  parameter = 'cursor',
  names = ['First page', 'Next'],
}: CursorProps): VNode {
  const isFirst = !useRoute().query.has(parameter);
  const moveTo = (cursor: string | null) => (): void => go(hrefWith({ [parameter]: cursor }));
  return (
    <Steps names={names} onBack={isFirst ? null : moveTo(null)} onForth={next === null ? null : moveTo(next)}>
      {next === null ? 'End of the list' : 'There are more'}
    </Steps>
  );
}
