import type { ComponentChildren, VNode } from 'preact';
import { useId, useState } from 'preact/hooks';

export function Field({
  label,
  children,
}: {
  readonly label: string;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <label class="field">
      <span>{label}</span>
      {children}
    </label>
  );
}

interface ChoicesProps<Value extends string> {
  readonly label: string;
  readonly choices: Readonly<Record<Value, string>>;
  readonly value: Value;
  readonly onChange: (value: Value) => void;
}

export function Choices<Value extends string>({
  label,
  choices,
  value,
  onChange,
}: ChoicesProps<Value>): VNode {
  const name = useId();
  return (
    <div class="choices" role="radiogroup" aria-label={label}>
      {(Object.keys(choices) as Value[]).map((choice) => (
        <label key={choice}>
          <input type="radio" name={name} checked={choice === value} onChange={() => onChange(choice)} />
          {choices[choice]}
        </label>
      ))}
    </div>
  );
}

interface Bound {
  readonly value: string;
  readonly onInput: (event: { readonly currentTarget: { readonly value: string } }) => void;
}

/** The texts of some inputs, the attributes that bind an input to one of them, and a way to change several. */
export function useFields<Name extends string>(
  initial: Record<Name, string>,
): [Record<Name, string>, (name: Name) => Bound, (changes: Partial<Record<Name, string>>) => void] {
  const [fields, setFields] = useState(initial);
  const bound = (name: Name): Bound => ({
    value: fields[name],
    onInput: ({ currentTarget: { value } }) => setFields((before) => ({ ...before, [name]: value })),
  });
  return [fields, bound, (changes) => setFields((before) => ({ ...before, ...changes }))];
}

/** Keeps the browser from sending a form, and passes on a reader of its fields. */
export function submitting(
  use: (field: (name: string) => string) => void,
): (event: Event & { readonly currentTarget: HTMLFormElement }) => void {
  return (event) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    use((name) => {
      const value = form.get(name);
      return typeof value === 'string' ? value : '';
    });
  };
}
