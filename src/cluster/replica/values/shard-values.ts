/**
 * The large values of one shard at one node, as its store reads and writes them. Only the leader
 * deletes fragments, although followers apply the same deletions. It first keeps an unreferenced
 * value among the replaced values of its node, for watches.
 *
 * A commit over several shards names a value in the record of its part before a key does. So the
 * records count like the catalog: the newest ones, and those from which a cut shows writes.
 */
import { evictOldest, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type BlobDraft,
  type ByteRange,
  decodeManifest,
  sizedExtent,
} from '../../../storage/blob/index.ts';
import { type BlobReference, blobOf } from '../../../storage/state/index.ts';
import { lostBeforeWrite, type ValueLayout } from '../../../store/contract/index.ts';
import type { StoreBlobs } from '../../../store/core/index.ts';
import { orInline, type WrittenValue } from '../../../store/values/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';
import type { ReplacedValue } from './cluster-values.ts';
import { ValueRepair, type ValueRepairDeps } from './value-repair.ts';

interface ShardValuesDeps extends ValueRepairDeps {
  /** See ShardTerritory. */
  readonly isWhole: () => boolean;
  /** False while a leader may run the previous release, which deletes the values of records. */
  readonly isUpgraded: () => boolean;
  /** The values in the records of transactions at a held version. Default: the committed one. */
  readonly recorded: (held?: number) => Promise<number[]>;
}

/** While a node is silent, older values of a leadership keep their space when they are deleted. */
const ownValuesMax = 16_384;

export class ShardValues implements StoreBlobs {
  readonly #deps: ShardValuesDeps;
  #inUse = false;
  /** The newest values that writes of this leadership have committed, oldest first. */
  readonly #ownValues = new Set<number>();
  /** The open cuts that have records. Only a deletion reads their values. */
  readonly #cuts = new Set<{ readonly version: number; values?: Promise<number[]> }>();

  /** Runs while this replica serves. */
  readonly upkeep: ValueRepair;

  constructor(deps: ShardValuesDeps) {
    this.#deps = deps;
    this.upkeep = new ValueRepair(deps);
  }

  get inUse(): boolean {
    return this.#inUse;
  }

  get takesParts(): boolean {
    return this.#deps.isUpgraded();
  }

  /** Call it before this replica leads, once all committed entries are applied. */
  async prepare(highestOutsideCatalog: number): Promise<void> {
    const { catalog, values } = this.#deps;
    const highest = Math.max(highestOutsideCatalog, await catalog.highest());
    values.beginLeading(highest);
    this.#ownValues.clear();
    this.#inUse ||= highest > 0;
  }

  async write(key: Uint8Array, value: Uint8Array, isStable: boolean): Promise<WrittenValue> {
    const own = isStable ? value : Uint8Array.from(value);
    const staged = this.#deps.values.stage([own], undefined, key).then((manifest) => {
      this.#inUse = true;
      this.upkeep.repair?.writes(decodeManifest(this.#deps.kernel, manifest), key);
      return { blob: blobOf(manifest), manifest };
    });
    return orInline(staged, () => (own.length <= limits.valueBytesMax ? own : null));
  }

  settle({ blob, manifest }: BlobDraft, outcome: 'committed' | 'abandoned'): void {
    if (outcome === 'committed') this.named([blob]);
    else this.#deps.values.remove([manifest]);
  }

  async keep(manifest: Uint8Array): Promise<void> {
    const [isKept] = await this.#deps.values.keep([manifest], false);
    if (isKept !== true) throw lostBeforeWrite();
    this.#inUse = true;
  }

  /**
   * Throws THEMIS_SESSION_GAP for a value that this node does not keep. The client then reattaches
   * its session, which keeps the value again.
   */
  checkKept(operations: readonly WriteOperation[], refusal = notKept): void {
    for (const operation of operations) {
      if (operation.type !== 'blob') continue;
      const manifest = decodeManifest(this.#deps.kernel, operation.value);
      if (!this.#deps.values.isKept(manifest.blob)) throw refusal(manifest.blob);
      this.upkeep.repair?.writes(manifest, operation.key);
      this.#inUse = true;
    }
  }

  checkPart(operations: readonly WriteOperation[]): void {
    this.checkKept(operations, stagedTooEarly);
  }

  /** Spares the values in the records of a held version, until the result is called. */
  spareRecorded(version: number): () => void {
    const cut = { version };
    this.#cuts.add(cut);
    return () => this.#cuts.delete(cut);
  }

  /** Filters for values that no reader of this shard needs. Committed entries must be applied. */
  async unnamed(candidates: readonly number[]): Promise<number[]> {
    // A value passes from a record to the catalog, and a cut may outlast both.
    const named = new Set(await this.namedAmong(candidates));
    const others = candidates.filter((value) => !named.has(value));
    return this.#outsideSnapshots(others);
  }

  /** Filters for values that a record or the applied state names. */
  async namedAmong(values: readonly number[]): Promise<number[]> {
    const recorded = new Set(await this.#deps.recorded());
    await this.#deps.applied();
    const named: number[] = [];
    for (const value of values) {
      const [next] = await this.#deps.catalog.list(value - 1, 1);
      if (next?.blob === value || recorded.has(value)) named.push(value);
    }
    return named;
  }

  /** Throws for bytes that are no manifest. */
  async keyOf(manifest: Uint8Array): Promise<Uint8Array | undefined> {
    const { blob } = decodeManifest(this.#deps.kernel, manifest);
    const [entry] = await this.#deps.catalog.list(Math.max(blob - 1, 0), 1);
    return entry?.manifest.equals(manifest) === true ? entry.key : undefined;
  }

  /** Called when a committed write refers to the values. */
  named(values: readonly number[]): void {
    for (const value of values) {
      // A snapshot of an earlier leader may have the record of a part that was restored here.
      if (this.#deps.values.isKept(value)) this.#ownValues.add(value);
      this.#deps.values.release(value);
      this.upkeep.committed(value);
    }
    evictOldest(this.#ownValues, ownValuesMax);
  }

  async read(reference: BlobReference): Promise<Buffer> {
    const { length } = decodeManifest(this.#deps.kernel, reference.manifest);
    if (length > limits.valueBytesMax) {
      const message =
        `${length} bytes are too many for one answer, a transaction or getEntry in a cluster; ` +
        'read the value by get or getStream.';
      throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
    }
    const { values } = this.#deps;
    return values.wholeReads.take(length, () => values.readWhole(reference.manifest));
  }

  readSync({ manifest }: BlobReference): Buffer {
    return this.#deps.values.readSync(manifest);
  }

  readStream({ manifest }: BlobReference, range: ByteRange): AsyncIterable<Buffer> {
    return this.#deps.values.read(manifest, range);
  }

  stat({ manifest }: BlobReference, key: Uint8Array): Promise<ValueLayout> {
    return this.#deps.values.stat(manifest, key);
  }

  unreferenced(blobs: readonly BlobReference[]): void {
    this.upkeep.repair?.unreferenced(blobs);
    if (!this.#mayRemove) return;
    const { values, kernel } = this.#deps;
    const replaced = blobs.map(({ blob, manifest }): ReplacedValue => {
      const { bytes } = sizedExtent(decodeManifest(kernel, manifest));
      // The reference may be a view of a much larger buffer.
      return { blob, bytes, manifest: Uint8Array.from(manifest), shard: this };
    });
    values.replaced.add(replaced);
  }

  /** Deletes values that `unreferenced` has kept. */
  remove(blobs: readonly ReplacedValue[]): void {
    if (!this.#mayRemove) return;
    this.#remove(blobs).catch((error: unknown) => {
      // The node is stopping, or its state has failed; the upkeep of each node deletes the rest.
      if (!isThemisError(error)) throw error;
    });
  }

  /** After a slot move another shard may refer to a value; nodes then ask all shards first. */
  get #mayRemove(): boolean {
    return this.#deps.isWhole() && this.#deps.fence().ballot !== 0;
  }

  /** Upkeep later deletes the values that are kept here. */
  async #remove(blobs: readonly ReplacedValue[]): Promise<void> {
    const unread = new Set(await this.#outsideSnapshots(blobs.map(({ blob }) => blob)));
    for (const { blob } of blobs) this.#ownValues.delete(blob);
    const removed = blobs.filter(({ blob }) => unread.has(blob));
    this.#deps.values.remove(removed.map(({ manifest }) => manifest));
  }

  /**
   * The rule of every deletion: filters for values that no cut shows from a record, and that no
   * snapshot at another node can read. An earlier leader may still serve a snapshot. A silent node
   * may be that leader, but has no snapshot with a value of this leadership. The number of a value
   * does not show its leadership: an earlier leader may have deleted the highest one.
   */
  async #outsideSnapshots(candidates: readonly number[]): Promise<number[]> {
    const { values, fence, recorded } = this.#deps;
    const ofCuts = Array.from(this.#cuts, (cut) => (cut.values ??= recorded(cut.version)));
    const shown = new Set((await Promise.all(ofCuts)).flat());
    const unshown = candidates.filter((value) => !shown.has(value));
    const isOwn = (value: number) => this.#ownValues.has(value);
    const unread = values.reachesAllNodes ? unshown : unshown.filter(isOwn);
    return unread.length === 0 || (await values.hasSnapshots(fence().group)) ? [] : unread;
  }
}

function stagedTooEarly(value: number): ThemisError {
  const message = `Value ${value} was staged before an election; the transaction has to run again.`;
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}

function notKept(value: number): ThemisError {
  const message = `Value ${value} is not kept here. Attach the session, and send the write again.`;
  return new ThemisError('THEMIS_SESSION_GAP', message);
}
