import type { VNode } from 'preact';

export function Brand(): VNode {
  return (
    <div class="brand">
      <img src="favicon.svg" width="24" height="24" alt="" />
      LedgerMQ
    </div>
  );
}
