/**
 * Journals of all groups into the node's one log: records go into its ring in the order in which
 * the replicas wrote them. What finds no room waits here, and so does what follows a promise for
 * which the ballot ceiling is raised first.
 */
import { isThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import {
  type Ballot,
  ceilingFor,
  type JournalRecord,
  recordBytes,
  writeRecord,
} from '../../consensus/index.js';
import type { Kernel } from '../../kernel/index.js';
import type { Log } from '../../wal/index.js';

export interface JournalQueueOptions {
  readonly log: Log;
  readonly kernel: Kernel;
  /** Ballots below it may be promised. */
  readonly ballotCeiling: Ballot;
  /** Bytes that may wait before the node takes nothing more in. */
  readonly waitingBytesMax?: number | undefined;
  /** The disk has no room for the log. */
  readonly full: () => void;
  /** The log has ended. */
  readonly failed: (error: unknown) => void;
}

interface QueuedRecord {
  readonly stream: number;
  readonly sequence: number;
  readonly record: JournalRecord;
  readonly bytes: number;
}

export class JournalQueue {
  readonly #options: JournalQueueOptions;
  readonly #waitingBytesMax: number;
  #waiting: QueuedRecord[] = [];
  #waitingBytes = 0;
  #ballotCeiling: Ballot;
  #raising = false;
  #isEnded = false;

  constructor(options: JournalQueueOptions) {
    this.#options = options;
    this.#waitingBytesMax = options.waitingBytesMax ?? limits.journalWaitingBytesMax;
    this.#ballotCeiling = options.ballotCeiling;
  }

  /** True while so much waits that nothing more may be taken in. */
  get isFull(): boolean {
    return this.#waitingBytes >= this.#waitingBytesMax;
  }

  /** True while something waits here. */
  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  append(stream: number, sequence: number, record: JournalRecord): void {
    const bytes = recordBytes(record);
    if (this.#waiting.length === 0 && this.#write({ stream, sequence, record, bytes })) return;
    this.#waiting.push({ stream, sequence, record, bytes });
    this.#waitingBytes += bytes;
  }

  /** The ring may have room again: writes what waits, in order. */
  flush(): void {
    let written = 0;
    for (const waiting of this.#waiting) {
      if (!this.#write(waiting)) break;
      this.#waitingBytes -= waiting.bytes;
      written++;
    }
    if (written > 0) this.#waiting.splice(0, written);
  }

  /** Nothing is written any more. */
  end(): void {
    this.#isEnded = true;
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  #write({ stream, sequence, record, bytes }: QueuedRecord): boolean {
    if (this.#isEnded) return true;
    if (this.#raising || this.#mustRaise(record)) return false;
    const { log, kernel } = this.#options;
    const offset = this.#reserve(bytes);
    if (offset < 0) return false;
    writeRecord(record, log.memory, offset, kernel);
    log.append(stream, sequence, ballotOf(record), bytes);
    return true;
  }

  #reserve(bytes: number): number {
    try {
      return this.#options.log.reserve(bytes);
    } catch (error) {
      if (isThemisError(error, 'THEMIS_DISK_FULL')) this.#options.full();
      else this.#fail(error);
      return -1;
    }
  }

  /** Does the record promise a ballot that the superblock does not allow yet? It is raised then. */
  #mustRaise(record: JournalRecord): boolean {
    if (record.type !== 'promise' && record.type !== 'base') return false;
    if (record.promised < this.#ballotCeiling) return false;
    this.#raising = true;
    this.#raise(record.promised).catch((error: unknown) => this.#fail(error));
    return true;
  }

  async #raise(ballot: Ballot): Promise<void> {
    this.#ballotCeiling = await this.#options.log.raiseBallotCeiling(ceilingFor(ballot));
    this.#raising = false;
    this.flush();
  }

  #fail(error: unknown): void {
    if (this.#isEnded) return;
    this.end();
    this.#options.failed(error);
  }
}

/** What the log's own record names: for people who look at it. */
function ballotOf(record: JournalRecord): Ballot {
  switch (record.type) {
    case 'promise':
    case 'base':
      return record.promised;
    case 'accept':
    case 'repair':
      return record.block.lastBallot;
  }
}
