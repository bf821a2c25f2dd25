import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Icon } from '../parts/icon.tsx';

const STORED = 'ledgermq-theme';
const system = matchMedia('(prefers-color-scheme: dark)');
const root = document.documentElement;

/** Null in a browser that blocks the data of sites. */
function storage(): Storage | null {
  try {
    return localStorage;
  } catch {
    return null;
  }
}

/** Without a choice, the page follows the system. */
export function restoreTheme(): void {
  const theme = storage()?.getItem(STORED) ?? null;
  if (theme !== null) root.dataset['theme'] = theme;
}

function isDark(): boolean {
  const theme = root.dataset['theme'];
  return theme === undefined ? system.matches : theme === 'dark';
}

export function ThemeButton(): VNode {
  const [dark, setDark] = useState(isDark);
  useEffect(() => {
    const follow = (): void => setDark(isDark());
    system.addEventListener('change', follow);
    return () => system.removeEventListener('change', follow);
  }, []);
  function toggle(): void {
    const theme = isDark() ? 'light' : 'dark';
    root.dataset['theme'] = theme;
    storage()?.setItem(STORED, theme);
    setDark(isDark());
  }
  return (
    <button type="button" class="quiet" onClick={toggle}>
      <Icon name="theme" />
      {dark ? 'Light theme' : 'Dark theme'}
    </button>
  );
}
