/**
 * Which shard owns which slot. A key's slot is the CRC32C of the key, or of the part between its
 * first `{` and the `}` after it, modulo 4,096: keys that share that part share a shard.
 *
 * A slot's epoch is the version of the map that assigned it to its current shard.
 *
 *   format 1 | version | runs of slots with one owner and epoch: length | owner | epoch
 *
 * Numbers are variable-length, seven bits a byte, low ones first. Example: all slots of shard 1 at
 * version 1 are 01 01 80 20 01 01.
 */

import { assert, invalid, must, ThemisError, tryRead } from '../../runtime/base/index.ts';
import { type BodyWriter, bodyOf } from '../../runtime/codec/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { logIndexesMax } from '../../storage/state/index.ts';

const formatVersion = 1;
const openBrace = 0x7b;
const closeBrace = 0x7d;

export function slotOf(key: Uint8Array, kernel: Kernel): number {
  const open = key.indexOf(openBrace);
  const close = open < 0 ? -1 : key.indexOf(closeBrace, open + 1);
  // Empty braces are no hash tag: the whole key is hashed.
  const isTagged = close > open + 1;
  const from = isTagged ? open + 1 : 0;
  const length = isTagged ? close - from : key.length;
  return kernel.crc32c(key, from, length, 0) % limits.slots;
}

interface SlotOwner {
  readonly shard: number;
  /** Version of the map that assigned the slot to this shard. */
  readonly epoch: number;
}

type SlotRange = { first: number; last: number };

/** Immutable. Invariant: each of the `limits.slots` slots has exactly one owner. */
export class SlotMap {
  readonly version: number;
  /** Shards that own a slot, ascending. */
  readonly shards: readonly number[];
  /** The shard that owns all slots, or null when there are several. */
  readonly only: number | null;
  readonly #owners: readonly SlotOwner[];
  #ranges: Map<number, SlotRange[]> | null = null;
  #encoded: Uint8Array | null = null;
  /** Cache of the last decoded map: gossip delivers the same map in every round. */
  static #lastDecoded: SlotMap | null = null;

  private constructor(version: number, owners: readonly SlotOwner[]) {
    assert(owners.length === limits.slots, 'every slot has an owner');
    this.version = version;
    this.#owners = owners;
    this.shards = [...new Set(owners.map(({ shard }) => shard))].sort((a, b) => a - b);
    this.only = this.shards.length === 1 ? (this.shards[0] ?? null) : null;
  }

  /** The first map: each shard gets one contiguous range, and their sizes differ by one at most. */
  static initial(shards: readonly number[]): SlotMap {
    if (shards.length === 0 || shards.length > limits.slots) {
      throw invalid(`A slot map has 1 to ${limits.slots} shards, not ${shards.length}.`);
    }
    const owners = Array.from({ length: limits.slots }, (_, slot): SlotOwner => {
      const at = Math.floor((slot * shards.length) / limits.slots);
      return { shard: must(shards[at], 'a slot has a shard'), epoch: 1 };
    });
    return new SlotMap(1, owners);
  }

  ownerOf(slot: number): number {
    return this.#at(slot).shard;
  }

  /** The slots of a group, as inclusive ranges. */
  rangesOf(group: number): { readonly first: number; readonly last: number }[] {
    this.#ranges ??= this.#allRanges();
    return [...(this.#ranges.get(group) ?? [])];
  }

  #allRanges(): Map<number, SlotRange[]> {
    const all = new Map<number, SlotRange[]>();
    for (let slot = 0; slot < limits.slots; slot++) {
      const group = groupOf(this.ownerOf(slot));
      const ranges = all.getOrInsert(group, []);
      const before = ranges.at(-1);
      if (before?.last === slot - 1) before.last = slot;
      else ranges.push({ first: slot, last: slot });
    }
    return all;
  }

  /** The slots that a split of the shard moves: the upper half. */
  upperHalfOf(shard: number): number[] {
    const slots = this.#owners.flatMap((owner, slot) => (owner.shard === shard ? [slot] : []));
    return slots.slice(Math.ceil(slots.length / 2));
  }

  /** The next version, in which `ownerOf` assigns the slots. */
  next(ownerOf: (slot: number, shard: number) => number): SlotMap {
    const version = this.version + 1;
    const owners = this.#owners.map((owner, slot): SlotOwner => {
      const shard = ownerOf(slot, owner.shard);
      return shard === owner.shard ? owner : { shard, epoch: version };
    });
    return new SlotMap(version, owners);
  }

  /** The bytes are shared, and must not be changed. */
  encode(): Uint8Array {
    this.#encoded ??= Uint8Array.from(bodyOf((body) => this.#write(body)));
    return this.#encoded;
  }

  #write(body: BodyWriter): void {
    body.varint(formatVersion);
    body.varint(this.version);
    for (let from = 0; from < limits.slots;) {
      const { shard, epoch } = this.#at(from);
      let to = from + 1;
      while (to < limits.slots && sameOwner(this.#at(to), this.#at(from))) to++;
      body.varint(to - from);
      body.varint(shard);
      body.varint(epoch);
      from = to;
    }
  }

  /** Throws THEMIS_STATE_CORRUPT for malformed bytes. */
  static decode(bytes: Uint8Array): SlotMap {
    const last = SlotMap.#lastDecoded;
    if (last !== null && Buffer.compare(last.encode(), bytes) === 0) return last;
    const map = tryRead(bytes, (reader) => {
      reader.check(reader.varint() === formatVersion, 'its format is unknown');
      const version = reader.varint();
      const owners: SlotOwner[] = [];
      while (owners.length < limits.slots) {
        const length = reader.varint();
        const owner: SlotOwner = { shard: reader.varint(), epoch: reader.varint() };
        const last = owners.at(-1);
        const isNext = last === undefined || !sameOwner(last, owner);
        const fits = length > 0 && owners.length + length <= limits.slots;
        if (!isNext || !fits || owner.epoch < 1 || owner.epoch > version) return undefined;
        for (let i = 0; i < length; i++) owners.push(owner);
      }
      reader.done();
      return new SlotMap(version, owners);
    });
    SlotMap.#lastDecoded = map ?? last;
    if (map !== undefined) return map;
    const message = `The slot map (${bytes.length} bytes) is malformed.`;
    throw new ThemisError('THEMIS_STATE_CORRUPT', message);
  }

  #at(slot: number): SlotOwner {
    const owner = this.#owners[slot];
    if (owner !== undefined) return owner;
    throw invalid(`A slot is a number from 0 to ${limits.slots - 1}, not ${slot}.`);
  }
}

function sameOwner(a: SlotOwner, b: SlotOwner): boolean {
  return a.shard === b.shard && a.epoch === b.epoch;
}

const generationStep = 65_536;
/** Maximum generations of a shard. Each split, and each restart of its copy, uses one. */
export const generationsMax = 4_096;

/**
 * Shard numbers, as used in the slot map and in calls to nodes. A shard's consensus group keeps its
 * number for good, but each split raises the shard's generation. Calls that are routed by an
 * outdated map carry the former shard number, and are refused.
 *
 *   number = generation * 65,536 + group
 *
 * A shard that was never split has the number of its group.
 */
export function shardNumber(group: number, generation: number): number {
  return generation * generationStep + group;
}

export function groupOf(shard: number): number {
  return shard % generationStep;
}

/** Names a shard at the start of a message. Users see only the number of its group. */
export function shardTitle(shard: number): string {
  return shard === 0 ? 'The metadata shard' : `Shard ${groupOf(shard)}`;
}

export function generationOf(shard: number): number {
  return Math.floor(shard / generationStep);
}

/**
 * The version that users see for an index in a shard's log. A split copies keys into a new log,
 * whose indexes start again. The new group has a higher number, which is added as an offset, so
 * that the versions of a key keep rising.
 */
export function shownVersion(shard: number, index: number): number {
  return index === 0 || generationOf(shard) === 0 ? index : groupOf(shard) * logIndexesMax + index;
}
