/**
 * The file `backup` marks a folder as a backup, and maps each of its large values to the source's,
 * so that the next backup copies none twice.
 *
 *   {"themis":"backup","format":1}
 *   {"store":"9f86d081884c7d659a2feaa0c55ad015"}    the oldest id of the lineage
 *   {"lineage":{"stores":[...],...}}                see lineage.ts; may be absent
 *   {"source":"/var/lib/shop"}                      the folder of that store; may be absent
 *   {"blob":4294967297,"from":"0100000001000000a1b2c3d4e5f60718"}     a line for each copy
 *   {"liveBytes":52428800,"at":1234}     see backup-size.ts; null once an update removes an entry
 *   {"complete":1234}                    the last line of a complete one, null while it changes
 *
 * `from` is the number and the nonce in the source's manifest, which are unique. A torn or missing
 * line costs one more copy and nothing else. `complete` is the committed index of the backup: later
 * writes were not made by a backup. Readers ignore unknown lines, so `liveBytes` counts only while
 * its `at` is that index. A running copy appends lines, and its completion replaces the file.
 */
import { constants } from 'node:buffer';
import { isAbsolute } from 'node:path';
import { messageOf, ThemisError } from '../../runtime/base/index.ts';
import type { BackgroundFiles } from '../../runtime/io/index.ts';
import { type BlobReference, blobOffset } from '../../storage/state/index.ts';
import type { LiveBytes } from './backup-size.ts';
import type { Lineage } from './lineage.ts';

const format = 1;
const header = { themis: 'backup', format };
export const backupName = 'backup';
/**
 * The blob number and the nonce, which are adjacent in a manifest: src/storage/blob/manifest.ts.
 */
const identityBytes = 16;

export interface Completion {
  readonly committedIndex: number;
  readonly lineage: Lineage;
  /** The location of the store. */
  readonly source: string;
  readonly liveBytes: number | null;
}

export class CopiedValues {
  /** The folder of the store, as of the last completion. Null for a cluster of nodes. */
  source: string | null = null;
  readonly #files: BackgroundFiles;
  readonly #path: string;
  #sources = new Map<number, string>();
  /** The copies whose originals this call has seen in the source. */
  readonly #confirmed = new Set<number>();
  #added: object[] = [];
  /** A crash has cut off the last line, which a new line must not continue. */
  #isTorn = false;
  #completeAt: number | null = null;
  #lineage: Lineage = { stores: [], loss: null, isComplete: true };
  #liveBytes: LiveBytes = 'fresh';

  private constructor(files: BackgroundFiles, folder: string) {
    this.#files = files;
    this.#path = `${folder}/${backupName}`;
  }

  /** Reads or creates the file of a folder. Throws THEMIS_FORMAT_NEWER and system errors. */
  static async open(files: BackgroundFiles, folder: string): Promise<CopiedValues> {
    const copied = new CopiedValues(files, folder);
    if (!(await copied.#read())) await files.replace(copied.#path, bytesOf([header]));
    return copied;
  }

  /** Changes nothing in the folder. Null if it has no backup. Throws as `open`. */
  static async find(files: BackgroundFiles, folder: string): Promise<CopiedValues | null> {
    const copied = new CopiedValues(files, folder);
    return (await copied.#read()) ? copied : null;
  }

  /** As of the last completion. Without a line `lineage`, only the first store that wrote it. */
  get lineage(): Lineage {
    return this.#lineage;
  }

  /** The committed index at which the backup was completed; null while it is incomplete. */
  get completeAt(): number | null {
    return this.#completeAt;
  }

  /** As of the open. */
  get liveBytes(): LiveBytes {
    return this.#liveBytes;
  }

  /** The `identityOf` of the source value that this is a copy of. */
  sourceOf(copy: BlobReference): string | undefined {
    return this.#sources.get(copy.blob);
  }

  add(blob: number, from: string): void {
    this.#sources.set(blob, from);
    this.#confirmed.add(blob);
    this.#added.push({ blob, from });
  }

  confirm(copy: BlobReference): void {
    this.#confirmed.add(copy.blob);
  }

  /** Call it after the whole source was read: other originals are deleted, or inline by now. */
  keepConfirmed(): void {
    this.#sources = new Map([...this.#sources].filter(([blob]) => this.#confirmed.has(blob)));
  }

  /** For a copy of the copy `between`: maps its values to the originals of that copy. */
  bypass(between: CopiedValues): void {
    for (const [blob, from] of this.#sources) {
      const original = between.#sources.get(Number(Buffer.from(from, 'hex').readBigUInt64LE()));
      if (original === undefined) this.#sources.delete(blob);
      else this.#sources.set(blob, original);
    }
  }

  /** Marks the backup as incomplete. */
  begin(): Promise<void> {
    this.#added.push({ complete: null });
    return this.save();
  }

  /** Call it before the first removal, which an interrupted call would not count. */
  voidLiveBytes(): Promise<void> {
    this.#added.push({ liveBytes: null });
    return this.save();
  }

  complete({ committedIndex, lineage, source, liveBytes }: Completion): Promise<void> {
    const { stores, loss, isComplete } = lineage;
    const oldest = stores.at(-1);
    const lines = [
      header,
      ...(oldest === undefined ? [] : [{ store: oldest.id }]),
      { lineage: { stores, loss, isComplete } },
      ...(isAbsolute(source) ? [{ source }] : []),
      ...Array.from(this.#sources, ([blob, from]) => ({ blob, from })),
      { liveBytes, at: committedIndex },
      { complete: committedIndex },
    ];
    return this.#files.replace(this.#path, bytesOf(lines));
  }

  /** Appends the added lines durably. Await it before any other change. */
  async save(): Promise<void> {
    if (this.#added.length === 0) return;
    await this.#files.append(this.#path, bytesOf(this.#added, this.#isTorn ? '\n' : ''));
    this.#added = [];
    this.#isTorn = false;
  }

  /** False if there is no file. */
  async #read(): Promise<boolean> {
    const bytes = await this.#files.read(this.#path, constants.MAX_STRING_LENGTH);
    if (bytes === null) return false;
    const [first = '', ...lines] = Buffer.from(bytes).toString('utf8').split('\n');
    checkHeader(first, this.#path);
    let liveAt: string | undefined;
    let complete: string | undefined;
    for (const line of lines) {
      this.#lineage = lineageIn(line, this.#lineage);
      if (sourceLine.test(line)) this.source = JSON.parse(line).source;
      const known = /^\{"blob":(\d+),"from":"([0-9a-f]{32})"\}$/.exec(line);
      if (known !== null) this.#sources.set(Number(known[1]), known[2] as string);
      const live = /^\{"liveBytes":(?:(\d+),"at":(\d+)\}$|null)/.exec(line);
      if (live !== null) [this.#liveBytes, liveAt] = [Number(live[1]) || 'unknown', live[2]];
      if (line !== '') complete = /^\{"complete":(\d+)\}$/.exec(line)?.[1];
      if (complete !== undefined && complete !== liveAt) this.#liveBytes = 'unknown';
    }
    this.#isTorn = lines.at(-1) !== '';
    if (complete !== undefined && !this.#isTorn) this.#completeAt = Number(complete);
    return true;
  }
}

const positionPattern = String.raw`(null|\[((0|[1-9]\d*)(,(0|[1-9]\d*))*)?\])`;
const recordPattern = '(null|"[A-Za-z0-9+/=]*")';
const runsPattern = String.raw`(,"runs":\[(${recordPattern}(,${recordPattern})*)?\])?`;
const storePattern = String.raw`\{"id":"[0-9a-f]+","position":${positionPattern}${runsPattern}\}`;
/** A damaged line is ignored, like any other unknown one. */
const lineageLine = new RegExp(
  String.raw`^\{"lineage":\{"stores":\[(${storePattern}(,${storePattern})*)?\],` +
    String.raw`"loss":(null|"[0-9a-f]+"),"isComplete":(true|false)\}\}$`,
);

const sourceLine = /^\{"source":"([^"\\\p{Cc}]|\\["\\])*"\}$/u;

function lineageIn(line: string, before: Lineage): Lineage {
  if (lineageLine.test(line)) return (JSON.parse(line) as { lineage: Lineage }).lineage;
  const id = /^\{"store":"([0-9a-f]+)"\}$/.exec(line)?.[1];
  if (id === undefined || before.stores.length > 0) return before;
  return { ...before, stores: [{ id, position: null }] };
}

function bytesOf(lines: readonly object[], start = ''): Buffer {
  return Buffer.from(start + lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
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
