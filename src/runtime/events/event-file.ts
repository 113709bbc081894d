/**
 * Persists a node's events across restarts, one JSON line each. Nothing depends on the file, so
 * damaged lines are skipped, and after a failed write the next one replaces the file.
 */

import { eventLevels, harmless, SerialQueue, type ThemisEvent } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { type BackgroundFiles, type Timers, within } from '../io/index.ts';
import type { EventLog } from './event-log.ts';

export const eventFileName = 'events.log';

export interface EventFileDeps {
  readonly log: EventLog;
  readonly files: BackgroundFiles;
  readonly timers: Timers;
}

export class EventFile {
  readonly #deps: EventFileDeps;
  readonly #path: string;
  readonly #unsubscribe: () => void;
  #waiting: ThemisEvent[] = [];
  /** The file may be torn, full or incomplete, so the next write replaces it. */
  #isStale = true;
  readonly #writes = new SerialQueue();
  #isDue = false;
  #isClosed = false;

  /** The caller holds the lock of the folder until `close`. */
  static async open(directory: string, deps: EventFileDeps): Promise<EventFile> {
    const path = `${directory}/${eventFileName}`;
    const bytes = await deps.files
      .read(path, 2 * limits.eventFileBytes)
      .catch(harmless('the first event replaces the file'));
    const text = Buffer.from(bytes ?? []).toString();
    deps.log.restore(text.split('\n').flatMap(parsed));
    return new EventFile(path, deps);
  }

  private constructor(path: string, deps: EventFileDeps) {
    this.#path = path;
    this.#deps = deps;
    this.#unsubscribe = deps.log.subscribe((event) => {
      if (this.#waiting.length < limits.eventsKeptMax) this.#waiting.push(event);
      else this.#isStale = true;
      this.#writeSoon();
    });
  }

  /** Removes the keys from the events so far, also in memory. Throws the system's errors. */
  eraseKeys(): Promise<void> {
    const { files, log } = this.#deps;
    return this.#writes.take(() => {
      log.eraseKeys();
      this.#waiting = [];
      // If this write fails, the next one must not append to the old events.
      this.#isStale = true;
      return files.replace(this.#path, linesOf(log.all));
    });
  }

  /** Writes the last events, unless the disk hangs. */
  async close(): Promise<void> {
    this.#unsubscribe();
    this.#isClosed = true;
    const written = this.#writes.take(() => this.#write());
    await within(this.#deps.timers, limits.eventFileCloseMs, written);
  }

  #writeSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    const written = this.#writes.take(() => this.#write());
    void written.then(() => {
      this.#deps.timers.after(limits.eventFilePauseMs, () => {
        this.#isDue = false;
        if (this.#waiting.length > 0 && !this.#isClosed) this.#writeSoon();
      });
    });
  }

  async #write(): Promise<void> {
    const { files, log } = this.#deps;
    const added = this.#waiting;
    if (added.length === 0) return;
    this.#waiting = [];
    try {
      if (this.#isStale) {
        this.#isStale = false;
        await files.replace(this.#path, linesOf(log.all));
      } else if ((await files.append(this.#path, linesOf(added))) >= limits.eventFileBytes) {
        this.#isStale = true;
      }
    } catch {
      this.#isStale = true;
    }
  }
}

function linesOf(events: readonly ThemisEvent[]): Buffer {
  return Buffer.from(events.map((event) => `${JSON.stringify(event)}\n`).join(''));
}

function parsed(line: string): ThemisEvent[] {
  try {
    const { timeMs, level, event, message, node, details } = JSON.parse(line);
    const isTime = typeof timeMs === 'number' && !Number.isNaN(new Date(timeMs).getTime());
    const isText = typeof event === 'string' && typeof message === 'string';
    const isNode = node === null || Number.isInteger(node);
    if (!isTime || !isText || !isNode || !eventLevels.includes(level)) return [];
    return [{ timeMs, level, event, message, node, details: { ...details } }];
  } catch {
    return [];
  }
}
