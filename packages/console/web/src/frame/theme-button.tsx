import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Icon } from '../parts/icon.tsx';

const STORED = 'ledgermq-theme';
const root = document.documentElement;

/** Without a choice, the page follows the system. */
export function restoreTheme(): void {
  const theme = localStorage.getItem(STORED);
  if (theme !== null) root.dataset['theme'] = theme;
}

function isDark(): boolean {
  const theme = root.dataset['theme'];
  return theme === undefined ? matchMedia('(prefers-color-scheme: dark)').matches : theme === 'dark';
}

export function ThemeButton(): VNode {
  const [dark, setDark] = useState(isDark);
  function toggle(): void {
    localStorage.setItem(STORED, isDark() ? 'light' : 'dark');
    restoreTheme();
    setDark(isDark());
  }
  return (
    <button type="button" class="quiet" onClick={toggle}>
      <Icon name="theme" />
      {dark ? 'Light theme' : 'Dark theme'}
    </button>
  );
}
