/**
 * Writes groups of fragments to a volume, and copies fragments from one volume to another. Runs in
 * a device thread; nothing is reported before it is durable, nor a copy before it was read back.
 */
import {
  type FileSystem,
  readWhole,
  SystemError,
  type VectorWrite,
  writeVectorWhole,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { decodeFragment, fragmentFootprint, placeFragment } from './fragment.ts';
import { type ListedFragment, listedFragments, listOf } from './fragment-list.ts';
import { FragmentReader } from './fragment-reader.ts';
import { type FragmentCheck, wholeFragmentProblem } from './judge-fragment.ts';
import type { OpenVolumes } from './open-volumes.ts';
import type { Scratch } from './scratch.ts';
import { volumePath } from './volume.ts';
import type { DeviceLocation } from './volume-files.ts';

export interface WriteGroup {
  readonly volume: number;
  /** Where the first fragment goes; the others follow without a gap. */
  readonly position: number;
  /** The slab, or any page-aligned memory that threads share. */
  readonly memory: Uint8Array;
  /** Offset and length in the memory of each fragment, in pairs; multiples of 4 KiB. */
  readonly pieces: Uint32Array;
}

export interface CopyStep {
  readonly from: number;
  readonly to: number;
  /** Offset in the target volume. */
  readonly position: number;
  /** See fragment-list.ts. */
  readonly rows: Uint32Array;
}

export interface FoundDamage {
  /** Its row in the request. */
  readonly row: number;
  readonly why: string;
}

export interface CopiedFragments {
  /** Rows of the copies as read back, in the order of the originals; damaged ones are omitted. */
  readonly rows: Uint32Array;
  /** End of the last copy. */
  readonly end: number;
  readonly damages: readonly FoundDamage[];
}

export interface VolumeWriterDeps {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  readonly volumes: OpenVolumes;
  readonly setting: DeviceLocation;
  /** Buffer for the copies of one step. */
  readonly copies: Scratch;
  /** Buffer for the fragment that is being verified or scanned. */
  readonly checked: Scratch;
}

export class VolumeWriter {
  readonly #deps: VolumeWriterDeps;

  constructor(deps: VolumeWriterDeps) {
    this.#deps = deps;
  }

  /**
   * Durable when it returns. Throws the system's errors; then the group's state on disk is unknown.
   * `begun`: the result of `writeTogether`, if it was given the group's `vectorOf`.
   */
  append(group: WriteGroup, begun: number | Error = 0): void {
    this.#write(group.volume, this.#place(group), group.position, begun);
  }

  vectorOf(group: WriteGroup): VectorWrite {
    const { volumes, setting } = this.#deps;
    const { handle } = volumes.use(volumePath(setting.path, group.volume), 'write', (one) => one);
    return { handle, sources: this.#place(group), position: group.position };
  }

  /** Sets the volume in the fragments' headers, and returns the fragments. */
  #place({ volume, memory, pieces }: WriteGroup): Uint8Array[] {
    const sources: Uint8Array[] = [];
    for (let i = 0; i < pieces.length; i += 2) {
      const offset = pieces[i] as number;
      placeFragment(this.#deps.kernel, memory, offset, volume);
      sources.push(memory.subarray(offset, offset + (pieces[i + 1] as number)));
    }
    return sources;
  }

  /**
   * Copies fragments that are verified on the way, and reads the copies back without the cache.
   * Throws the system's errors of the write; an original that cannot be read is a damaged one.
   */
  copy({ from, to, position, rows }: CopyStep): CopiedFragments {
    const originals = listedFragments(rows);
    const room = originals.reduce((sum, { bytes }) => sum + fragmentFootprint(bytes), 0);
    const memory = this.#deps.copies.take(room);
    const damages: FoundDamage[] = [];
    const copies: ListedFragment[] = [];
    let length = 0;
    const check = this.#checkerOf(from);
    for (const [row, original] of originals.entries()) {
      const result = check(original);
      if (result.kind !== 'ok') {
        damages.push({ row, why: result.why });
        continue;
      }
      memory.set(result.bytes, length);
      placeFragment(this.#deps.kernel, memory, length, to);
      copies.push({ ...original, offset: position + length });
      length += result.bytes.length;
    }
    if (length > 0) {
      this.#write(to, [memory.subarray(0, length)], position, 0);
      this.#readBack(to, memory.subarray(0, length), position);
      this.#verifyCopies(memory, position, copies);
    }
    return { rows: listOf(copies), end: position + length, damages };
  }

  /** Verifies a fragment in place, bypassing the cache. */
  isSound(volume: number, fragment: ListedFragment): boolean {
    return this.#checkerOf(volume)(fragment).kind === 'ok';
  }

  #write(volume: number, sources: Uint8Array[], position: number, begun: number | Error): void {
    const { volumes, setting } = this.#deps;
    const path = volumePath(setting.path, volume);
    volumes.use(path, 'write', ({ handle, isDirect }) => {
      if (typeof begun !== 'number') throw begun;
      writeVectorWhole(handle, sources, position, begun);
      if (!isDirect) handle.sync();
      // A descriptor stays valid after an unlink, but writes to a removed file are lost.
      if (!handle.isNamed()) throw new SystemError('ENOENT', 'write', path);
    });
  }

  /** Overwrites the memory with the bytes on the disk. */
  #readBack(volume: number, memory: Uint8Array, position: number): void {
    const { volumes, setting } = this.#deps;
    memory.fill(0);
    volumes.use(volumePath(setting.path, volume), 'check', ({ handle }) =>
      readWhole(handle, memory, memory.length, position),
    );
  }

  #verifyCopies(memory: Uint8Array, position: number, copies: readonly ListedFragment[]): void {
    const { kernel, setting } = this.#deps;
    for (const copy of copies) {
      const at = copy.offset - position;
      const decoded = decodeFragment(kernel, memory, at);
      const isSame =
        decoded.kind === 'valid' &&
        decoded.header.digest === copy.digest &&
        wholeFragmentProblem(kernel, memory, at, copy.bytes) === null;
      if (!isSame) throw new SystemError('EIO', 'read', setting.path);
    }
  }

  /** The bytes of a result are valid until the next check. No file stays open between checks. */
  #checkerOf(volume: number): (fragment: ListedFragment) => FragmentCheck {
    const { fileSystem, kernel, setting, checked: scratch } = this.#deps;
    const { clusterId } = setting;
    const path = volumePath(setting.path, volume);
    const reader = new FragmentReader({ fileSystem, kernel, clusterId, scratch });
    return (fragment) => {
      const place = { path, offset: fragment.offset, bytes: fragmentFootprint(fragment.bytes) };
      return reader.checkOrThrow(place, fragment);
    };
  }
}
