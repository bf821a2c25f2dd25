/** They are not among the names of `MessageProperty`, which clients reserve, so every client can set and read them. */
export const JobProperty = {
  /** RocketMQ's: a decimal number from 0. */
  PRIORITY: '_SYS_MSG_PRIORITY_',
} as const;

/** Null unless the text is a priority. */
export function priorityIn(text: string | null | undefined): number | null {
  return /^\d{1,10}$/.test(text ?? '') && Number(text) < 2 ** 31 ? Number(text) : null;
}
