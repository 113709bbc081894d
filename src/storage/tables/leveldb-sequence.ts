/**
 * The writes in LevelDB's logs, and the search for missing ones by their sequence numbers.
 *
 *   offset  size  field
 *        0     8  sequence number of the first operation
 *        8     4  number of operations
 *       12        operations: type u8 (0 deletion, 1 put) | varint length, key | for a put:
 *                 varint length, value
 *
 * The next write starts with the sum of both. LevelDB replays its logs without comparing them. A
 * power cut can take writes from an older log and leave those of a newer one, because LevelDB syncs
 * the newest log only.
 */
import { ByteReader, viewOf } from '../../runtime/base/index.ts';
import { bodyOf } from '../../runtime/codec/index.ts';
import type { KeyVersion } from './leveldb-block.ts';
import type { TableEntry } from './leveldb-table.ts';

const headerBytes = 12;

/** A write of one operation. */
export function encodeWrite({ key, sequence, isDeletion, value }: TableEntry): Uint8Array {
  return bodyOf((body) => {
    body.u32(sequence % 2 ** 32);
    body.u32(Math.floor(sequence / 2 ** 32));
    body.u32(1);
    body.u8(isDeletion ? 0 : 1);
    body.blob(key);
    if (!isDeletion) body.blob(value);
  });
}

/** The operations of a write whose checksum was verified. */
export function* decodeWrite(record: Uint8Array): Generator<KeyVersion> {
  const reader = new ByteReader('A write of LevelDB', record);
  const first = reader.u64();
  for (let [sequence, end] = [first, first + reader.u32()]; sequence < end; sequence++) {
    const [isDeletion, key] = [!reader.flag(), reader.blob()];
    if (!isDeletion) reader.blob();
    yield { key, sequence, isDeletion };
  }
}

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
