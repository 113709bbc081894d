/**
 * Recently written keys and their versions, in memory. A transaction validates its reads against
 * them within one tick, instead of reading them again.
 *
 *   versions   ... 41  42  43  43  44 ...     ascending
 *                    ^ oldest transaction      needs the writes after its version
 *
 * Writes are recorded only while a transaction is open. The memory is bounded: the oldest writes
 * are dropped, and a transaction that began before them has to retry.
 *
 * Expiries that a turn has held up take effect with its commit (participant/leader-turns.ts). They
 * count as a write of the turn's ranges at that version.
 */
import { assert } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { PendingIndex, PendingKey } from '../../../storage/state/index.ts';
import { isInSpans, joined, type KeySpan, nameOf, overlaps } from './key-span.ts';

export interface Reads {
  readonly keys: Iterable<string>;
  readonly spans: readonly KeySpan[];
}

/** The open transactions that began at one version. */
export interface Reader {
  /** Their reads include all writes up to this version. */
  readonly version: number;
  /** Number of these transactions that are still open. */
  open: number;
}

type PendingWrites = Pick<PendingIndex, 'releasedVersion' | 'writesBetween'>;

/** Ranges in which values expired with the commit of `version`. */
interface ExpiredRanges {
  readonly version: number;
  /** In ascending order, without overlap. */
  readonly spans: readonly KeySpan[];
}

/** Memory overhead of a recorded write, in addition to its key. */
const entryBytes = 96;

/**
 * Invariants:
 * - Writes, expired ranges and readers are each in ascending order of version.
 * - `#bytes` counts exactly the writes from index `#first` on.
 * - `#newest` covers every write after `floor`, and nothing is recorded without a reader.
 */
export class RecentWrites {
  readonly #bytesMax: number;
  readonly #newest = new Map<string, number>();
  #keys: string[] = [];
  #versions: number[] = [];
  #first = 0;
  #bytes = 0;
  #expired: ExpiredRanges[] = [];
  /** Writes up to this version may be missing here. */
  #droppedVersion = 0;
  /** In ascending order of version. */
  #readers: Reader[] = [];

  constructor(bytesMax: number = limits.recentWritesBytesMax) {
    this.#bytesMax = bytesMax;
  }

  /** False while no transaction is open: then `add` need not be called. */
  get isRecording(): boolean {
    return this.#readers.length > 0;
  }

  /** Every write after this version is recorded. */
  get floor(): number {
    return Math.max(this.#droppedVersion, this.#readers[0]?.version ?? Number.POSITIVE_INFINITY);
  }

  get size(): number {
    return this.#keys.length - this.#first;
  }

  checkInvariants(): void {
    assert(this.isRecording || this.size === 0, 'writes are recorded only for open transactions');
    let before = -1;
    for (const { version, open } of this.#readers) {
      assert(open > 0 && version > before, 'open readers are in the order of versions');
      before = version;
    }
    const { floor } = this;
    let bytes = 0;
    before = -1;
    for (let at = this.#first; at < this.#keys.length; at++) {
      const name = this.#keys[at] as string;
      const version = this.#versions[at] as number;
      assert(version >= before, 'writes are recorded in the order of versions');
      const isCovered = version <= floor || (this.#newest.get(name) ?? 0) >= version;
      assert(isCovered, 'a recorded write is found by its key');
      bytes += name.length + entryBytes;
      before = version;
    }
    assert(bytes === this.#bytes, 'the memory of the recorded writes is counted');
    assert(this.#newest.size <= this.size, 'a dropped write leaves no key');
    before = -1;
    for (const { version } of this.#expired) {
      assert(version >= before, 'expired ranges are in the order of versions');
      before = version;
    }
  }

  /** Registers a transaction that reads at `version`. Versions must not decrease between calls. */
  begin(version: number): Reader {
    const last = this.#readers.at(-1);
    if (last?.version === version) {
      last.open++;
      return last;
    }
    assert(last === undefined || last.version < version, 'readers begin in the order of versions');
    const reader = { version, open: 1 };
    this.#readers.push(reader);
    return reader;
  }

  /**
   * `begin` at an earlier version. `pending` supplies the writes since then that were not recorded.
   * If it has dropped some, the transaction has to retry.
   */
  beginEarlier(version: number, pending: PendingWrites): Reader {
    const recordedAfter = this.#readers[0]?.version ?? Number.POSITIVE_INFINITY;
    const lost = Math.min(pending.releasedVersion, recordedAfter);
    if (lost > version) this.#droppedVersion = Math.max(this.#droppedVersion, lost);
    const after = Math.max(version, this.#droppedVersion);
    if (after < recordedAfter) this.#prepend(pending.writesBetween(after, recordedAfter));
    const at = this.#readers.findLastIndex((reader) => reader.version <= version);
    const same = this.#readers[at];
    const reader = same?.version === version ? same : { version, open: 0 };
    if (reader !== same) this.#readers.splice(at + 1, 0, reader);
    reader.open++;
    return reader;
  }

  /** The next `add` restores the bound of the memory. */
  #prepend(writes: readonly PendingKey[]): void {
    if (writes.length === 0) return;
    const names = writes.map(({ key, version }) => {
      const name = nameOf(key);
      this.#newest.set(name, Math.max(version, this.#newest.get(name) ?? 0));
      this.#bytes += name.length + entryBytes;
      return name;
    });
    this.#keys = names.concat(this.#keys.slice(this.#first));
    this.#versions = writes.map(({ version }) => version).concat(this.#versions.slice(this.#first));
    this.#first = 0;
  }

  /** To be called once for each `begin`. */
  end(reader: Reader): void {
    assert(reader.open > 0, 'a reader ends once for each begin');
    reader.open--;
    if (reader.open > 0) return;
    const at = this.#readers.indexOf(reader);
    if (at < 0) return;
    this.#readers.splice(at, 1);
    const [oldest] = this.#readers;
    if (oldest === undefined) this.reset();
    else if (at === 0) {
      this.#dropWhile((version) => version <= oldest.version);
      while ((this.#expired[0]?.version ?? Infinity) <= oldest.version) this.#expired.shift();
    }
  }

  /** Records a proposed write. Versions must not decrease between calls. */
  add(key: Uint8Array, version: number): void {
    assert(version >= (this.#versions.at(-1) ?? 0), 'writes are recorded in the order of versions');
    const name = nameOf(key);
    this.#keys.push(name);
    this.#versions.push(version);
    this.#newest.set(name, version);
    this.#bytes += name.length + entryBytes;
    if (this.#bytes <= this.#bytesMax) return;
    this.#dropWhile((at) => {
      if (this.#bytes <= this.#bytesMax / 2) return false;
      this.#droppedVersion = Math.max(this.#droppedVersion, at);
      return true;
    });
  }

  /** Records that the held expiries in these ranges take effect with the write of `version`. */
  addExpired(spans: readonly KeySpan[], version: number): void {
    if (!this.isRecording) return;
    this.#expired.push({ version, spans: joined(spans) });
    if (this.#expired.length <= limits.expiredRangesMax) return;
    this.#droppedVersion = Math.max(this.#droppedVersion, this.#expired.shift()?.version ?? 0);
  }

  /** Drops everything: no transaction is open, or none of the open ones can commit any more. */
  reset(): void {
    this.#readers = [];
    this.#newest.clear();
    this.#keys = [];
    this.#versions = [];
    this.#first = 0;
    this.#bytes = 0;
    this.#expired = [];
    this.#droppedVersion = 0;
  }

  /** The oldest version since which all of these keys are certainly unchanged. */
  unchangedSince(names: readonly string[]): number {
    let version = this.floor;
    for (const name of names) version = Math.max(version, this.#newest.get(name) ?? 0);
    return this.#expiredAfter(version, { keys: names, spans: [] }) ?? version;
  }

  /** Ignores expired ranges, which change no stored value. */
  isKeyUnwritten(version: number, name: string): boolean {
    return version >= this.#droppedVersion && (this.#newest.get(name) ?? 0) <= version;
  }

  isKeyUnchanged(version: number, name: string): boolean {
    if (this.#expired.length > 0) return this.isUnchanged(version, { keys: [name], spans: [] });
    return this.isKeyUnwritten(version, name);
  }

  /** True when it is certain that no key of `reads` was written after `version`. */
  isUnchanged(version: number, { keys, spans }: Reads): boolean {
    if (version < this.#droppedVersion) return false;
    for (const name of keys) if ((this.#newest.get(name) ?? 0) > version) return false;
    if (this.#expired.length > 0 && this.#expiredAfter(version, { keys, spans }) !== undefined) {
      return false;
    }
    if (spans.length === 0) return true;
    const disjoint = joined(spans);
    for (let at = this.#keys.length - 1; at >= this.#first; at--) {
      if ((this.#versions[at] as number) <= version) return true;
      if (isInSpans(this.#keys[at] as string, disjoint)) return false;
    }
    return true;
  }

  /** The newest version after `version` at which values of `reads` expired, if there is one. */
  #expiredAfter(version: number, reads: Reads): number | undefined {
    for (let at = this.#expired.length - 1; at >= 0; at--) {
      const { version: expired, spans } = this.#expired[at] as ExpiredRanges;
      if (expired <= version) break;
      if (reads.spans.some((span) => overlaps(spans, span))) return expired;
      for (const name of reads.keys) if (isInSpans(name, spans)) return expired;
    }
    return undefined;
  }

  #dropWhile(isDropped: (version: number) => boolean): void {
    while (this.#first < this.#keys.length) {
      const version = this.#versions[this.#first] as number;
      if (!isDropped(version)) break;
      const name = this.#keys[this.#first] as string;
      if (this.#newest.get(name) === version) this.#newest.delete(name);
      this.#bytes -= name.length + entryBytes;
      this.#first++;
    }
    assert(this.size > 0 || this.#bytes === 0, 'no memory is counted without a write');
    if (this.#first * 2 < this.#keys.length) return;
    this.#keys = this.#keys.slice(this.#first);
    this.#versions = this.#versions.slice(this.#first);
    this.#first = 0;
  }
}
