/** What is known about a send and the latest earlier one that looks like it. */
export interface Evidence {
  readonly isSameContent: boolean;
  /** A node or gateway has repeated it: client address and port, opaque and born timestamp are equal. */
  readonly isSameRequest: boolean;
  /** The UNIQ_KEY of the client; `reused` if it stands for more than one send, or the log cannot rule that out. */
  readonly key: 'none' | 'reused' | 'fresh';
  /** By the client's address and port, so also through a gateway and across a change of master. */
  readonly isSameConnection: boolean;
  /**
   * The response to the earlier send:
   *
   * - `error`: it said that the outcome is unknown.
   * - `cut-off`: its connection ended, or its master failed, before the client can be assumed to have read it.
   * - `intact`: the client has got it or can still get it, however slow it is.
   */
  readonly response: 'error' | 'cut-off' | 'intact';
}

export interface Verdict {
  readonly name: string;
  /** Whether the copy of the earlier send stands for this one. Otherwise this one is stored. */
  readonly isRetry: boolean;
}

/** The first line that applies decides. "Retried sends" in docs/reference/differences.md has the same lines. */
const VERDICTS: readonly (Verdict & { readonly applies: (evidence: Evidence) => boolean })[] = [
  { name: 'other-content', isRetry: false, applies: ({ isSameContent }) => !isSameContent },
  { name: 'same-request', isRetry: true, applies: ({ isSameRequest }) => isSameRequest },
  { name: 'no-key', isRetry: false, applies: ({ key }) => key === 'none' },
  { name: 'reused-key', isRetry: false, applies: ({ key }) => key === 'reused' },
  { name: 'after-error', isRetry: true, applies: ({ response }) => response === 'error' },
  { name: 'open-connection', isRetry: false, applies: ({ isSameConnection }) => isSameConnection },
  { name: 'after-break', isRetry: true, applies: ({ response }) => response === 'cut-off' },
];
const NO_EVIDENCE: Verdict = { name: 'no-evidence', isRetry: false };

export function verdictOn(evidence: Evidence): Verdict {
  return VERDICTS.find(({ applies }) => applies(evidence)) ?? NO_EVIDENCE;
}
