/**
 * Finds missing writes in LevelDB's logs by their sequence numbers.
 *
 *   offset  size  field
 *        0     8  sequence number of the first operation
 *        8     4  number of operations
 *       12        operations
 *
 * The next write starts with the sum of both. LevelDB replays its logs without comparing them. A
 * power cut can take writes from an older log and leave those of a newer one, because LevelDB syncs
 * the newest log only.
 */
import { viewOf } from '../../runtime/base/index.js';

const headerBytes = 12;

export class WriteSequence {
  /** Expected sequence number of the next write; before the first read, an upper bound. */
  #next: number;
  #hasStarted = false;

  /** `lastSequence`: the MANIFEST's newest write. All writes before the logs are in tables. */
  constructor(lastSequence: number) {
    this.#next = lastSequence + 1;
  }

  /** Reads the next record of the logs. Returns why it cannot follow the one before, or null. */
  read(record: Uint8Array): string | null {
    if (record.length < headerBytes) return 'a write without its header';
    const view = viewOf(record);
    const first = Number(view.getBigUint64(0, true));
    const isNext = this.#hasStarted ? first === this.#next : first <= this.#next;
    if (!isNext) return `write ${first} follows, and ${this.#next} is missing`;
    this.#hasStarted = true;
    this.#next = first + view.getUint32(8, true);
    return null;
  }
}
