/**
 * Names the data folder that owns a folder outside it: the file `owner` of a device, and
 * `.themis-owner` in the target of a symbolic link. It is a twin file (twin-file.ts).
 *
 *   offset  size  field
 *        0     8  magic         "THEMISOW"
 *        8     4  version       1
 *       12     4  checksum      1 = CRC32C
 *       16     4  textBytes
 *       20        OwnerRecord as JSON; then zeros
 *     last     4  CRC32C of everything before, where the copy ends on a block of 4 KiB
 */
import { alignUp, bufferOf, viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileSystem, type FolderMark, unchangedFiles } from '../../runtime/io/index.ts';
import { type BlockFormat, type Kernel, sealBlock } from '../../runtime/kernel/index.ts';
import { isSound, readTwin, writeTwin } from './twin-file.ts';

export const ownerName = 'owner';

const format: BlockFormat = { magic: 'THEMISOW', version: 1 };
const textOffset = 20;

export interface OwnerFiles {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
}

export interface OwnerRecord {
  readonly owner: FolderMark;
  /** The folder that has this record. */
  readonly owned: FolderMark;
  /**
   * Rises with each write, in the owner's table of devices first. So a table with a lower number
   * is an outdated copy. 0 in the target of a link.
   */
  readonly sequence: number;
  /** Another copy of the data folder may need the blobs up to this one, until a takeover. */
  readonly keptUpTo: number;
}

/** Null if it is missing or damaged. Writes nothing. Throws THEMIS_FORMAT_NEWER, system errors. */
export function readOwner(files: OwnerFiles, path: string): OwnerRecord | null {
  return inspectOwner(files, path).record;
}

/** Like `readOwner`. `isDamaged`: one or both copies in the file are damaged. */
export function inspectOwner({ fileSystem, kernel }: OwnerFiles, path: string) {
  const read = readTwin(unchangedFiles(fileSystem), path, (copy): OwnerRecord | null => {
    if (!isSound(kernel, copy, format, path)) return null;
    const textEnd = textOffset + viewOf(copy).getUint32(16, true);
    return JSON.parse(bufferOf(copy).toString('utf8', textOffset, textEnd));
  });
  if (read.kind === 'valid') return { record: read.value, isDamaged: read.repaired };
  return { record: null, isDamaged: read.kind === 'damaged' };
}

/** Durable when it returns. */
export function writeOwner(files: OwnerFiles, path: string, record: OwnerRecord): void {
  const text = Buffer.from(JSON.stringify(record));
  const copy = new Uint8Array(alignUp(textOffset + text.length + 4, limits.blockBytes));
  viewOf(copy).setUint32(16, text.length, true);
  copy.set(text, textOffset);
  sealBlock(files.kernel, copy, format);
  writeTwin(files.fileSystem, path, copy);
}
