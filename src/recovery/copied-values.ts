/**
 * The file `backup` of a backup: marks the folder, and says which large value of the source each of
 * its own is a copy of, so that the next backup copies none twice.
 *
 *   {"themis":"backup","format":1}
 *   {"blob":4294967297,"from":"0100000001000000a1b2c3d4e5f60718"}     a line for each copy
 *   {"complete":1234}                    the last line of a whole one, null while it changes
 *
 * `from` is the number and the nonce in the source's manifest, which no other value ever has. A
 * line that a crash cut off, or that was never written, costs one copy and nothing else. `complete`
 * is the committed index of the backup: writes behind it are somebody else's.
 */
import { messageOf, ThemisError } from '../base/index.js';
import { type FileSystem, readWhole, writeWhole } from '../io/index.js';
import { type BlobReference, blobOffset } from '../state/index.js';

const format = 1;
const header = { themis: 'backup', format };
export const backupName = 'backup';
/** Number and nonce follow each other: src/blob/manifest.ts. */
const identityBytes = 16;

export class CopiedValues {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #sources: Map<number, string>;
  #added: string[] = [];
  #completeAt: number | null = null;

  private constructor(fileSystem: FileSystem, path: string, sources: Map<number, string>) {
    this.#fileSystem = fileSystem;
    this.#path = path;
    this.#sources = sources;
  }

  /** Reads the file of a folder, or makes it. Throws THEMIS_FORMAT_NEWER and the system's errors. */
  static open(fileSystem: FileSystem, folder: string): CopiedValues {
    const path = `${folder}/${backupName}`;
    const copied = new CopiedValues(fileSystem, path, new Map());
    if (fileSystem.stat(path) === null) {
      fileSystem.open(path, { access: 'read-write', create: true }).close();
      copied.#added.push(JSON.stringify(header));
      copied.save();
      fileSystem.syncDirectory(folder);
    } else copied.#read();
    return copied;
  }

  /** The committed index with which the backup was whole; null while it is not. */
  get completeAt(): number | null {
    return this.#completeAt;
  }

  /** Which value of the source this is a copy of, as `identityOf` names it. */
  sourceOf(copy: BlobReference): string | undefined {
    return this.#sources.get(copy.blob);
  }

  add(blob: number, from: string): void {
    this.#sources.set(blob, from);
    this.#added.push(JSON.stringify({ blob, from }));
  }

  /** Says that the backup is whole, with this committed index, or that it is not any more. */
  complete(committedIndex: number | null): void {
    this.#added.push(JSON.stringify({ complete: committedIndex }));
    this.save();
  }

  /** Appends what was added; durable when it returns. */
  save(): void {
    if (this.#added.length === 0) return;
    const file = this.#fileSystem.open(this.#path, { access: 'read-write' });
    try {
      const bytes = Buffer.from(this.#added.map((line) => `${line}\n`).join(''));
      writeWhole(file, bytes, bytes.length, file.size());
      file.sync();
      this.#added = [];
    } finally {
      file.close();
    }
  }

  #read(): void {
    const file = this.#fileSystem.open(this.#path, { access: 'read' });
    const bytes = Buffer.alloc(file.size());
    try {
      readWhole(file, bytes, bytes.length, 0);
    } finally {
      file.close();
    }
    const [first = '', ...lines] = bytes.toString('utf8').split('\n');
    checkHeader(first, this.#path);
    for (const line of lines) {
      const known = /^\{"blob":(\d+),"from":"([0-9a-f]{32})"\}$/.exec(line);
      if (known !== null) this.#sources.set(Number(known[1]), known[2] as string);
    }
    const complete = /^\{"complete":(\d+)\}$/.exec(lines.at(-2) ?? '');
    if (complete !== null && lines.at(-1) === '') this.#completeAt = Number(complete[1]);
    // A new line must not continue one that a crash cut off.
    if (lines.at(-1) !== '') this.#added.push('');
  }
}

function checkHeader(line: string, path: string): void {
  let read: unknown;
  try {
    read = JSON.parse(line);
  } catch (error) {
    const message = `${path} is damaged: ${messageOf(error)}. Remove it; the next backup is whole.`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message, error);
  }
  const { themis, format: found } = read as { themis?: unknown; format?: unknown };
  if (themis === header.themis && found === format) return;
  const message = `${path} has format ${String(found)}; this version knows ${format}. Upgrade.`;
  throw new ThemisError('THEMIS_FORMAT_NEWER', message);
}

/** Unique identity of a large value, over all stores. */
export function identityOf({ manifest }: BlobReference): string {
  return Buffer.from(manifest.slice(blobOffset, blobOffset + identityBytes)).toString('hex');
}
