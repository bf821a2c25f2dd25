import type { ComponentChildren, VNode } from 'preact';
import type { Missing } from '../data/api.ts';
import type { Resource } from '../data/use-resource.ts';
import { Failure, IncompleteContext, Loading, MissingFigures } from './notices.tsx';

interface ShownProps<Data> {
  readonly resource: Resource<Data>;
  readonly children: (data: Data) => ComponentChildren;
}

/** Renders an answer, and says so while it loads, if it fails and if it is incomplete. */
export function Shown<Data extends { readonly missing: readonly Missing[] }>({
  resource: { data, error, stale },
  children,
}: ShownProps<Data>): VNode {
  return (
    <>
      {error !== null && <Failure error={error} outdated={data !== null} />}
      {stale && data !== null && <div class="outdated" role="status" aria-label="Loading" />}
      {data === null ? error === null && <Loading /> : <MissingFigures missing={data.missing} />}
      {data !== null && (
        <IncompleteContext.Provider value={data.missing.length > 0}>
          {children(data)}
        </IncompleteContext.Provider>
      )}
    </>
  );
}
