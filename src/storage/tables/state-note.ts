/**
 * Small files in a state's folder that only save work: sealed blocks (sealed-block.ts) of u64
 * fields. They are written in place and not synced, so one may be lost or torn.
 */
import {
  codeOf,
  type FileRepairListener,
  readU64,
  viewOf,
  writeU64,
} from '../../runtime/base/index.ts';
import { type FileSystem, readSmallFile, withFile, writeWhole } from '../../runtime/io/index.ts';
import { type BlockFormat, checkSeal, type Kernel, sealBlock } from '../../runtime/kernel/index.ts';

export interface FolderFiles {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  /** Receives each repair of a file. Absent where the files are only examined. */
  readonly repaired?: FileRepairListener | undefined;
}

const fieldsAt = 16;
const fieldBytes = 8;
const crcBytes = 4;

/** No fields if the note is missing or damaged. */
export function readStateNote(path: string, format: BlockFormat, files: FolderFiles): number[] {
  const note = readSmallFile(files.fileSystem, path);
  if (note === null || note.length < fieldsAt + crcBytes) return [];
  if (checkSeal(files.kernel, note, format).kind !== 'sound') return [];
  const length = Math.floor((note.length - fieldsAt - crcBytes) / fieldBytes);
  return Array.from({ length }, (_, at) => readU64(viewOf(note), fieldsAt + at * fieldBytes));
}

export function writeStateNote(
  path: string,
  format: BlockFormat,
  fields: readonly number[],
  { fileSystem, kernel }: FolderFiles,
): void {
  const note = new Uint8Array(fieldsAt + fields.length * fieldBytes + crcBytes);
  for (const [at, field] of fields.entries()) {
    writeU64(viewOf(note), fieldsAt + at * fieldBytes, field);
  }
  sealBlock(kernel, note, format);
  try {
    const options = { access: 'read-write', create: fileSystem.stat(path) === null } as const;
    withFile(fileSystem, path, options, (file) => writeWhole(file, note, note.length, 0));
  } catch (error) {
    // A full disk must not end the work that the note would only have saved.
    if (codeOf(error) === undefined) throw error;
  }
}
