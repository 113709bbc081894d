/** Takes a small store to LevelDB's last level, which it would need 40 MB or more to reach. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bodyOf } from '../../src/runtime/codec/index.ts';
import { nodeFileSystem } from '../../src/runtime/io/index.ts';
import { portableKernel } from '../../src/runtime/kernel/index.ts';
import { checkLog } from '../../src/storage/tables/leveldb-log.ts';
import { LevelDbVersion, type LiveTable } from '../../src/storage/tables/leveldb-version.ts';
import { logOf } from '../storage/tables/leveldb-log-bytes.ts';

const lastLevel = 6;
/** Tags of an edit's fields. */
const [deletedFile, newFile] = [6, 7];
/** Sequence and type, which follow the key of an entry. */
const trailerBytes = 8;

/**
 * Moves the deepest tables of a closed LevelDB to the last level, by one more edit in its MANIFEST.
 * The addon sizes the levels by the last one, so later writes pass through all of them.
 */
export function deepen(folder: string): void {
  const path = join(folder, readFileSync(join(folder, 'CURRENT'), 'utf8').trim());
  const version = new LevelDbVersion();
  const edits: Buffer[] = [];
  const file = nodeFileSystem().open(path, { access: 'read' });
  checkLog(file, portableKernel, (record) => {
    edits.push(Buffer.from(record));
    version.apply(record);
  });
  file.close();
  // The tables of level 0 may overlap, so they stay.
  const deepest = Math.max(1, ...version.liveTables.map(({ level }) => level));
  const moved = version.liveTables.filter(({ level }) => level === deepest);
  const manifest = Buffer.concat(edits);
  const edit = bodyOf((body) => {
    for (const table of moved) {
      for (const field of [deletedFile, deepest, table.number]) body.varint(field);
      for (const field of [newFile, lastLevel]) body.varint(field);
      body.rest(descriptionOf(table, manifest));
    }
  });
  writeFileSync(path, logOf([...edits, edit]));
}

/** Number, size, first and last entry, as the edit that added the table has them. */
function descriptionOf({ number, bytes, first, last }: LiveTable, manifest: Buffer): Buffer {
  const start = bodyOf((body) => {
    for (const field of [number, bytes, first.length + trailerBytes]) body.varint(field);
    body.rest(first);
  });
  const end = bodyOf((body) => body.blob(Buffer.alloc(last.length + trailerBytes)));
  const at = manifest.indexOf(start);
  return manifest.subarray(at, at + start.length + trailerBytes + end.length);
}
