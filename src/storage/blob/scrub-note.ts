/**
 * The position of the scrub: the file `scrub` in the data folder, two copies of one block
 * (twin-file.ts).
 *
 *   offset  size  field
 *        0     8  magic        "THEMISSC"
 *        8     4  version      1
 *       12     4  checksum     1 = CRC32C
 *       16    16  clusterId
 *       32     8  passMs       wall clock when this pass began, in milliseconds
 *       40     8  after        the last blob that was verified in it; 0 for none
 *       48     8  found        damaged fragments that this pass found so far
 *       56     8  completedMs  wall clock when the last whole pass began; 0 for none
 *       64  4028  damaged      blob and stripe, 8 bytes each, of the known damage; then zero
 *     4092     4  CRC32C of everything before
 *
 * All integers are little-endian. If the note is lost, damaged or from another cluster, the pass
 * starts over, and finds the damage again.
 */
import {
  bufferOf,
  copyRepair,
  type FileRepair,
  readU64,
  viewOf,
  writeU64,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { unchangedFiles } from '../../runtime/io/index.ts';
import { type BlockFormat, checkSeal, type Kernel, sealBlock } from '../../runtime/kernel/index.ts';
import { readTwin, writeTwin } from '../device/index.ts';
import type { TaskContext } from './task-context.ts';

const format: BlockFormat = { magic: 'THEMISSC', version: 1 };

export interface ScrubNote {
  readonly passMs: number;
  readonly after: number;
  readonly found: number;
  readonly completedMs: number;
  /** Absent if no damage is known. */
  readonly damaged?: readonly (readonly [blob: number, stripe: number])[];
}

export interface ScrubNoteLocation {
  /** The data folder. */
  readonly directory: string;
  readonly clusterId: Uint8Array;
}

export function encodeScrubNote(
  kernel: Kernel,
  clusterId: Uint8Array,
  note: ScrubNote,
): Uint8Array {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(clusterId, 16);
  writeU64(view, 32, note.passMs);
  writeU64(view, 40, note.after);
  writeU64(view, 48, note.found);
  writeU64(view, 56, note.completedMs);
  for (const [i, field] of (note.damaged ?? []).flat().entries()) writeU64(view, 64 + 8 * i, field);
  sealBlock(kernel, block, format);
  return block;
}

/** Null for anything but a sound note of this version and cluster. */
export function decodeScrubNote(
  kernel: Kernel,
  clusterId: Uint8Array,
  block: Uint8Array,
): ScrubNote | null {
  const isSound =
    block.length === limits.blockBytes &&
    checkSeal(kernel, block, format).kind === 'sound' &&
    bufferOf(block.subarray(16, 32)).equals(clusterId);
  if (!isSound) return null;
  const view = viewOf(block);
  const damaged = Array.from({ length: limits.notedStripesMax }, (_, i) => {
    return [readU64(view, 64 + 16 * i), readU64(view, 72 + 16 * i)] as const;
  }).filter(([blob]) => blob > 0);
  return {
    ...(damaged.length > 0 && { damaged }),
    passMs: readU64(view, 32),
    after: readU64(view, 40),
    found: readU64(view, 48),
    completedMs: readU64(view, 56),
  };
}

/** Runs in a compute thread. `note` is null if there is no usable one. */
export function readScrubNote(
  place: ScrubNoteLocation & { readonly isReadOnly?: boolean },
  context: TaskContext,
): { note: ScrubNote | null; repair: FileRepair | null } {
  const { fileSystem, kernel } = context;
  const files = place.isReadOnly === true ? unchangedFiles(fileSystem) : fileSystem;
  const read = readTwin(files, pathOf(place), (copy) =>
    decodeScrubNote(kernel, place.clusterId, copy),
  );
  const path = pathOf(place);
  if (read.kind === 'absent') return { note: null, repair: null };
  if (read.kind === 'valid') {
    return { note: read.value, repair: read.repaired ? copyRepair('device', path) : null };
  }
  const what = 'it is damaged; the scrub starts over, and writes it again';
  return { note: null, repair: { kind: 'device', path, what } };
}

/** Runs in a compute thread; durable when it returns. Throws the system's errors. */
export function writeScrubNote(
  { place, note }: { readonly place: ScrubNoteLocation; readonly note: ScrubNote },
  context: TaskContext,
): null {
  const block = encodeScrubNote(context.kernel, place.clusterId, note);
  writeTwin(context.fileSystem, pathOf(place), block);
  return null;
}

function pathOf({ directory }: ScrubNoteLocation): string {
  return `${directory}/scrub`;
}
