import type { VNode } from 'preact';
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import type { Session } from '../data/api.ts';

import { locate, useRoute } from '../data/route.ts';
import { SessionContext } from '../data/session.ts';
import { useResource } from '../data/use-resource.ts';
import { useWatching, WatchContext } from '../data/watch.ts';
import { DialogHost } from '../parts/dialog.tsx';
import { Empty, Failure, Loading } from '../parts/notices.tsx';
import { Announcement } from './announcement.tsx';
import { Navigation } from './navigation.tsx';
import { viewOf } from './screens.tsx';
import { SearchField } from './search-field.tsx';
import { SignIn } from './sign-in.tsx';
import { StateSentence } from './state-sentence.tsx';

/** Keeps the frame usable when a view has a bug. */
function View({ path }: { readonly path: readonly string[] }): VNode {
  const [error] = useErrorBoundary(reportError) as [unknown, unknown];
  if (error === undefined) return <DialogHost>{viewOf(path)}</DialogHost>;
  return <Empty title="This view has failed">The browser's developer tools show the error.</Empty>;
}

function Frame({ session }: { readonly session: Session }): VNode {
  const { path } = useRoute();
  const view = locate(path);
  const watch = useWatching(session.mayReadCluster, view === '');
  const main = useRef<HTMLElement>(null);
  const focused = useRef(view);
  // As after loading a page: the keyboard and screen readers continue at the top of the new view.
  useEffect(() => {
    if (focused.current === view) return;
    focused.current = view;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [view]);

  return (
    <SessionContext.Provider value={session}>
      <WatchContext.Provider value={watch}>
        <div class="frame">
          <Navigation current={path[0] ?? ''} onSkip={() => main.current?.focus()} />
          <header class="top">
            <StateSentence />
            <SearchField />
          </header>
          <main ref={main} tabIndex={-1}>
            <View key={view} path={path} />
          </main>
        </div>
        <Announcement />
      </WatchContext.Provider>
    </SessionContext.Provider>
  );
}

export function App(): VNode {
  const { data: session, error } = useResource<Session>('session', null, 'refused');
  if (session === null)
    return <main class="sign-in">{error === null ? <Loading /> : <Failure error={error} />}</main>;
  return session.signInRequired && session.user === null ? <SignIn /> : <Frame session={session} />;
}
