import type { VNode } from 'preact';
import { href } from '../data/route.ts';

export function TopicLink({ topic }: { readonly topic: string }): VNode {
  return <a href={href(['topics', topic])}>{topic}</a>;
}

export function GroupLink({ group }: { readonly group: string }): VNode {
  return <a href={href(['groups', group])}>{group}</a>;
}

export function TimelineLink({ of }: { readonly of: string }): VNode {
  return (
    <a href={href(['timeline', of])} title="Its timeline">
      {of}
    </a>
  );
}
