import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useId } from 'preact/hooks';

export type Tone = 'neutral' | 'info' | 'good' | 'warning' | 'critical';

interface HeadingProps {
  readonly title: string;
  /** The view that this one belongs to. */
  readonly parent?: ComponentChildren;
  readonly about?: ComponentChildren;
  /** The actions of the view. */
  readonly children?: ComponentChildren;
}

/** The top of a view; it also names the browser's tab. */
export function Heading({ title, parent, about, children }: HeadingProps): VNode {
  useEffect(() => {
    document.title = `${title} · LedgerMQ`;
  }, [title]);
  return (
    <div class="heading">
      <div>
        {parent}
        <h1>{title}</h1>
        {about !== undefined && <p class="muted">{about}</p>}
      </div>
      <div class="row">{children}</div>
    </div>
  );
}

interface CardProps {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Card({ title, aside, children }: CardProps): VNode {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        <div class="row">{aside}</div>
      </header>
      {children}
    </section>
  );
}

export function Badge({
  tone,
  children,
}: {
  readonly tone: Tone;
  readonly children: ComponentChildren;
}): VNode {
  return <span class={`badge ${tone}`}>{children}</span>;
}

interface FigureProps {
  readonly label: string;
  readonly value: ComponentChildren;
  readonly unit?: string;
  readonly tone?: Tone | undefined;
}

/** Belongs in a `dl` of the class `figures`. */
export function Figure({ label, value, unit, tone }: FigureProps): VNode {
  return (
    <div class={tone}>
      <dt>{label}</dt>
      <dd>
        {value}
        {unit !== undefined && <small> {unit}</small>}
      </dd>
    </div>
  );
}

export type Fact = readonly [name: string, value: ComponentChildren];

/** Names and values; those without a value are left out. */
export function Facts({ facts }: { readonly facts: readonly Fact[] }): VNode {
  return (
    <dl class="facts">
      {facts
        .filter(([, value]) => value !== null && value !== undefined && value !== false)
        .flatMap(([name, value]) => [<dt>{name}</dt>, <dd>{value}</dd>])}
    </dl>
  );
}
