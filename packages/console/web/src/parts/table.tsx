import type { ComponentChildren, VNode } from 'preact';

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** `name` and `rest` cut long text, `prose` wraps it; the title of `actions` is only read aloud. */
  readonly kind?: 'number' | 'name' | 'rest' | 'prose' | 'actions';
  /** Left out on narrow screens. */
  readonly secondary?: boolean;
}

export interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly (Column<Row> | false)[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
}

function classOf<Row>({ kind = 'name', secondary = false }: Column<Row>): string {
  return secondary ? `${kind} secondary` : kind;
}

export function Table<Row>({ label, columns, rows, keyOf }: TableProps<Row>): VNode {
  const shown = columns.filter((column) => column !== false);
  return (
    // It can be focused, so that the keyboard can scroll it sideways.
    <div class="scrolling" role="group" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {shown.map((column) => (
              <th scope="col" class={classOf(column)}>
                <span class={column.kind === 'actions' ? 'unseen' : undefined}>{column.title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {shown.map((column) => (
                <td class={classOf(column)}>{column.cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
