/** The addon's reader for a store in memory. It reads slices of records, and gives up all else. */
import { compareBytes } from '../../src/runtime/base/index.ts';
import type { Kernel, LevelCalls } from '../../src/runtime/kernel/index.ts';
import { LoopReader, type SliceQuery } from '../../src/storage/state/kv/loop-reader.ts';
import { packedHeaderBytes } from '../../src/storage/state/kv/packed-entries.ts';
import {
  answer,
  queryKeys,
  queryKinds,
  queryStops,
  queryWords,
  wordFields,
} from '../../src/storage/state/kv/query-memory.ts';
import { toUserKey } from '../../src/storage/state/records/state-key.ts';
import {
  currentHeaderBytes,
  isCurrent,
  kindOfRecord,
  recordVersion,
  valueKinds,
} from '../../src/storage/state/records/state-record.ts';

/** The stored entries from `from` up to `to`; null if the store cannot be read. */
export type ReadStored = (from: Uint8Array, to: Uint8Array) => [Uint8Array, Uint8Array][] | null;

const deleted = 0xffff_ffff;

export class MemoryLoopReader extends LoopReader {
  readonly #read: ReadStored;
  readonly #kernel: Kernel;
  /** By the key in latin1; null for a deletion. */
  readonly #overlay = new Map<string, Uint8Array | null>();

  constructor(read: ReadStored, kernel: Kernel) {
    super({} as LevelCalls, 0);
    this.#read = read;
    this.#kernel = kernel;
  }

  override get(): boolean {
    return false;
  }

  override slice(query: SliceQuery): number {
    answer.clear();
    queryWords[wordFields.spentNs] = 0;
    queryWords[wordFields.misses] = 0;
    const entries = query.kind === queryKinds.records ? this.#entries(query) : null;
    if (entries === null) return queryStops.gaveUp;
    for (const [stored, record] of entries) {
      if (answer.count === query.limit) {
        queryKeys.set(stored);
        queryWords[wordFields.nextBytes] = stored.length;
        return queryStops.full;
      }
      const key = toUserKey(stored);
      const isSound =
        isCurrent(this.#kernel, key, record) && recordVersion(record) <= query.version;
      const isPlain = isSound && kindOfRecord(record) === valueKinds.inline;
      if (!isPlain || !answer.add(key, record.subarray(currentHeaderBytes)))
        return queryStops.gaveUp;
    }
    return queryStops.end;
  }

  override addToOverlay(owner: object, entries: Uint8Array): void {
    if (owner !== this.overlayOwner) this.#overlay.clear();
    this.overlayOwner = owner;
    const packed = Buffer.from(entries);
    for (let at = 0; at < packed.length;) {
      const keyEnd = at + packedHeaderBytes + packed.readUInt32LE(at);
      const length = packed.readUInt32LE(at + 4);
      const name = packed.toString('latin1', at + packedHeaderBytes, keyEnd);
      at = length === deleted ? keyEnd : keyEnd + length;
      this.#overlay.set(name, length === deleted ? null : packed.subarray(keyEnd, at));
    }
  }

  override reset(): void {
    this.overlayOwner = null;
    this.#overlay.clear();
  }

  #entries({ from, to, isReverse }: SliceQuery): [Buffer, Uint8Array][] | null {
    const stored = this.#read(from, to);
    if (stored === null) return null;
    const named = stored.map(
      ([key, record]) => [Buffer.from(key).toString('latin1'), record] as const,
    );
    const entries: [Buffer, Uint8Array][] = [];
    for (const [name, record] of new Map([...named, ...this.#overlay])) {
      const key = Buffer.from(name, 'latin1');
      const isInRange = compareBytes(key, from) >= 0 && compareBytes(key, to) < 0;
      if (isInRange && record !== null) entries.push([key, record]);
    }
    return entries.sort(([a], [b]) => (isReverse ? compareBytes(b, a) : compareBytes(a, b)));
  }
}
