/**
 * The nodes of a cluster as places that hold fragments, for one leadership of one shard. Searches
 * and deletions carry the leader's ballot as a fencing token, so that a deposed leader cannot
 * delete a copy that the new one relies on.
 */
import { isLeaderLost, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { within } from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  type CatalogValue,
  type Code,
  digestOf,
  type FragmentCopy,
  type FragmentHosts,
  fragmentStride,
  type LocatedValue,
  type Manifest,
  type PlaceZones,
  type SharedSlab,
} from '../../../storage/blob/index.ts';
import type { FragmentName } from '../../../storage/device/index.ts';
import type { FragmentNode, RepairFence } from '../../../store/contract/index.ts';
import { FragmentBalance } from './fragment-balance.ts';
import type { FragmentSearch } from './fragment-search.ts';
import { sendFragment } from './nodes-as-devices.ts';
import { type GatheringDeps, gather, type Holder } from './stripe-gathering.ts';
import { type CodedValue, type HeldFragments, WholeCopies } from './whole-copies.ts';

export interface ClusterFragmentHostsDeps extends GatheringDeps {
  readonly kernel: Kernel;
  readonly nodes: () => readonly FragmentNode[];
  /** The zone of each node, by its number. */
  readonly zones: () => ReadonlyMap<number, string>;
  readonly search: FragmentSearch;
  readonly fence: RepairFence;
  /** Whether the shard owns a key. During a split, two shards name the same values. */
  readonly owns: (key: Uint8Array) => boolean;
  readonly isReadOnly: boolean;
  /** See `keptCode`; returns `stored` itself unless the value is kept as whole copies. */
  readonly keptCode: (stored: Code, key?: Uint8Array) => Code;
  /** Changes whenever the result of `keptCode` may change. */
  readonly shapeMark: () => string;
}

export class ClusterFragmentHosts implements FragmentHosts {
  readonly slab: SharedSlab;
  /** The repairs of all shards that a node leads share the slab. */
  readonly valuesAtOnce = 1;
  readonly stripesAtOnce = 1;
  readonly isSlabShared = true;
  readonly balance = new FragmentBalance();
  readonly #deps: ClusterFragmentHostsDeps;
  /** Nodes whose device refused the last fragment; the next attempt prefers others. */
  readonly #refusing = new Set<number>();
  /** Copies whose deletion got no answer, by `copyKey`. The request may still arrive. */
  readonly #doubtful = new Set<string>();

  constructor(deps: ClusterFragmentHostsDeps) {
    this.#deps = deps;
    this.slab = deps.slab;
  }

  /** Nodes restart routinely, so repair waits for an unreachable one until it is declared lost. */
  get blocker(): ThemisError | null {
    if (this.#deps.isReadOnly) {
      const message = 'Missing fragments are rebuilt when the store is opened without readOnly.';
      return new ThemisError('THEMIS_READ_ONLY', message);
    }
    const away = this.#deps
      .nodes()
      .filter(({ isLeaving, isReachable }) => !isLeaving && !isReachable)
      .map(({ node }) => node);
    if (away.length === 0) return null;
    const [subject, end] =
      away.length === 1
        ? [`Node ${away[0]} is`, 'it answers, or is']
        : [`Nodes ${away.join(', ')} are`, 'the nodes answer, or are'];
    const message =
      `${subject} away and may have the missing fragments. They are rebuilt when ${end} ` +
      'given up as lost.';
    return new ThemisError('THEMIS_DEVICES_TOO_FEW', message);
  }

  get isAlone(): boolean {
    return this.#deps.nodes().length === 1;
  }

  keptCode(stored: Code, key?: Uint8Array): Code {
    return this.#deps.keptCode(stored, key);
  }

  get reachable(): number[] {
    return this.#deps.nodes().flatMap(({ node, isReachable }) => (isReachable ? [node] : []));
  }

  get lossMarks(): string {
    const { nodes, shapeMark } = this.#deps;
    const marks = nodes().map(({ lossMark, isReachable }) => (isReachable ? lossMark : 'away'));
    return `${marks} ${shapeMark()}`;
  }

  /**
   * A fingerprint of the nodes. When it changes, a survey or a repair may have a different result.
   */
  get membership(): string {
    const zones = this.#deps.zones();
    const nodes = this.#deps.nodes().map(({ node, isLeaving }) => {
      return [node, isLeaving, zones.get(node), this.#refusing.has(node)];
    });
    return `${nodes} ${this.lossMarks} ${this.balance.underfilled}`;
  }

  /** Throws THEMIS_UNAVAILABLE when a reachable node does not answer, or refuses the fence. */
  async locate(values: readonly CatalogValue[]): Promise<LocatedValue[]> {
    const { nodes, search, fence, owns } = this.#deps;
    const asked = nodes().filter(({ isReachable }) => isReachable);
    const manifests = values.map(({ encoded }) => encoded);
    const [holders, spaces] = await Promise.all([
      search.ask(manifests, { nodes: asked, fence }),
      search.spaces(asked.filter(({ isLeaving }) => !isLeaving)),
    ]);
    this.balance.measured(spaces);
    const silent = asked.find((node) => !holders[0]?.some((holder) => holder.node === node));
    if (silent !== undefined) {
      const message = `Node ${silent.node} did not say which fragments it has.`;
      throw new ThemisError('THEMIS_UNAVAILABLE', message);
    }
    const known = this.#deps.zones();
    const { balance } = this;
    const isUnblocked = this.blocker === null;
    const term = { ...this.#deps, balance, doubtful: this.#doubtful };
    return values.map(({ manifest, key }, at) => {
      const zones: NodeZones = {
        zoneOf: (node) => known.get(node),
        refusing: this.#refusing,
        // A split may take the key away between two stripes.
        get canMove() {
          return isUnblocked && owns(key);
        },
        isForeign: !owns(key),
        evens: (from, to, bytes) => balance.evens(from, to, bytes),
      };
      const own = must(holders[at], 'holders of each value');
      const stored = new ValueOnNodes(term, manifest, own, zones);
      const kept = this.keptCode(manifest, key);
      return kept === manifest ? stored : new WholeCopies(stored, kept.parity);
    });
  }

  tooFew({ data, parity }: Manifest): ThemisError {
    const message =
      `A large value stored as ${data}+${parity} needs ${data + parity} nodes, one for each ` +
      'fragment, and fewer can take one. Add a node, or repair or enlarge the drive of one.';
    return new ThemisError('THEMIS_DEVICES_TOO_FEW', message);
  }
}

interface NodeZones extends PlaceZones {
  readonly refusing: Set<number>;
}

interface ValueOnNodesDeps extends ClusterFragmentHostsDeps {
  readonly balance: FragmentBalance;
  readonly doubtful: Set<string>;
}

class ValueOnNodes implements CodedValue {
  readonly manifest: Manifest;
  readonly zones: NodeZones;
  readonly #deps: ValueOnNodesDeps;
  readonly #holders: readonly Holder[];

  constructor(
    deps: ValueOnNodesDeps,
    manifest: Manifest,
    holders: readonly Holder[],
    zones: NodeZones,
  ) {
    this.zones = zones;
    this.#deps = deps;
    this.manifest = manifest;
    this.#holders = holders;
  }

  copies({ stripe, number }: FragmentName): FragmentCopy[] {
    return this.holdings(stripe, [number]);
  }

  /** Prefers the emptier node, so that an interrupted move is finished and not undone. */
  holdings(stripe: number, among?: readonly number[]): HeldFragments[] {
    const { balance, doubtful } = this.#deps;
    const { blob, data, parity } = this.manifest;
    const width = data + parity;
    const asked = among ?? Array.from({ length: width }, (_, number) => number);
    const holdings = this.#holders.flatMap(({ node, found }): HeldFragments[] => {
      const numbers = asked.filter((number) => found[stripe * width + number] === 1);
      const state = node.isLeaving ? 'leaving' : 'sound';
      return numbers.length === 0 ? [] : [{ place: node.node, state, numbers }];
    });
    const doubt = ({ place, numbers }: HeldFragments): number => {
      return Number(
        numbers.some((number) => doubtful.has(copyKey({ blob, stripe, number }, place))),
      );
    };
    return holdings.sort((a, b) => doubt(a) - doubt(b) || balance.compare(a.place, b.place));
  }

  hasRoom(place: number): boolean {
    return this.#deps.balance.hasRoom(place, this.manifest.stripeBytes);
  }

  targets(): number[] {
    const staying = this.#holders.filter(({ node }) => !node.isLeaving);
    return this.#deps.balance.emptiestFirst(staying.map(({ node }) => node.node));
  }

  rebuild(stripe: number, wanted: readonly number[], offset: number): Promise<void> {
    const { manifest } = this;
    return gather(this.#deps, { manifest, stripe, holders: this.#holders, offset }, wanted);
  }

  async append(name: FragmentName, place: number, offset: number, bytes: number) {
    const { kernel, slab: memory } = this.#deps;
    let hasSlot = true;
    const sealed = { memory, offset, bytes, isWanted: () => hasSlot };
    try {
      await this.#ask(place, (node) => sendFragment(kernel, node, name, sealed));
    } catch (error) {
      hasSlot = false;
      if (!isLeaderLost(error)) this.zones.refusing.add(place);
      throw error;
    }
    this.zones.refusing.delete(place);
    this.#deps.balance.changed(place, bytes);
    return { place, state: 'sound' } as const;
  }

  /** A node verifies each fragment that it reads, and deletes a damaged one. */
  async verify(name: FragmentName, { place }: FragmentCopy): Promise<string | null> {
    const { manifest } = this;
    const bytes = fragmentStride(manifest, name.stripe);
    const expected = { ...name, digest: digestOf(manifest, name) };
    const isSound = await this.#ask(place, (node) => node.read(expected, bytes, () => undefined));
    return isSound ? null : `node ${place} has no sound copy`;
  }

  async drop(name: FragmentName, { place }: FragmentCopy): Promise<void> {
    const { fence, balance, doubtful } = this.#deps;
    doubtful.add(copyKey(name, place));
    await this.#node(place).drop(name, fence);
    doubtful.delete(copyKey(name, place));
    balance.changed(place, -fragmentStride(this.manifest, name.stripe));
  }

  /** A call that a hung device holds must not stop the repair of other values. */
  #ask<T>(place: number, call: (node: FragmentNode) => Promise<T>): Promise<T> {
    return within(this.#deps.timers, limits.blobWriteMs, call(this.#node(place)), () => {
      throw new ThemisError('THEMIS_DEVICE_FAILED', `The device of node ${place} does not answer.`);
    });
  }

  #node(place: number): FragmentNode {
    const holder = this.#holders.find(({ node }) => node.node === place);
    return must(holder, 'places are nodes that answered').node;
  }
}

function copyKey({ blob, stripe, number }: FragmentName, place: number): string {
  return `${blob} ${stripe} ${number} ${place}`;
}
