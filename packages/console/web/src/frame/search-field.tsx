import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { go } from '../data/route.ts';
import { Icon } from '../parts/icon.tsx';
import { useSuggestions, type Suggestion } from './suggestions.ts';

/** A combobox as in the ARIA Authoring Practices. The key `/` leads to it. */
export function SearchField(): VNode {
  const input = useRef<HTMLInputElement>(null);
  const [text, setText] = useState('');
  const [focused, setFocused] = useState(false);
  const [chosen, setChosen] = useState<string | null>(null);
  const [entered, setEntered] = useState(false);
  const { suggestions, complete } = useSuggestions(text.trim());
  const active = Math.max(
    0,
    suggestions.findIndex(({ address }) => address === chosen),
  );
  const isOpen = focused && suggestions.length > 0;

  useEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      if (event.key !== '/' || (event.target as Element).closest('input, textarea, select, dialog')) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener('keydown', focus);
    return () => removeEventListener('keydown', focus);
  }, []);

  // Enter waits for the names, so that it leads to the same place however fast one types.
  useEffect(() => {
    if (!entered || !complete) return;
    setEntered(false);
    open(suggestions[active]);
  });

  function open(suggestion: Suggestion | undefined): void {
    if (suggestion === undefined) return;
    setText('');
    go(suggestion.address);
  }

  function onKeyDown(event: KeyboardEvent): void {
    if (event.isComposing) return;
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
      const next = (active + (event.key === 'ArrowDown' ? 1 : -1)) % suggestions.length;
      setChosen(suggestions.at(next)?.address ?? null);
    } else if (event.key === 'Enter') setEntered(true);
    else if (event.key === 'Escape') setText('');
    else return;
    event.preventDefault();
  }

  return (
    <div class="search" role="search">
      <Icon name="search" />
      <input
        ref={input}
        type="text"
        role="combobox"
        aria-label="Search"
        aria-autocomplete="list"
        aria-expanded={isOpen}
        aria-controls="suggestions"
        aria-activedescendant={isOpen ? `suggestion-${active}` : undefined}
        placeholder="Topic, group, key, id, client or log index"
        autocomplete="off"
        spellcheck={false}
        maxLength={255}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
        onKeyDown={onKeyDown}
        onFocus={() => setFocused(true)}
        onBlur={() => setFocused(false)}
      />
      <kbd aria-hidden="true">/</kbd>
      {/* Pressing the mouse would take the focus from the field, and close the list before the click. */}
      <ul
        id="suggestions"
        role="listbox"
        aria-label="Results"
        hidden={!isOpen}
        onMouseDown={(event) => event.preventDefault()}
      >
        {suggestions.map((suggestion, index) => (
          <li
            key={suggestion.address}
            id={`suggestion-${index}`}
            role="option"
            aria-selected={index === active}
            onClick={() => open(suggestion)}
          >
            <span>{suggestion.name}</span> <span class="muted">{suggestion.kind}</span>
          </li>
        ))}
      </ul>
    </div>
  );
}
