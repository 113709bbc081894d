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
import { constants } from 'node:buffer';
import { messageOf, ThemisError } from '../../runtime/base/index.js';
import type { BackgroundFiles } from '../../runtime/io/index.js';
import { type BlobReference, blobOffset } from '../../storage/state/index.js';

const format = 1;
const header = { themis: 'backup', format };
export const backupName = 'backup';
/**
 * The blob number and the nonce, which are adjacent in a manifest: src/storage/blob/manifest.ts.
 */
const identityBytes = 16;

export class CopiedValues {
  readonly #files: BackgroundFiles;
  readonly #path: string;
  readonly #sources = new Map<number, string>();
  #added: string[] = [];
  #completeAt: number | null = null;
  #storeId: string | null = null;

  private constructor(files: BackgroundFiles, path: string) {
    this.#files = files;
    this.#path = path;
  }

  /** Reads or creates the file of a folder. Throws THEMIS_FORMAT_NEWER and system errors. */
  static async open(files: BackgroundFiles, folder: string): Promise<CopiedValues> {
    const path = `${folder}/${backupName}`;
    const copied = new CopiedValues(files, path);
    const bytes = await files.read(path, constants.MAX_STRING_LENGTH);
    if (bytes === null) await files.replace(path, bytesOf([JSON.stringify(header)]));
    else copied.#parse(Buffer.from(bytes).toString('utf8'));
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
  complete(committedIndex: number | null): Promise<void> {
    this.#added.push(JSON.stringify({ complete: committedIndex }));
    return this.save();
  }

  /** Appends the added lines durably. Await it before any other change. */
  async save(): Promise<void> {
    if (this.#added.length === 0) return;
    await this.#files.append(this.#path, bytesOf(this.#added));
    this.#added = [];
  }

  #parse(text: string): void {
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

function bytesOf(lines: readonly string[]): Buffer {
  return Buffer.from(lines.map((line) => `${line}\n`).join(''));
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
