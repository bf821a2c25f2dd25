/** Limits of the key index. If slotsPerFile or entriesPerFile changes, the index is rebuilt. */
export interface KeyIndexConfig {
  /** Hash slots per file, 4 bytes each. Those of the newest file are in memory. */
  readonly slotsPerFile: number;
  /** Keys per file, 20 bytes each. */
  readonly entriesPerFile: number;
  /** Maximum number of files. The oldest one is deleted, and its messages can no longer be found by key. */
  readonly filesMax: number;
  /** Maximum number of keys with a matching hash that one query examines. */
  readonly queryStepsMax: number;
  /** Recorded in a new index; see `KeyIndex.scheme`. */
  readonly scheme?: number;
}

export const keyIndexDefaults: KeyIndexConfig = Object.freeze({
  slotsPerFile: 524_288,
  entriesPerFile: 1_048_576,
  filesMax: 1_024,
  queryStepsMax: 65_536,
});
