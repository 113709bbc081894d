/**
 * A node's access to the large values of a cluster: fragments on the devices of several nodes,
 * manifests in the logs of the shards.
 *
 *   stage    chunks -> stripes -> encode -> one fragment to each node -> manifest
 *   name     the manifest is the value of a key in the log of its shard
 *   read     manifest -> this node's fragments, or else find and fetch others -> verify -> bytes
 *
 * A staged value is *kept* (protected from garbage collection) until a write names it, or for
 * `unnamedValueMs`. A write is refused unless its value is kept, so the log never refers to deleted
 * fragments. A new leader first locates the fragments, and then keeps the value.
 */
import {
  assert,
  ByteQueue,
  handOver,
  harmless,
  isThemisError,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../../runtime/config/index.ts';
import { type Clock, keepAlivePause, within } from '../../../runtime/io/index.ts';
import {
  type BlobDevices,
  type BlobNames,
  BlobPins,
  BlobWrites,
  type ByteRange,
  type Code,
  decodeManifest,
  fragmentLength,
  type Manifest,
  nonceBytes,
  partsOfRange,
  ReplacedValues,
  readFrames,
  readInChunks,
  SharedSlab,
  type SizedValue,
  type StripeRange,
  slotBytes,
  strideOf,
  stripeCount,
  stripeLength,
} from '../../../storage/blob/index.ts';
import type { DeviceSet } from '../../../storage/device/index.ts';
import type {
  BusyValues,
  FragmentNode,
  OpenValue,
  RepairFence,
  ServedValues,
  ValueChunks,
  ValueLayout,
  ValueService,
} from '../../../store/contract/index.ts';
import type { Backend } from '../../../store/core/index.ts';
import {
  codeOfBegun,
  codeOfCluster,
  keptCode,
  type NodeCounts,
  type Redundancies,
  redundancyOfKey,
  withCopies,
} from './cluster-code.ts';
import { ClusterFragmentHosts } from './cluster-fragment-hosts.ts';
import { countPresent, countWholeCopies, FragmentSearch } from './fragment-search.ts';
import { LocalFragments, readerOf } from './local-fragments.ts';
import { nodesAsDevices } from './nodes-as-devices.ts';
import { RecentValues } from './recent-values.ts';
import { type GatheringDeps, gather, type Holder } from './stripe-gathering.ts';

export interface ClusterValuesDeps {
  readonly backend: Backend;
  readonly options: Pick<ValidatedOptions, 'blobMemoryBytes' | 'inlineBytesMax' | 'readOnly'> &
    Redundancies;
  readonly clusterId: Uint8Array;
  readonly node: number;
  readonly fragments: LocalFragments;
  /** Every node of the cluster, this one first. */
  readonly nodes: () => readonly FragmentNode[];
  /** The zone of each node, by its number; empty for an embedded cluster. */
  readonly zones: () => ReadonlyMap<number, string>;
  /** The replicas of each shard that the directory wants. */
  readonly replicas: () => number;
  /** See NodeCounts. */
  readonly lost: () => number;
  /**
   * Whether repair may keep any value as whole copies. False until the ratchet has moved, because a
   * leader of the previous release deletes them. False in an embedded cluster: it never grows, and
   * an earlier open may have chosen the code.
   */
  readonly adaptsValues: () => boolean;
  /** Whether to compress a new value. */
  readonly compresses: () => boolean;
  /** See replacedBytesMax. */
  readonly replacedBytesMax: () => number;
}

/** A value that a shard has dropped while this node led it. */
export interface ReplacedValue extends SizedValue {
  readonly manifest: Uint8Array;
  readonly shard: { remove(values: readonly ReplacedValue[]): void };
}

/**
 * Invariant: the fragments of a value are deleted only after this node's running reads of it have
 * ended.
 */
export class ClusterValues implements ValueService, ServedValues {
  readonly pins: BlobPins;
  /** The values that this node's shards read in one piece. */
  readonly wholeReads = new ByteQueue(limits.readBuffersBytesMax);
  /** All shards that this node leads share one budget. */
  readonly replaced: ReplacedValues<ReplacedValue>;
  readonly #deps: ClusterValuesDeps;
  readonly #names: ValueNames;
  readonly #writes: BlobWrites;
  readonly #slab: SharedSlab;
  /** A repair keeps its slot while it waits for a node, so reads must not share its memory. */
  readonly #repairSlab: SharedSlab;
  readonly #search: FragmentSearch;
  /** Staged values that a write may still refer to. */
  readonly #kept: RecentValues;
  /** See GatheringDeps. */
  readonly #late = new Set<number>();
  readonly #downloads = { freeBytes: limits.downloadPoolBytes };
  #isClosed = false;

  constructor(deps: ClusterValuesDeps) {
    const { backend, options, clusterId, node, nodes, zones } = deps;
    const { kernel } = backend.kernel;
    const random = backend.random.stream('values');
    const nonce = new Uint8Array(nonceBytes);
    random.fill(nonce);
    this.#deps = deps;
    this.#names = new ValueNames(backend.clock, node, nonce);
    this.#kept = new RecentValues(backend.clock);
    const devices = nodesAsDevices(nodes, zones, kernel, backend.clock);
    this.#writes = new BlobWrites({
      devices,
      compute: backend.blobCompute,
      spool: backend.spool,
      kernel,
      timers: backend.timers,
      random,
      clusterId,
      memoryBytes: options.blobMemoryBytes,
      compresses: deps.compresses,
      names: async () => this.#names,
      incomplete: () => undefined,
    });
    this.#slab = new SharedSlab(random, limits.blobReadMemoryBytes);
    // Two shards can repair their widest stripes at once.
    this.#repairSlab = new SharedSlab(random, 2 * limits.blobSlotBytesMax);
    this.#search = new FragmentSearch(nodes, backend.timers);
    this.pins = new BlobPins(({ blob, stripes, width }) => {
      devices.forgetBlob(blob, stripes, width);
    });
    this.replaced = new ReplacedValues({
      timers: backend.timers,
      bytesMax: deps.replacedBytesMax,
      remove: (values) => {
        for (const [shard, own] of Map.groupBy(values, (value) => value.shard)) shard.remove(own);
      },
    });
  }

  /** Longer values become fragments. */
  get inlineBytesMax(): number {
    return this.#deps.options.inlineBytesMax ?? limits.clusterInlineBytesMax;
  }

  /** Throws THEMIS_DEVICES_TOO_FEW, THEMIS_DISK_FULL and the errors of `chunks`. */
  async stage(chunks: ValueChunks, begun?: Uint8Array, key?: Uint8Array): Promise<Uint8Array> {
    const { options, backend } = this.#deps;
    const beganMs = backend.clock.monotonicMs();
    const own = codeOfCluster(this.#shape, redundancyOfKey(options, key));
    const before = begun === undefined ? undefined : this.#decode(begun);
    const code = before === undefined ? own : codeOfBegun(before, own);
    const stream = await this.#writes.openStream(code, before);
    try {
      for await (const chunk of chunks) await stream.write(chunk);
      const { blob, manifest } = await (chunks.isCut === true ? stream.cut() : stream.finish());
      this.#writes.settle(blob, 'committed');
      // During a slow write, nodes may have collected the first stripes as garbage. The search
      // detects that, and protects the earlier parts for another period.
      const isLate = backend.clock.monotonicMs() - beganMs > limits.unnamedValueMs / 2;
      if (isLate || before !== undefined) {
        const holders = await this.#searchFor(manifest).holders;
        if (!isReadable(this.#decode(manifest), holders)) throw tookTooLong(blob);
      }
      this.#kept.touch(blob);
      return manifest;
    } catch (error) {
      stream.abort();
      // The budget follows only the free space of this node.
      if (isThemisError(error, 'THEMIS_DISK_FULL')) this.replaced.clear();
      throw error;
    }
  }

  isKept(value: number): boolean {
    return this.#kept.has(value);
  }

  /**
   * True while a client writes the value, or is about to name it: this node keeps its fragments.
   */
  isNeeded(value: number): boolean {
    return this.isKept(value) || this.#writes.isWriting(value);
  }

  get busy(): BusyValues {
    return { written: this.#writes.uncommitted, used: [...this.#kept.values, ...this.pins.pinned] };
  }

  /**
   * Called when this node starts to lead a shard. Numbers of new values are above `highest`. It
   * stops keeping all values, because the previous leader may have deleted them.
   */
  beginLeading(highest: number): void {
    this.#names.raiseAbove(highest);
    this.#kept.clear();
  }

  /** Stops keeping a value, because a committed write now refers to it. */
  release(value: number): void {
    this.#kept.delete(value);
  }

  async keep(manifests: readonly Uint8Array[], areMoved: boolean): Promise<boolean[]> {
    const decoded = manifests.map((manifest) => this.#decode(manifest));
    const isKnown = areMoved || decoded.every(({ blob }) => this.isKept(blob));
    const holders = isKnown ? [] : await this.#search.ask(manifests, { nodes: this.#deps.nodes() });
    return decoded.map((manifest, at) => {
      const isThere = isKnown || isReadable(manifest, must(holders[at], 'holders of each value'));
      if (isThere) this.#kept.touch(manifest.blob);
      return isThere;
    });
  }

  /** Does nothing unless the value is kept here: another node may have named it since. */
  abandon(manifest: Uint8Array): void {
    if (!this.#isClosed && this.isKept(this.#decode(manifest).blob)) this.remove([manifest]);
  }

  /**
   * For a cluster whose nodes are all in this process. Throws THEMIS_BLOB_LOST, and
   * THEMIS_VALUE_TOO_LARGE for a value that is too long for one buffer.
   */
  readSync(bytes: Uint8Array): Buffer {
    const { backend, clusterId, nodes } = this.#deps;
    const manifest = decodeManifest(backend.kernel.kernel, bytes);
    const devices = allDevices(nodes());
    const reader = readerOf(backend, { devices, clusterId, reads: null, damaged: () => undefined });
    try {
      return reader.readSync(manifest);
    } finally {
      void reader.close();
    }
  }

  /** Counts on the nodes that answer. A value has its stored code until it has a whole copy. */
  async stat(bytes: Uint8Array, key: Uint8Array): Promise<ValueLayout> {
    const manifest = this.#decode(bytes);
    const holders = await this.#searchFor(bytes).holders;
    const kept = this.#keptCode(manifest, key);
    const copies = countWholeCopies(manifest, holders);
    const isCopied = kept !== manifest && !copies.includes(0);
    const { data, parity } = isCopied ? kept : manifest;
    const counts = isCopied ? copies : countPresent(manifest, holders);
    const present = counts.reduce((sum, count) => sum + Math.min(count, data + parity), 0);
    const { blob, length } = manifest;
    const stripes = stripeCount(manifest);
    const fragments = stripes * (data + parity);
    return { bytes: length, large: { blob, data, parity, stripes, fragments, present } };
  }

  get reachesAllNodes(): boolean {
    return this.#deps.nodes().every(({ isReachable }) => isReachable);
  }

  /** See FragmentSearch. */
  hasSnapshots(group: number): Promise<boolean> {
    return this.#search.hasSnapshots(group);
  }

  /** Deletes the fragments of unreferenced values, after running reads. */
  remove(manifests: readonly Uint8Array[]): void {
    for (const bytes of manifests) {
      const manifest = this.#decode(bytes);
      const { blob, data, parity } = manifest;
      this.#kept.delete(blob);
      this.pins.release({ blob, stripes: stripeCount(manifest), width: data + parity });
    }
  }

  async *read(bytes: Uint8Array, range: ByteRange): AsyncGenerator<Buffer, void, undefined> {
    const value = this.open(bytes, range);
    try {
      // Other nodes send whole fragments, so their stripes are not split into chunks.
      const isOwn = this.#deps.fragments.has(this.#decode(bytes), value.parts);
      yield* readInChunks(value.parts, value.read, isOwn ? this.#downloads : undefined);
    } finally {
      value.close();
    }
  }

  async readWhole(bytes: Uint8Array): Promise<Buffer> {
    const { parts, read, close } = this.open(bytes, {});
    try {
      const own = await this.#readOwn(this.#decode(bytes), parts);
      return own ?? Buffer.concat(await Array.fromAsync(readInChunks(parts, read)));
    } finally {
      close();
    }
  }

  open(bytes: Uint8Array, range: ByteRange): OpenValue {
    const manifest = this.#decode(bytes);
    const parts = partsOfRange(manifest, range);
    let search: ValueSearch | undefined;
    const read = async (part: StripeRange): Promise<Buffer> => {
      const own = await this.#readOwn(manifest, [part]);
      if (own !== undefined) return own;
      for (let attempt = 1; ; attempt++) {
        search ??= this.#searchFor(bytes);
        const known: ValueSearch = search;
        try {
          return await this.#readPart(manifest, part, await known.holders);
        } catch (error) {
          if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
          if (attempt === limits.blobReadAttempts) throw unlessLate(known.late, error);
        }
        // Search again: nodes may be back, and fragments may have moved. Concurrent chunks share
        // the search.
        await keepAlivePause(this.#deps.backend, limits.findFragmentsMs / 2);
        if (search === known) search = this.#searchFor(bytes, this.#deps.nodes());
      }
    };
    this.pins.pin(manifest.blob);
    return { parts, read, close: () => this.pins.unpin(manifest.blob) };
  }

  places(fence: RepairFence, owns: (key: Uint8Array) => boolean): ClusterFragmentHosts {
    const { backend, nodes, zones, adaptsValues, options } = this.#deps;
    const { kernel } = backend.kernel;
    const own = { kernel, nodes, zones, search: this.#search, fence, isReadOnly: options.readOnly };
    return new ClusterFragmentHosts({
      ...this.#gathering,
      ...own,
      slab: this.#repairSlab,
      owns,
      keptCode: (stored, key) => this.#keptCode(stored, key),
      shapeMark: () => JSON.stringify([this.#shape, adaptsValues()]),
    });
  }

  /** See FragmentSearch. */
  async verify(manifest: Uint8Array, first: number, end: number): Promise<number> {
    const { blob } = this.#decode(manifest);
    this.pins.pin(blob);
    try {
      return await this.#search.verify(manifest, first, end);
    } finally {
      this.pins.unpin(blob);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.replaced.close();
    await this.#writes.close();
  }

  get #shape(): NodeCounts {
    const { nodes, zones, lost } = this.#deps;
    const [all, zoneOf, replicas] = [nodes(), zones(), this.#deps.replicas()];
    // Leaving nodes do not count, or a value would keep them from leaving. A cluster never shrinks
    // below its replicas.
    const staying = all.filter(({ isLeaving }) => !isLeaving);
    const byZone = Map.groupBy(staying, ({ node }) => zoneOf.get(node));
    return {
      nodes: Math.max(staying.length, Math.min(all.length, replicas)),
      zoneSizes: [...byZone.values()].map(({ length }) => length),
      replicas,
      lost: lost(),
    };
  }

  #keptCode(stored: Code, key?: Uint8Array): Code {
    const { options, adaptsValues } = this.#deps;
    const [shape, option] = [this.#shape, redundancyOfKey(options, key)];
    if (option !== undefined || adaptsValues()) return keptCode(stored, shape, option);
    // A read-only store cannot add a third copy, so it does not report one as missing.
    return withCopies(stored, shape.nodes, options.readOnly ? 1 : limits.replicasDefault - 1);
  }

  #searchFor(manifest: Uint8Array, nodes?: readonly FragmentNode[]): ValueSearch {
    const late: number[] = [];
    const options = { ...(nodes && { nodes }), onLate: (node: number) => late.push(node) };
    return { holders: this.#search.ask([manifest], options).then((all) => all.flat()), late };
  }

  get #gathering(): GatheringDeps {
    const { backend, clusterId } = this.#deps;
    return {
      slab: this.#slab,
      compute: backend.blobCompute,
      clusterId,
      timers: backend.timers,
      late: this.#late,
    };
  }

  #decode(manifest: Uint8Array): Manifest {
    if (this.#isClosed) throw new ThemisError('THEMIS_CLOSED', 'The node was stopped.');
    return decodeManifest(this.#deps.backend.kernel.kernel, manifest);
  }

  /** Undefined if this node's fragments are too few, damaged or late. */
  async #readOwn(manifest: Manifest, parts: readonly StripeRange[]): Promise<Buffer | undefined> {
    const { fragments, node, backend } = this.#deps;
    if (this.#late.has(node) || !fragments.has(manifest, parts)) return undefined;
    const read = fragments.readRanges(manifest, parts);
    const ended = read.then(handOver, harmless('other nodes have the value'));
    return within(backend.timers, limits.fragmentHedgeMs, ended, () => {
      this.#late.add(node);
      void ended.then(() => this.#late.delete(node));
      return undefined;
    });
  }

  #readPart(manifest: Manifest, part: StripeRange, holders: readonly Holder[]): Promise<Buffer> {
    const read = (stored: StripeRange) => this.#readStripe(manifest, stored, holders);
    if (manifest.frames === undefined) return read(part);
    const { kernel } = this.#deps.backend.kernel;
    return readFrames({ ...this.#gathering, kernel }, manifest, part, read);
  }

  async #readStripe(
    manifest: Manifest,
    { stripe, from, to }: StripeRange,
    holders: readonly Holder[],
  ): Promise<Buffer> {
    const length = stripeLength(manifest, stripe);
    const bytes = fragmentLength(manifest, length);
    const first = Math.floor(from / bytes);
    const last = Math.floor((to - 1) / bytes);
    const wanted = Array.from({ length: last - first + 1 }, (_, i) => first + i);
    return this.#slab.withSlot(slotBytes(manifest, length), async (offset) => {
      await gather(this.#gathering, { manifest, stripe, holders, offset }, wanted);
      const target = Buffer.allocUnsafeSlow(to - from);
      for (const number of wanted) {
        const at = offset + number * strideOf(bytes) + limits.blockBytes;
        const begin = Math.max(from - number * bytes, 0);
        const end = Math.min(to - number * bytes, bytes);
        target.set(this.#slab.bytes.subarray(at + begin, at + end), number * bytes + begin - from);
      }
      return target;
    });
  }
}

interface ValueSearch {
  readonly holders: Promise<Holder[]>;
  /** The reachable nodes that did not answer in time; complete once `holders` has resolved. */
  readonly late: readonly number[];
}

/** A value is not lost while a node that may have its fragments is only slow. */
function unlessLate([node]: readonly number[], lost: ThemisError): ThemisError {
  if (node === undefined) return lost;
  const message = `Node ${node} did not say in time which fragments it has. Read the value again.`;
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}

function isReadable(manifest: Manifest, holders: readonly Holder[]): boolean {
  return countPresent(manifest, holders).every((count) => count >= manifest.data);
}

function tookTooLong(value: number): ThemisError {
  const message = `Value ${value} took so long that its fragments were discarded. Write it again.`;
  return new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
}

export interface LargeValues {
  readonly values: ClusterValues;
  /** On the devices of this node. */
  readonly fragments: LocalFragments;
  readonly replacedBytesMax: () => number;
}

const epochMs = Date.UTC(2020, 0);
const countsPerMs = 16;
const namesPerMs = 256 * countsPerMs;

/**
 * Numbers for the large values that a node writes. They are unique within a shard even if the clock
 * goes back, because its leader starts above the highest number that the shard names.
 *
 *   | milliseconds since 2020 (41 bits) | node (8 bits) | count (4 bits) |
 *
 * Invariant: numbers only rise.
 */
class ValueNames implements BlobNames {
  readonly nonce: Uint8Array;
  readonly #clock: Clock;
  readonly #node: number;
  #ms = 0;
  #count = 0;

  constructor(clock: Clock, node: number, nonce: Uint8Array) {
    this.#clock = clock;
    this.#node = node;
    this.nonce = nonce;
  }

  /** All later numbers are above `blob`. */
  raiseAbove(blob: number): void {
    this.#raise(Math.floor(blob / namesPerMs) + 1);
  }

  next(): number {
    this.#raise(Math.floor(this.#clock.wallMs()) - epochMs);
    if (this.#count === countsPerMs) this.#raise(this.#ms + 1);
    const name = this.#ms * namesPerMs + this.#node * countsPerMs + this.#count;
    this.#count += 1;
    assert(Number.isSafeInteger(name) && name > 0, 'numbers last until 2089');
    return name;
  }

  #raise(ms: number): void {
    if (ms <= this.#ms) return;
    this.#ms = ms;
    this.#count = 0;
  }
}

/** Upper bound of the devices of one node. */
const devicesOfNode = 2 ** 20;

/**
 * Presents the devices of all nodes as one set. A device's number includes the index of its node.
 */
function allDevices(
  nodes: readonly FragmentNode[],
): Pick<BlobDevices, 'locate' | 'readPlace' | 'reportReadFailure'> {
  const sets = nodes.flatMap((node): DeviceSet[] => {
    const devices = node instanceof LocalFragments ? node.opened : null;
    return devices === null ? [] : [devices];
  });
  const setOf = (device: number): DeviceSet => {
    return must(sets[Math.floor(device / devicesOfNode)], 'the device of a place');
  };
  return {
    locate: (blob, stripe, number) => {
      for (const [at, devices] of sets.entries()) {
        const place = devices.locate(blob, stripe, number);
        if (place !== null) return { ...place, device: at * devicesOfNode + place.device };
      }
      return null;
    },
    readPlace: (place) => {
      return setOf(place.device).readPlace({ ...place, device: place.device % devicesOfNode });
    },
    reportReadFailure: (device, code, why) => {
      setOf(device).reportReadFailure(device % devicesOfNode, code, why);
    },
  };
}
