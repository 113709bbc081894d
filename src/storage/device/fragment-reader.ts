/**
 * Reads and verifies fragments in a thread. The header must be valid, name the requested fragment
 * and carry the expected digest (from the manifest or the index), and every block read must match
 * its checksum in the header's table.
 *
 * Any result but `ok` may also mean that the fragment was moved or deleted after it was located:
 * locate it again, and trust the result only if the place is unchanged.
 */
import { alignUp, codeOf, messageOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type FileSystem,
  isWindows,
  readDamaged,
  readVectorWhole,
  readWhole,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { damagedBlock, fragmentHeaderBytes } from './fragment.ts';
import {
  damaged,
  type ExpectedFragment,
  expectedHeader,
  type FragmentCheck,
  type FragmentFailure,
  judgeFragment,
} from './judge-fragment.ts';
import { OpenVolumes } from './open-volumes.ts';
import { Scratch } from './scratch.ts';

/** Where a thread finds a fragment. */
export interface VolumeExtent {
  /** Path of the volume file. */
  readonly path: string;
  /** Offset of the fragment's header in the file. */
  readonly offset: number;
  /** Size on the device: header, data, zeros. */
  readonly bytes: number;
}

export type FragmentRead = { readonly kind: 'ok' } | FragmentFailure;

/** A fragment and the location at which it is expected. */
export interface WrittenFragment {
  readonly place: VolumeExtent;
  readonly expected: ExpectedFragment;
}

/** Adds the page-aligned offset in memory to read the fragment to. */
export interface PlacedFragment extends WrittenFragment {
  readonly at: number;
}

export interface FragmentReaderDeps {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  readonly clusterId: Uint8Array;
  /** Memory for checks; the reader's own when absent. */
  readonly scratch?: Scratch;
}

const ok: FragmentRead = { kind: 'ok' };

export class FragmentReader {
  readonly #deps: Pick<FragmentReaderDeps, 'kernel' | 'clusterId'>;
  readonly #volumes: OpenVolumes;
  readonly #scratch: Scratch;
  readonly #header = new Uint8Array(fragmentHeaderBytes);

  constructor({ fileSystem, kernel, clusterId, scratch }: FragmentReaderDeps) {
    this.#scratch = scratch ?? new Scratch();
    this.#deps = { kernel, clusterId };
    // A thread's reader outlives the store, and Windows moves no folder with an open file.
    this.#volumes = new OpenVolumes(fileSystem, isWindows ? 0 : limits.openVolumesMax);
  }

  /**
   * Reads bytes [from, to) of the fragment's data to target[targetOffset ...] and verifies them.
   * `from` is the start of a block, `to` the end of one. Unless the result is `ok`, the bytes in
   * the target are undefined.
   */
  read(
    place: VolumeExtent,
    expected: ExpectedFragment,
    range: { readonly from: number; readonly to: number },
    target: Uint8Array,
    targetOffset: number,
  ): FragmentRead {
    return this.#reopening(place, () => {
      const { from, to } = range;
      const data = target.subarray(targetOffset, targetOffset + to - from);
      const came = this.#volumes.use(place.path, 'read', ({ handle }) => {
        if (from === 0) return readVectorWhole(handle, [this.#header, data], place.offset);
        const header = readWhole(handle, this.#header, fragmentHeaderBytes, place.offset);
        const start = place.offset + fragmentHeaderBytes + from;
        return header + readWhole(handle, data, data.length, start);
      });
      if (came < fragmentHeaderBytes + data.length)
        return damaged('the volume ends before it does');
      const header = expectedHeader(this.#deps, this.#header, 0, expected);
      if (header.kind !== 'valid') return header;
      const found = { bytes: target, at: targetOffset };
      const block = damagedBlock(this.#deps.kernel, this.#header, 0, found, range);
      return block < 0 ? ok : damaged(`block ${block} has another checksum`);
    });
  }

  /**
   * Reads the whole fragment, bypassing the page cache, and verifies all of it, the zeros at its
   * end included. The bytes (header and data) are valid until the next call.
   */
  check(place: VolumeExtent, expected: ExpectedFragment): FragmentCheck {
    return this.#caught(place.path, () => this.checkOrThrow(place, expected));
  }

  /**
   * Like `check`, but throws system errors other than EIO, to separate a bad block from a bad
   * device.
   */
  checkOrThrow(place: VolumeExtent, expected: ExpectedFragment): FragmentCheck {
    const scratch = this.#scratch.take(alignUp(place.bytes, limits.blockBytes));
    return this.#checkIn(scratch, place, expected);
  }

  /**
   * `check` for many fragments, each read to its place in the target, header included. Adjacent
   * fragments share one read, since a small read takes as long; one that fails is checked again
   * alone. Results are in the order of the fragments; where one is not `ok`, its bytes in the
   * target are undefined.
   */
  checkMany(fragments: readonly PlacedFragment[], target: Uint8Array): FragmentCheck[] {
    const results = fragments.map((): FragmentCheck | null => null);
    for (const run of adjoining(fragments)) {
      if (run.length === 1) continue;
      const together = run.map((i) => fragments[i] as PlacedFragment);
      if (!this.#readRun(together, target)) continue;
      for (const i of run) {
        const { place, expected, at } = fragments[i] as PlacedFragment;
        const found = { bytes: target, at, length: place.bytes };
        results[i] = judgeFragment(this.#deps, found, expected);
      }
    }
    return results.map((result, i) =>
      result?.kind === 'ok' ? result : this.#checkInto(fragments[i] as PlacedFragment, target),
    );
  }

  /** Verifies written fragments on the disk; see `checkMany`. */
  readBack(fragments: readonly PlacedFragment[], target: Uint8Array): FragmentRead[] {
    for (const { at, place } of fragments) spoil(target, at, at + place.bytes);
    return this.checkMany(fragments, target).map((check) => (check.kind === 'ok' ? ok : check));
  }

  /** Like `readBack`, but into the reader's own buffer. */
  verify(fragments: readonly WrittenFragment[]): FragmentRead[] {
    let bytes = 0;
    const placed = fragments.map((fragment): PlacedFragment => {
      const at = bytes;
      bytes += fragment.place.bytes;
      return { ...fragment, at };
    });
    return this.readBack(placed, this.#scratch.take(bytes));
  }

  close(): void {
    this.#volumes.close();
  }

  /** Reads adjacent fragments at once; false if that fails. */
  #readRun(run: readonly PlacedFragment[], target: Uint8Array): boolean {
    const { path, offset } = (run[0] as PlacedFragment).place;
    const parts = run.map(({ place, at }) => target.subarray(at, at + place.bytes));
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    const came = this.#caught(path, () =>
      this.#volumes.use(path, 'check', ({ handle }) => readVectorWhole(handle, parts, offset)),
    );
    return came === bytes;
  }

  #checkInto({ place, expected, at }: PlacedFragment, target: Uint8Array): FragmentCheck {
    const room = target.subarray(at, at + place.bytes);
    return this.#caught(place.path, () => this.#checkIn(room, place, expected));
  }

  #checkIn(room: Uint8Array, place: VolumeExtent, expected: ExpectedFragment): FragmentCheck {
    const isWhole = this.#volumes.use(place.path, 'check', ({ handle }) =>
      readDamaged(handle, room, room.length, place.offset),
    );
    if (!isWhole) return damaged('it cannot be read whole');
    return judgeFragment(this.#deps, { bytes: room, at: 0, length: place.bytes }, expected);
  }

  /** An open descriptor may refer to a replaced file; the read then reopens it. */
  #reopening(place: VolumeExtent, read: () => FragmentRead): FragmentRead {
    const wasOpen = this.#volumes.has(place.path, 'read');
    const result = this.#caught(place.path, read);
    if (result.kind === 'ok' || !wasOpen) return result;
    this.#volumes.forget(place.path);
    return this.#caught(place.path, read);
  }

  #caught<T>(path: string, read: () => T | FragmentFailure): T | FragmentFailure {
    try {
      return read();
    } catch (error) {
      const code = codeOf(error);
      if (code === undefined || code === 'THEMIS_ASSERTION') throw error;
      return { kind: 'failed', code, why: `${path} cannot be read (${messageOf(error)})` };
    }
  }
}

/** Corrupts each page, so that the written bytes still in memory cannot pass for bytes read. */
function spoil(bytes: Uint8Array, from: number, to: number): void {
  for (let at = from; at < to; at += limits.blockBytes) bytes[at] = ~(bytes[at] as number);
}

/** Indexes of adjacent fragments, in runs of at most checkedBytesMax, or one alone. */
function adjoining(fragments: readonly PlacedFragment[]): number[][] {
  const placeOf = (i: number): VolumeExtent => (fragments[i] as PlacedFragment).place;
  const order = [...fragments.keys()].sort((a, b) => {
    const [one, other] = [placeOf(a), placeOf(b)];
    if (one.path !== other.path) return one.path < other.path ? -1 : 1;
    return one.offset - other.offset;
  });
  const runs: number[][] = [];
  let run: number[] = [];
  let bytes = 0;
  let end: VolumeExtent | null = null;
  for (const i of order) {
    const place = placeOf(i);
    const isNext = end?.path === place.path && end.offset + end.bytes === place.offset;
    if (!isNext || bytes + place.bytes > limits.checkedBytesMax) {
      run = [];
      bytes = 0;
      runs.push(run);
    }
    run.push(i);
    bytes += place.bytes;
    end = place;
  }
  return runs;
}
