/**
 * The large values of one shard at one node, as its store reads and writes them. Only the leader
 * deletes fragments, although followers apply the same deletions.
 */
import { isThemisError, must, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import {
  type BlobDraft,
  type ByteRange,
  decodeManifest,
  stripeCount,
} from '../../../storage/blob/index.js';
import { type BlobReference, blobOf } from '../../../storage/state/index.js';
import { lostBeforeWrite, type ValueStat } from '../../../store/contract/index.js';
import type { StoreBlobs } from '../../../store/core/index.js';
import { orInline, type WrittenValue } from '../../../store/values/index.js';
import type { WriteOperation } from '../../../store/writes/index.js';
import { ValueRepair, type ValueRepairDeps } from './value-repair.js';

interface ShardValuesDeps extends ValueRepairDeps {
  /** See ShardTerritory. */
  readonly isWhole: () => boolean;
}

export class ShardValues implements StoreBlobs {
  readonly #deps: ShardValuesDeps;
  #inUse = false;
  /** The highest value that the shard named when this replica began to lead. */
  #highestInherited = 0;

  /** Runs while this replica serves. */
  readonly upkeep: ValueRepair;

  constructor(deps: ShardValuesDeps) {
    this.#deps = deps;
    this.upkeep = new ValueRepair(deps);
  }

  get inUse(): boolean {
    return this.#inUse;
  }

  /** Call it before this replica leads, once all committed entries are applied. */
  async prepare(highestUnapplied = 0): Promise<void> {
    const { catalog, values } = this.#deps;
    const highest = Math.max(highestUnapplied, await catalog.highest());
    values.beginLeading(highest);
    this.#highestInherited = highest;
    this.#inUse ||= highest > 0;
  }

  async write(key: Uint8Array, value: Uint8Array, isStable: boolean): Promise<WrittenValue> {
    const own = isStable ? value : Uint8Array.from(value);
    const staged = this.#deps.values.stage([own], undefined, key).then((manifest) => {
      this.#inUse = true;
      this.upkeep.repair?.writes(decodeManifest(this.#deps.kernel, manifest));
      return { blob: blobOf(manifest), manifest };
    });
    return orInline(staged, () => (own.length <= limits.valueBytesMax ? own : null));
  }

  settle({ blob, manifest }: BlobDraft, outcome: 'committed' | 'abandoned'): void {
    const { values } = this.#deps;
    if (outcome === 'committed') values.release(blob);
    else values.remove([manifest]);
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
  checkKept(operations: readonly WriteOperation[]): void {
    for (const operation of operations) {
      if (operation.type !== 'blob') continue;
      const manifest = decodeManifest(this.#deps.kernel, operation.value);
      if (!this.#deps.values.isKept(manifest.blob)) throw notKept(manifest.blob);
      this.upkeep.repair?.writes(manifest);
      this.#inUse = true;
    }
  }

  /** Filters for values that no reader of this shard needs. Committed entries must be applied. */
  async unnamed(candidates: readonly number[]): Promise<number[]> {
    if (candidates.length === 0 || (await this.#hasSnapshotsElsewhere())) return [];
    const unnamed: number[] = [];
    for (const value of candidates) {
      const [next] = await this.#deps.catalog.list(value - 1, 1);
      if (next?.blob !== value) unnamed.push(value);
    }
    return unnamed;
  }

  /** Called when a committed write refers to the values. */
  named(values: readonly number[]): void {
    for (const value of values) this.#deps.values.release(value);
  }

  async read(reference: BlobReference): Promise<Buffer> {
    const { length } = decodeManifest(this.#deps.kernel, reference.manifest);
    if (length > limits.valueBytesMax) {
      const message =
        `${length} bytes are too many for one answer, a transaction or getEntry in a cluster; ` +
        'read the value by get or getStream.';
      throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
    }
    const chunks: Buffer[] = [];
    for await (const chunk of this.readStream(reference, {})) chunks.push(chunk);
    return chunks.length === 1 ? must(chunks[0], 'there is one') : Buffer.concat(chunks);
  }

  readSync({ manifest }: BlobReference): Buffer {
    return this.#deps.values.readSync(manifest);
  }

  readStream({ manifest }: BlobReference, range: ByteRange): AsyncIterable<Buffer> {
    return this.#deps.values.read(manifest, range);
  }

  async stat({ manifest, blob }: BlobReference): Promise<ValueStat> {
    const layout = decodeManifest(this.#deps.kernel, manifest);
    const { data, parity, length } = layout;
    const stripes = stripeCount(layout);
    const fragments = stripes * (data + parity);
    const present = await this.#deps.values.presentOf(manifest);
    return { bytes: length, large: { blob, data, parity, stripes, fragments, present } };
  }

  unreferenced(blobs: readonly BlobReference[]): void {
    this.upkeep.repair?.unreferenced(blobs);
    // After a slot move another shard may refer to them; nodes then ask all shards first.
    if (!this.#deps.isWhole() || this.#deps.fence().ballot === 0) return;
    this.#remove(blobs).catch((error: unknown) => {
      // The node is stopping; the upkeep of each node deletes the rest.
      if (!isThemisError(error, 'THEMIS_CLOSED')) throw error;
    });
  }

  /**
   * An earlier leader may still serve a snapshot with the values; upkeep then deletes them later.
   * A silent node may be that leader, but has no snapshot with a value of this leadership.
   */
  async #remove(blobs: readonly BlobReference[]): Promise<void> {
    const { values } = this.#deps;
    const highestKept = values.reachesAllNodes ? 0 : this.#highestInherited;
    if (await this.#hasSnapshotsElsewhere()) return;
    values.remove(blobs.filter(({ blob }) => blob > highestKept).map(({ manifest }) => manifest));
  }

  #hasSnapshotsElsewhere(): Promise<boolean> {
    return this.#deps.values.hasSnapshots(this.#deps.fence().group);
  }
}

function notKept(value: number): ThemisError {
  const message = `Value ${value} is not kept here. Attach the session, and send the write again.`;
  return new ThemisError('THEMIS_SESSION_GAP', message);
}
