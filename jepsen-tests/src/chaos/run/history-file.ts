import { encodeRecord, HistoryRecorder, type HistoryRecord } from '@ledgermq/checker';
import { createWriteStream, type WriteStream } from 'node:fs';
import { finished } from 'node:stream/promises';
import { ServedClients } from './served-clients.ts';

/** Writes a history while it is recorded, so that an aborted run leaves one too. */
export class HistoryFile {
  readonly recorder: HistoryRecorder;
  /** Wall-clock time of the history's time 0, ms since 1970. */
  readonly startedAt: number;
  readonly served: ServedClients = new ServedClients();
  readonly #stream: WriteStream;

  constructor(path: string, onRecord?: (record: HistoryRecord) => void) {
    this.#stream = createWriteStream(path);
    this.recorder = new HistoryRecorder({
      clock: () => performance.now() * 1e6,
      keep: false,
      // Clients may still be busy when a run is aborted.
      onRecord: (record) => {
        this.served.note(record);
        onRecord?.(record);
        if (!this.#stream.writableEnded) this.#stream.write(encodeRecord(record));
      },
    });
    this.startedAt = Date.now();
  }

  async close(): Promise<void> {
    this.#stream.end();
    await finished(this.#stream);
  }
}
