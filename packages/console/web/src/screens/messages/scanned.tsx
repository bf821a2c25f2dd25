import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Missing, ScannedMessage, ScannedMessages } from '../../data/api.ts';
import { asApiError, request, type ApiError } from '../../data/http.ts';
import { locate, type Query } from '../../data/route.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Card } from '../../parts/layout.tsx';
import { Empty, Failure, IncompleteContext, Loading, MissingFigures } from '../../parts/notices.tsx';
import { Moment } from '../../parts/time.tsx';
import { countOf } from '../../text/format.ts';
import { isAllowed, judge } from './condition.ts';
import { MessageTable } from './message-table.tsx';

/** One step of a search. */
interface Step {
  readonly items: readonly ScannedMessage[];
  readonly examined: number;
  readonly failed: number;
  readonly error: string | null;
  readonly missing: readonly Missing[];
  readonly last: ScannedMessages;
}

const STEP = { ms: 3000, found: 50, fetched: 5000 };
const FETCHED_AT_ONCE = 200;
const PREVIEW_CHARS = 200;

async function sqlStep(query: Query, signal: AbortSignal): Promise<Step> {
  const last = await request<ScannedMessages>({ path: locate(['message-scan'], query), signal });
  return { ...last, failed: 0, error: null, last };
}

/** The brokers apply the SQL condition, if there is one, and the browser applies the script to what they return. */
async function scriptStep(query: Query, script: string, signal: AbortSignal): Promise<Step> {
  const deadline = performance.now() + STEP.ms;
  const [items, missing] = [[] as ScannedMessage[], new Map<string, Missing>()];
  let [examined, failed, error, { cursor }] = [0, 0, null as string | null, query];
  for (;;) {
    const { last } = await sqlStep({ ...query, cursor, bodies: true, limit: FETCHED_AT_ONCE }, signal);
    const verdicts = await judge({ script, messages: last.items });
    for (const [at, { body, ...message }] of last.items.entries())
      if (verdicts.met[at])
        items.push({ ...message, body: { ...body, content: body.content.slice(0, PREVIEW_CHARS) } });
    for (const gap of last.missing) missing.set(gap.source, gap);
    examined += last.items.length;
    failed += verdicts.failed;
    error ??= verdicts.error;
    cursor = last.next;
    if (
      cursor === null ||
      items.length >= STEP.found ||
      examined >= STEP.fetched ||
      performance.now() > deadline
    )
      return { items, examined, failed, error, missing: [...missing.values()], last };
  }
}

function Result({ step, onMore }: { readonly step: Step; readonly onMore: () => void }): VNode {
  const { items, examined, failed, error, missing, last } = step;
  return (
    <>
      <MissingFigures missing={missing} />
      {failed > 0 && (
        <p class="notice warning">
          The script has failed for {countOf(failed, 'message')}, first with: {error}
        </p>
      )}
      {items.length > 0 ? (
        <MessageTable messages={items} />
      ) : (
        <IncompleteContext.Provider value={missing.length > 0}>
          <Empty title={last.next === null ? 'No message meets the condition' : 'None so far'} />
        </IncompleteContext.Provider>
      )}
      <div class="pager">
        <span role="status">
          Examined {countOf(examined, 'message')}, back to{' '}
          {last.backTo === null ? 'the oldest' : <Moment time={last.backTo} />}
        </span>
        {last.next !== null && (
          <button type="button" class="small" onClick={onMore}>
            Search further back
          </button>
        )}
      </div>
    </>
  );
}

/** The messages of a topic that meet a condition, one bounded step at a time. */
export function Scanned({ query }: { readonly query: URLSearchParams }): VNode {
  const script = query.get('script');
  const mayRun = script === null || isAllowed(script);
  const [cursor, setCursor] = useState<string | null>(null);
  const [done, setDone] = useState<{ readonly cursor: string | null; readonly step: Step } | null>(null);
  const [failure, setFailure] = useState<ApiError | null>(null);
  useEffect(() => {
    if (!mayRun) return undefined;
    const stop = new AbortController();
    const { signal } = stop;
    const fields = ['topic', 'condition', 'since', 'until'].map((name) => [name, query.get(name)] as const);
    const asked = { ...Object.fromEntries(fields), cursor };
    (script === null ? sqlStep(asked, signal) : scriptStep(asked, script, signal)).then(
      (step) => signal.aborted || setDone({ cursor, step }),
      (error: unknown) => signal.aborted || setFailure(asApiError(error)),
    );
    return () => stop.abort();
  }, [cursor, mayRun]);
  const isLoading = mayRun && failure === null && done?.cursor !== cursor;
  return (
    <>
      <Card title={`Messages of ${query.get('topic')} that meet the condition, newest first`}>
        {!mayRun && (
          <Empty title="This address has JavaScript in it">Read it, and press Find to run it.</Empty>
        )}
        {failure !== null && <Failure error={failure} />}
        {isLoading && <Loading />}
        {done !== null && failure === null && (
          <Result step={done.step} onMore={() => setCursor(done.step.last.next)} />
        )}
      </Card>
      {script === null && <SameCommand of={done?.step.last ?? null} />}
    </>
  );
}
