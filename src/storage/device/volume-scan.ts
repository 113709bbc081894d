/**
 * Finds the fragments of a volume without its index.
 *
 * The scan skips from each fragment to its end. Where it finds no valid header of this volume, it
 * tests every following block until it does: a damaged header costs only its own fragment, and
 * stale bytes of a recycled file cost only time. Data is not verified.
 */
import { bufferOf, ThemisError, viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileHandle, readWhole, unlessRefused } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import {
  decodeFragment,
  type FragmentHeader,
  fragmentFootprint,
  looksLikeFragment,
} from './fragment.ts';
import { type ListedFragment, listOf } from './fragment-list.ts';
import type { Scratch } from './scratch.ts';
import { volumeDataOffset } from './volume.ts';

/** Bytes that are read at once. */
const windowBytes = 4 << 20;

/** Reading through a shorter fragment is faster than skipping it. */
const longBytes = 1 << 20;

export interface ScannedVolume {
  readonly rows: Uint32Array;
  /** End of the last fragment. */
  readonly end: number;
}

export interface VolumeScanDeps {
  readonly handle: FileHandle;
  readonly kernel: Kernel;
  readonly clusterId: Uint8Array;
  /** The volume number in the file name. */
  readonly number: number;
  /** Read buffer. */
  readonly scratch: Scratch;
}

/**
 * Throws THEMIS_FORMAT_NEWER at a fragment that a later version wrote, and the system's errors. A
 * block that cannot be read (EIO) counts as damaged.
 */
export function scanVolume(deps: VolumeScanDeps): ScannedVolume {
  const { handle } = deps;
  const size = handle.size();
  const found: ListedFragment[] = [];
  const window = new Window(handle, deps.scratch.take(windowBytes));
  let end = volumeDataOffset;
  // Read one block at a time while skipping long fragments; otherwise a whole window.
  let ahead: number = limits.blockBytes;
  for (let at = volumeDataOffset; at + limits.blockBytes <= size;) {
    const start = window.offsetOf(at, ahead);
    const header = start < 0 ? null : headerAt(window.bytes, start, deps);
    const behind = header === null ? size + 1 : at + fragmentFootprint(header.bytes);
    if (header === null || behind > size) {
      at += limits.blockBytes;
      ahead = windowBytes;
      continue;
    }
    const { blob, stripe, number, bytes, digest } = header;
    found.push({ blob, stripe, number, offset: at, bytes, digest });
    ahead = behind - at < longBytes ? windowBytes : limits.blockBytes;
    at = behind;
    end = behind;
  }
  return { rows: listOf(found), end };
}

/** The sound header of a fragment of this volume at `start`, or null. */
export function headerAt(
  bytes: Uint8Array,
  start: number,
  deps: Pick<VolumeScanDeps, 'kernel' | 'clusterId' | 'number'>,
): FragmentHeader | null {
  if (!looksLikeFragment(viewOf(bytes), start)) return null;
  const decoded = decodeFragment(deps.kernel, bytes, start);
  if (decoded.kind === 'newer') {
    const message = `Volume ${deps.number} has fragments of format ${decoded.version}; open it with a newer Themis.`;
    throw new ThemisError('THEMIS_FORMAT_NEWER', message);
  }
  if (decoded.kind === 'bad' || decoded.header.volume !== deps.number) return null;
  const { header } = decoded;
  return bufferOf(header.clusterId).equals(deps.clusterId) ? header : null;
}

/** The part of the file that was read last. */
class Window {
  readonly bytes: Uint8Array;
  readonly #handle: FileHandle;
  #position = 0;
  #length = 0;

  constructor(handle: FileHandle, bytes: Uint8Array) {
    this.#handle = handle;
    this.bytes = bytes;
  }

  /** Where the block at `position` lies in `bytes`; -1 when it cannot be read. */
  offsetOf(position: number, ahead: number): number {
    const offset = position - this.#position;
    if (offset >= 0 && offset + limits.blockBytes <= this.#length) return offset;
    this.#position = position;
    this.#length = this.#read(position, ahead);
    if (this.#length < limits.blockBytes) this.#length = this.#read(position, limits.blockBytes);
    return this.#length < limits.blockBytes ? -1 : 0;
  }

  #read(position: number, length: number): number {
    return unlessRefused(() => readWhole(this.#handle, this.bytes, length, position), 'EIO') ?? 0;
  }
}
