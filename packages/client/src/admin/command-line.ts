import { shellWord } from '@ledgermq/platform';

/** An argument of a command that a client has chosen. It may begin with a dash. */
export interface Operand {
  readonly operand: string;
}

export function operand(name: string): Operand {
  return { operand: name };
}

/** A command line. Names come from the cluster and its clients, so each is quoted if it has to be, and none is taken for an option. */
export function ledgermq(...words: readonly (string | number | Operand)[]): string {
  const operands = words.filter((word) => typeof word === 'object');
  const ordered = operands.some((word) => word.operand.startsWith('-'))
    ? [...words.filter((word) => typeof word !== 'object'), '--', ...operands]
    : words;
  const texts = ordered.map((word) => (typeof word === 'object' ? word.operand : String(word)));
  return ['ledgermq', ...texts.map(shellWord)].join(' ');
}
