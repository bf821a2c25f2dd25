import type { VNode } from 'preact';
import { request } from '../data/http.ts';
import { href } from '../data/route.ts';
import { useSession } from '../data/session.ts';
import { Icon } from '../parts/icon.tsx';
import { Badge } from '../parts/layout.tsx';
import { Brand } from './brand.tsx';
import { SaveView } from './save-view.tsx';
import { SCREENS } from './screens.tsx';
import { ThemeButton } from './theme-button.tsx';

/** Loading the page again leaves nothing of this user's views in it. */
function signOut(): void {
  void request({ method: 'DELETE', path: 'session' }).finally(() => location.reload());
}

export function Navigation({
  current,
  onSkip,
}: {
  readonly current: string;
  readonly onSkip: () => void;
}): VNode {
  const { user, readOnly } = useSession();
  return (
    <aside class="side">
      <button type="button" class="skip" onClick={onSkip}>
        Skip to the content
      </button>
      <Brand />
      <nav aria-label="Screens">
        <ul>
          {SCREENS.map(({ path, title, icon }) => (
            <li key={path}>
              <a href={href([path])} aria-current={path === current ? 'page' : undefined}>
                <Icon name={icon} />
                {title}
              </a>
            </li>
          ))}
        </ul>
      </nav>
      <div class="side-end">
        {readOnly && <Badge tone="info">read-only</Badge>}
        <a class="button quiet" href="api/openapi.json">
          <Icon name="code" />
          HTTP API
        </a>
        <SaveView />
        <ThemeButton />
        {user !== null && (
          <button type="button" class="quiet" onClick={signOut}>
            <Icon name="user" />
            <span>Sign out {user}</span>
          </button>
        )}
      </div>
    </aside>
  );
}
