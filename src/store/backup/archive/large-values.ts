/**
 * Large values in an archive. The value of a `blob` operation is a *reference*: 12 digits, the
 * number of the segment that was being written, and then the store's manifest. The value's name is
 * `<those digits>-<identity>`, with 32 digits of the SHA-256 of the manifest.
 *
 *   values/<name>-<index>   in an envelope: 4 MiB of the value; the last part is shorter
 *
 * Part 0 is written last and removed first, so it marks a complete value. A value that the store
 * could not read has a note instead: see lacking-values.ts.
 */
import { createHash } from 'node:crypto';
import { bufferOf, isThemisError, MiB, ThemisError } from '../../../runtime/base/index.ts';
import { type ArchiveObjects, nullIfCorrupt } from './archive-objects.ts';
import { digitsOf } from './segments.ts';

const partBytes = 4 * MiB;
const [segmentDigits, identityDigits] = [12, 32];

/** Large values that are copied concurrently. */
export const largeAtOnce = 8;

export function referenceOf(segment: number, manifest: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(digitsOf(segment)), manifest]);
}

/** False for a bare manifest from the store's log. Its reference follows before the next moment. */
export function isReference(value: Uint8Array): boolean {
  return /^\d{12}$/.test(bufferOf(value).toString('latin1', 0, segmentDigits));
}

export function manifestIn(reference: Uint8Array): Buffer {
  return bufferOf(reference).subarray(segmentDigits);
}

export function identityOfManifest(manifest: Uint8Array): string {
  return createHash('sha256').update(manifest).digest('hex').slice(0, identityDigits);
}

export function valueNameOf(reference: Uint8Array): string {
  const digits = bufferOf(reference).toString('latin1', 0, segmentDigits);
  return `${digits}-${identityOfManifest(manifestIn(reference))}`;
}

/** Returns the bytes of the value. */
export function writeValue(
  archive: ArchiveObjects,
  reference: Buffer,
  chunks: AsyncIterable<Buffer>,
): Promise<number> {
  // A part that exists has the same contents.
  return writeParts(valueNameOf(reference), chunks, (name, part) => archive.write(name, part));
}

/** Replaces the parts that are damaged or missing. Returns the bytes of the value. */
export function repairValue(
  archive: ArchiveObjects,
  valueName: string,
  chunks: AsyncIterable<Buffer>,
): Promise<number> {
  return writeParts(valueName, chunks, async (name, part) => {
    if ((await archive.read(name).catch(nullIfCorrupt)) !== null) return;
    await archive.store.remove(name);
    await archive.write(name, part);
  });
}

async function writeParts(
  name: string,
  chunks: AsyncIterable<Buffer>,
  write: (objectName: string, part: readonly Buffer[]) => Promise<unknown>,
): Promise<number> {
  let first: Buffer[] = [];
  let part: Buffer[] = [];
  let bytes = 0;
  const flush = async (index: number): Promise<void> => {
    if (index > 0) await write(`values/${name}-${index}`, part);
    else first = part;
    part = [];
  };
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + partBytes - (bytes % partBytes));
      part.push(piece);
      at += piece.length;
      bytes += piece.length;
      if (bytes % partBytes === 0) await flush(bytes / partBytes - 1);
    }
  }
  await flush(Math.floor(bytes / partBytes));
  await write(`values/${name}-0`, first);
  return bytes;
}

/** Throws THEMIS_ARCHIVE_CORRUPT, and THEMIS_BLOB_LOST for a value that has only a note. */
export async function* readValue(archive: ArchiveObjects, name: string): AsyncGenerator<Buffer> {
  for (let index = 0; ; index++) {
    const { contents } = await readPart(archive, name, index);
    if (contents.length > 0) yield contents;
    if (contents.length < partBytes) return;
  }
}

async function readPart(archive: ArchiveObjects, name: string, index: number) {
  const read = () => archive.read(`values/${name}-${index}`);
  try {
    return await read();
  } catch (error) {
    if (index > 0 || !isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) throw error;
    // The value may have replaced its note meanwhile.
    if (!(await isLacking(archive, name))) return read();
    const message = `${archive.location} lacks the value ${name}, which its store could not read.`;
    throw new ThemisError('THEMIS_BLOB_LOST', message);
  }
}

export function noteNameOf(name: string): string {
  return `lacking/${name}`;
}

export async function isLacking({ store }: ArchiveObjects, name: string): Promise<boolean> {
  return (await store.has(noteNameOf(name))) && !(await store.has(`values/${name}-0`));
}

/** `name` is that of the value. */
export async function listNotes({ store }: ArchiveObjects) {
  return (await store.list('lacking')).flatMap((name) => {
    const [, segment, identity] = /^(\d{12})-(\w{32})$/.exec(name) ?? [];
    return identity === undefined ? [] : [{ name, identity, segment: Number(segment) }];
  });
}

export async function listValueParts({ store }: ArchiveObjects) {
  return (await store.list('values')).flatMap((listed) => {
    const [, segment, identity, index] = /^(\d{12})-(\w{32})-(\d+)$/.exec(listed) ?? [];
    if (identity === undefined) return [];
    const objectName = `values/${listed}`;
    return [{ objectName, identity, segment: Number(segment), index: Number(index) }];
  });
}
