/**
 * The file `backup` marks a folder as a backup, and maps each of its large values to the source's,
 * so that the next backup copies none twice.
 *
 *   {"themis":"backup","format":1}
 *   {"store":"9f86d081884c7d659a2feaa0c55ad015"}    the source's id; 0.3.0 and earlier wrote none
 *   {"blob":4294967297,"from":"0100000001000000a1b2c3d4e5f60718"}     a line for each copy
 *   {"complete":1234}                    the last line of a complete one, null while it changes
 *
 * `from` is the number and the nonce in the source's manifest, which are unique. A torn or missing
 * line costs one more copy and nothing else. `complete` is the committed index of the backup: later
 * writes were not made by a backup.
 */
import { messageOf, ThemisError } from '../../runtime/base/index.js';
import { type FileSystem, readWhole, withFile, writeWhole } from '../../runtime/io/index.js';
import { type BlobReference, blobOffset } from '../../storage/state/index.js';

const format = 1;
const header = { themis: 'backup', format };
export const backupName = 'backup';
/**
 * The blob number and the nonce, which are adjacent in a manifest: src/storage/blob/manifest.ts.
 */
const identityBytes = 16;

export class CopiedValues {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #sources = new Map<number, string>();
  #added: string[] = [];
  #completeAt: number | null = null;
  #storeId: string | null = null;

  private constructor(fileSystem: FileSystem, path: string) {
    this.#fileSystem = fileSystem;
    this.#path = path;
  }

  /** Reads or creates the file of a folder. Throws THEMIS_FORMAT_NEWER and system errors. */
  static open(fileSystem: FileSystem, folder: string): CopiedValues {
    const path = `${folder}/${backupName}`;
    const copied = new CopiedValues(fileSystem, path);
    if (fileSystem.stat(path) === null) {
      fileSystem.open(path, { access: 'read-write', create: true }).close();
      copied.#added.push(JSON.stringify(header));
      copied.save();
      fileSystem.syncDirectory(folder);
    } else copied.#read();
    return copied;
  }

  /** The committed index at which the backup was completed; null while it is incomplete. */
  get completeAt(): number | null {
    return this.#completeAt;
  }

  /** The id of the store that was backed up; null if it is unknown. */
  get storeId(): string | null {
    return this.#storeId;
  }

  nameStore(storeId: string): void {
    if (storeId !== this.#storeId) this.#added.push(JSON.stringify({ store: storeId }));
    this.#storeId = storeId;
  }

  /** The `identityOf` of the source value that this is a copy of. */
  sourceOf(copy: BlobReference): string | undefined {
    return this.#sources.get(copy.blob);
  }

  add(blob: number, from: string): void {
    this.#sources.set(blob, from);
    this.#added.push(JSON.stringify({ blob, from }));
  }

  /** Marks the backup as complete at this committed index, or with null as incomplete. */
  complete(committedIndex: number | null): void {
    this.#added.push(JSON.stringify({ complete: committedIndex }));
    this.save();
  }

  /** Appends the added lines durably. */
  save(): void {
    if (this.#added.length === 0) return;
    withFile(this.#fileSystem, this.#path, { access: 'read-write' }, (file) => {
      const bytes = Buffer.from(this.#added.map((line) => `${line}\n`).join(''));
      writeWhole(file, bytes, bytes.length, file.size());
      file.sync();
      this.#added = [];
    });
  }

  #read(): void {
    const text = withFile(this.#fileSystem, this.#path, { access: 'read' }, (file) => {
      const bytes = Buffer.alloc(file.size());
      readWhole(file, bytes, bytes.length, 0);
      return bytes.toString('utf8');
    });
    const [first = '', ...lines] = text.split('\n');
    checkHeader(first, this.#path);
    for (const line of lines) {
      this.#storeId = /^\{"store":"([0-9a-f]+)"\}$/.exec(line)?.[1] ?? this.#storeId;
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

/** Identity of a large value, unique across stores. */
export function identityOf({ manifest }: BlobReference): string {
  return Buffer.from(manifest.slice(blobOffset, blobOffset + identityBytes)).toString('hex');
}
