/**
 * A marker file beside the state says that it must be rebuilt, because a record failed its checksum
 * in a read. An audit of LevelDB's blocks may miss that: a compaction rewrites a damaged record
 * with a valid block checksum. The rebuild removes the marker, while the store is open or at the
 * next open.
 *
 * `state.doubt` is a StateDamage in JSON:
 *
 *   | field         | example                            |
 *   |---------------|------------------------------------|
 *   | cause         | "damaged", or "unreadable"         |
 *   | tables        | [7]                                |
 *   | isWrongRecord | false                              |
 *   | why           | "The table 000007.ldb is missing." |
 *
 * A marker that a crash has torn or emptied still asks for a rebuild.
 */
import { type FileSystem, readWhole, withFile, writeSmallFile } from '../../../runtime/io/index.ts';
import { type StateDamage, stateDamage } from '../../../storage/tables/index.ts';

const whyLengthMax = 2_000;
/** The rebuild and the audit find any further tables again. */
const tablesMax = 1_000;
const markerBytesMax = 32_768;

function markerPath(directory: string): string {
  return `${directory}/state.doubt`;
}

/** The reason in the marker, or null without one. */
export function readCorruptionMarker(
  fileSystem: FileSystem,
  directory: string,
): StateDamage | null {
  const path = markerPath(directory);
  const stat = fileSystem.stat(path);
  if (stat === null) return null;
  const bytes = Buffer.alloc(Math.min(stat.bytes, markerBytesMax));
  return withFile(fileSystem, path, { access: 'read' }, (file) => {
    const text = bytes.toString('utf8', 0, readWhole(file, bytes, bytes.length, 0));
    return decodeJson(text) ?? stateDamage(text);
  });
}

function decodeJson(text: string): StateDamage | null {
  try {
    const { cause, tables, isWrongRecord, why } = Object(JSON.parse(text));
    const hasCause = cause === 'damaged' || cause === 'unreadable';
    const hasTables = Array.isArray(tables) && tables.every(Number.isSafeInteger);
    if (!hasCause || !hasTables) return null;
    return { cause, tables, isWrongRecord: isWrongRecord === true, why: String(why) };
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Writes the marker durably, unless it exists. */
export function writeCorruptionMarker(
  fileSystem: FileSystem,
  directory: string,
  { cause, tables, isWrongRecord, why }: StateDamage,
): void {
  const path = markerPath(directory);
  if (fileSystem.stat(path) !== null) return;
  const bounded = {
    cause,
    tables: tables.slice(0, tablesMax),
    isWrongRecord,
    why: why.slice(0, whyLengthMax),
  };
  writeSmallFile(fileSystem, path, Buffer.from(JSON.stringify(bounded)));
  fileSystem.syncDirectory(directory);
}

export function removeCorruptionMarker(fileSystem: FileSystem, directory: string): void {
  const path = markerPath(directory);
  if (fileSystem.stat(path) === null) return;
  fileSystem.unlink(path);
  fileSystem.syncDirectory(directory);
}
