/**
 * Large values that the store could not read when they were due. Their references are archived as
 * usual, and a note stands in for each:
 *
 *   lacking/<name of the value>   in an envelope: one command, the key with its reference
 *
 * A failed read does not distinguish a lost value from one whose nodes are down. So the copy is
 * retried until the key is overwritten. Once it succeeds, all moments with the value are complete.
 */

import {
  type CommandOperation,
  keyOf,
  nameOf,
  readCommand,
} from '../../../protocols/transaction/index.ts';
import {
  bufferOf,
  eachInParallel,
  isThemisError,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import { type Clock, unlessRejected } from '../../../runtime/io/index.ts';
import type { ArchiveObjects } from './archive-objects.ts';
import {
  isLacking,
  largeAtOnce,
  listNotes,
  manifestIn,
  noteNameOf,
  valueNameOf,
  writeValue,
} from './large-values.ts';
import { commandOf } from './sorted-runs.ts';
import type { HeldCut } from './store-cuts.ts';

/** A large value in the archive; `value` is its reference. */
export interface ArchivedBlob {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Of the background jobs of a writer. */
export interface JobDeps {
  readonly clock: Clock;
  readonly events: EventRecorder;
  readonly signal: AbortSignal;
  /** Called for bytes that are durable in the archive. */
  readonly shipped: (bytes: number) => void;
}

const keysNamedMax = 20;
/** The shortest retry interval in milliseconds. Retries may use 1/retryShare of the time. */
const [retryMs, retryShare] = [10_000, 10];

/** Copies large values, and keeps track of those that the store has and the archive lacks. */
export class LackingValues {
  readonly #deps: JobDeps;
  /** The key of each lacking value, by the value's name. */
  readonly #keys = new Map<string, string>();
  #retryAtMs = Infinity;

  constructor(deps: JobDeps) {
    this.#deps = deps;
  }

  get problem(): string | null {
    if (this.#keys.size === 0) return null;
    const keys = keysText([...new Set(this.#keys.values())].map(keyOf));
    const advice = 'Bring back nodes or devices that are away, or write or delete these keys.';
    return `The archive lacks large values that the store cannot read: ${keys}. ${advice}`;
  }

  get isDue(): boolean {
    return this.#deps.clock.monotonicMs() >= this.#retryAtMs;
  }

  /** Schedules a retry if an earlier writer left notes. */
  async load(archive: ArchiveObjects): Promise<void> {
    if (this.#retryAtMs === Infinity && (await listNotes(archive)).length > 0) this.#retryAtMs = 0;
  }

  /**
   * Copies a value, or writes a note if it is unreadable. `earlier` reads an older copy.
   */
  async copy(
    archive: ArchiveObjects,
    held: HeldCut,
    { key, value }: ArchivedBlob,
    earlier?: () => AsyncIterable<Buffer>,
  ): Promise<void> {
    const { clock, events } = this.#deps;
    if (await this.#copied(archive, value, held.readLarge(manifestIn(value)))) return;
    // Throws if the snapshot has expired: the value may then have been collected, not lost.
    await held.entry(key);
    if (earlier && (await this.#copied(archive, value, earlier(), 'THEMIS_ARCHIVE_CORRUPT')))
      return;
    const name = valueNameOf(value);
    await archive.write(noteNameOf(name), [commandOf([{ type: 'blob', key, value }])]);
    this.#keys.set(name, nameOf(key));
    this.#retryAtMs = Math.min(this.#retryAtMs, clock.monotonicMs() + retryMs);
    if (this.#keys.size > keysNamedMax) return;
    const message = `The store cannot read ${keysText([key])}; the archive goes on without it.`;
    events.record('warn', 'archive lacks value', message);
  }

  /** Retries each noted value that is still the current value of its key. */
  async retry(archive: ArchiveObjects, held: HeldCut): Promise<void> {
    const { clock, signal } = this.#deps;
    const beganMs = clock.monotonicMs();
    const known = new Set(this.#keys.keys());
    await eachInParallel(await listNotes(archive), largeAtOnce, async ({ name }) => {
      if (signal.aborted) return;
      const { key, value } = await readNote(archive, name);
      const entry = await held.entry(key);
      const manifest = manifestIn(value);
      if (entry.type !== 'blob' || !manifest.equals(entry.value)) return;
      if (await this.#copied(archive, value, held.readLarge(manifest))) {
        await archive.store.remove(noteNameOf(name));
        this.#keys.delete(name);
      } else {
        this.#keys.set(name, nameOf(key));
        known.delete(name);
      }
    });
    for (const name of known) this.#keys.delete(name);
    const nowMs = clock.monotonicMs();
    const pauseMs = Math.max(retryMs, (nowMs - beganMs) * retryShare);
    this.#retryAtMs = this.#keys.size === 0 ? Infinity : nowMs + pauseMs;
  }

  async #copied(
    archive: ArchiveObjects,
    reference: Uint8Array,
    chunks: AsyncIterable<Buffer>,
    unreadable: 'THEMIS_BLOB_LOST' | 'THEMIS_ARCHIVE_CORRUPT' = 'THEMIS_BLOB_LOST',
  ): Promise<boolean> {
    const writing = writeValue(archive, bufferOf(reference), chunks).then(this.#deps.shipped);
    return (await unlessRejected(writing, unreadable)) !== null;
  }
}

async function readNote(archive: ArchiveObjects, name: string): Promise<ArchivedBlob> {
  const [blob] = readCommand((await archive.read(noteNameOf(name))).contents, 0);
  return must(blob?.type === 'blob' ? blob : undefined, 'a note has a reference');
}

/** The names of the values that some moment lacks. */
export async function lackingNames(archive: ArchiveObjects): Promise<Set<string>> {
  const names = new Set<string>();
  await eachInParallel(await listNotes(archive), largeAtOnce, async ({ name }) => {
    if (await isLacking(archive, name)) names.add(name);
  });
  return names;
}

/** The keys whose value some moment lacks, in their order. */
export async function lackingKeys(archive: ArchiveObjects): Promise<Uint8Array[]> {
  const keys = new Set<string>();
  await eachInParallel([...(await lackingNames(archive))], largeAtOnce, async (name) => {
    try {
      keys.add(nameOf((await readNote(archive, name)).key));
    } catch (error) {
      // The value may have been copied meanwhile, or its note has expired.
      if (await isLacking(archive, name)) throw error;
    }
  });
  return [...keys].sort().map(keyOf);
}

/** The keys of a page whose values are among `names`. */
export function keysAmong(page: readonly CommandOperation[], names: ReadonlySet<string>): Buffer[] {
  if (names.size === 0) return [];
  const among = page.filter((one) => one.type === 'blob' && names.has(valueNameOf(one.value)));
  return among.map(({ key }) => Buffer.from(key));
}

/** Adds the key to an error about a damaged value. */
export function namingKey(error: unknown, key: Uint8Array): unknown {
  if (!isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) return error;
  const advice = 'A restore with --skip-lost leaves it out.';
  const message = `${error.message} It is the large value of ${keysText([key])}. ${advice}`;
  return new ThemisError(error.code, message);
}

export function keysText(keys: readonly Uint8Array[]): string {
  const named = keys.slice(0, keysNamedMax).map((key) => JSON.stringify(bufferOf(key).toString()));
  const more = keys.length - named.length;
  return `${named.join(', ')}${more === 0 ? '' : ` and ${more} more`}`;
}
