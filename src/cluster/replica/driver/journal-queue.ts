/**
 * Appends the journals of all groups to the node's log, in the order in which the replicas wrote
 * them. Records wait here while the ring is full, or while the superblock is raised for a record:
 * its ballot ceiling for a promise, and its version for the first short command.
 */

import {
  type Ballot,
  ceilingFor,
  type EntryBlock,
  type JournalRecord,
  recordBytes,
  writeRecord,
} from '../../../protocols/consensus/index.ts';
import { assert, isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { type Log, superblockVersions } from '../../../storage/wal/index.ts';

export interface JournalQueueOptions {
  readonly log: Log;
  readonly kernel: Kernel;
  /** Ballots below it may be promised. */
  readonly ballotCeiling: Ballot;
  /** Absent if the commands are not those of a store. */
  readonly hasShortCommand?: ((block: EntryBlock) => boolean) | undefined;
  /** Bytes that may wait before the node refuses new entries. */
  readonly waitingBytesMax?: number | undefined;
  /** Called when the log refuses a record for lack of space. */
  readonly full: () => void;
  /** Whether the log must accept records on a full disk, as it does deletes. Default: never. */
  readonly countsAsDeletes?: () => boolean;
  /** Called when the log has failed. */
  readonly failed: (error: unknown) => void;
}

interface QueuedRecord {
  readonly stream: number;
  readonly sequence: number;
  readonly record: JournalRecord;
  readonly bytes: number;
}

/**
 * Invariants: records reach the log in the order of `append`; no promise at or above the durable
 * ballot ceiling is written, and no short command before the superblock's version allows it;
 * `#waitingBytes` is the size of `#waiting`.
 */
export class JournalQueue {
  readonly #options: JournalQueueOptions;
  readonly #waitingBytesMax: number;
  #waiting: QueuedRecord[] = [];
  #waitingBytes = 0;
  #ballotCeiling: Ballot;
  /** A lower bound of the superblock's durable version. */
  #version: number = superblockVersions.first;
  #raising = false;
  #isEnded = false;

  constructor(options: JournalQueueOptions) {
    this.#options = options;
    this.#waitingBytesMax = options.waitingBytesMax ?? limits.journalWaitingBytesMax;
    this.#ballotCeiling = options.ballotCeiling;
  }

  /** Whether the node must refuse new entries. */
  get isOverloaded(): boolean {
    return this.#waitingBytes >= this.#waitingBytesMax;
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  append(stream: number, sequence: number, record: JournalRecord): void {
    const bytes = recordBytes(record);
    if (this.#waiting.length === 0 && this.#write({ stream, sequence, record, bytes })) return;
    this.#waiting.push({ stream, sequence, record, bytes });
    this.#waitingBytes += bytes;
  }

  /** Appends waiting records in order, as far as the ring has room. */
  flush(): void {
    let written = 0;
    for (const waiting of this.#waiting) {
      if (!this.#write(waiting)) break;
      this.#waitingBytes -= waiting.bytes;
      written++;
    }
    if (written > 0) this.#waiting.splice(0, written);
    assert(this.#isEnded || this.isWaiting === this.#waitingBytes > 0, 'waiting bytes are counted');
  }

  /** Stops appending. */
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
      return this.#options.log.reserve(bytes, this.#options.countsAsDeletes?.());
    } catch (error) {
      if (isThemisError(error, 'THEMIS_DISK_FULL')) this.#options.full();
      else this.#fail(error);
      return -1;
    }
  }

  /** Whether the superblock must be raised before the record is written; if so, starts that. */
  #mustRaise(record: JournalRecord): boolean {
    if (record.type === 'accept' || record.type === 'repair') {
      if (this.#version >= superblockVersions.shortCommands) return false;
      if (this.#options.hasShortCommand?.(record.block) !== true) return false;
    } else if (record.promised < this.#ballotCeiling) return false;
    this.#raising = true;
    this.#raise(record).catch((error: unknown) => this.#fail(error));
    return true;
  }

  async #raise(record: JournalRecord): Promise<void> {
    const { log } = this.#options;
    if ('promised' in record) {
      const ceiling = ceilingFor(record.promised);
      this.#ballotCeiling = await log.raiseInSuperblock('ballotCeiling', ceiling);
    } else this.#version = await log.raiseInSuperblock('version', superblockVersions.shortCommands);
    this.#raising = false;
    this.flush();
  }

  #fail(error: unknown): void {
    if (this.#isEnded) return;
    this.end();
    this.#options.failed(error);
  }
}

/** The ballot in the header of the log record, for diagnosis only. */
function ballotOf(record: JournalRecord): Ballot {
  return 'promised' in record ? record.promised : record.block.lastBallot;
}
