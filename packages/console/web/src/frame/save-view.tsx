import type { VNode } from 'preact';
import { Icon } from '../parts/icon.tsx';
import { dateAndTime } from '../text/format.ts';

/** Whatever a view may contain one day, the file runs nothing and loads nothing. */
const POLICY = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";
const LEFT_OUT = 'script, button, a.button, dialog, datalist';
/** For what has lost its button or its link. */
const STYLE =
  '.saved { overflow-wrap: anywhere; } .command { padding-right: 10px; } main a { color: inherit; text-decoration: none !important; }';
const KEPT_MS = 60_000;

function element(tag: string, text: string, className: string = ''): HTMLElement {
  return Object.assign(document.createElement(tag), { textContent: text, className });
}

/** A copy of the view without what needs the console. */
function frozen(main: HTMLElement): HTMLElement {
  const copy = main.cloneNode(true) as HTMLElement;
  const fields = 'input, textarea, select';
  const shown = main.querySelectorAll<HTMLInputElement>(fields);
  for (const [at, field] of copy.querySelectorAll(fields).entries()) {
    const { type = '', value = '', checked = false } = shown[at] ?? {};
    const isChoice = type === 'checkbox' || type === 'radio';
    const empty = field.closest('.field') === null ? '' : '–';
    field.replaceWith(element('code', isChoice ? (checked ? '☑' : '☐') : value || empty));
  }
  for (const unwanted of copy.querySelectorAll(LEFT_OUT)) unwanted.remove();
  for (const link of copy.querySelectorAll('a')) link.removeAttribute('href');
  // "3 min ago" is not true for long.
  for (const time of copy.querySelectorAll<HTMLElement>('time:not(.mono)[title]'))
    time.textContent = time.title;
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  copy.append(
    element('p', `Saved from ${location.href} at ${dateAndTime(Date.now())} (${zone})`, 'muted saved'),
  );
  return copy;
}

/** The browser serialises the nodes, so text stays text. Only the console's own styles are inserted as they are. */
function fileOf(main: HTMLElement): string {
  const rules = [...document.styleSheets].flatMap((sheet) =>
    [...sheet.cssRules].map(({ cssText }) => cssText),
  );
  return [
    '<!doctype html><html lang="en"><head><meta charset="utf-8">',
    `<meta http-equiv="content-security-policy" content="${POLICY}">`,
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    element('title', document.title).outerHTML,
    `<style>${rules.join('\n')}\n${STYLE}</style></head>`,
    `<body>${frozen(main).outerHTML}</body></html>`,
  ].join('\n');
}

function save(): void {
  const main = document.querySelector('main');
  if (main === null) return;
  const name = (main.querySelector('h1')?.textContent ?? '').replaceAll(/[^\w-]+/g, '-').slice(0, 80);
  const url = URL.createObjectURL(new Blob([fileOf(main)], { type: 'text/html' }));
  Object.assign(document.createElement('a'), { href: url, download: `ledgermq-${name}.html` }).click();
  setTimeout(() => URL.revokeObjectURL(url), KEPT_MS);
}

/** Saves the view as one HTML file that opens without the cluster. */
export function SaveView(): VNode {
  return (
    <button type="button" class="quiet" onClick={save}>
      <Icon name="save" />
      Save view
    </button>
  );
}
