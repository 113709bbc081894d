/**
 * Fragments of large values at one node of a cluster, in this process or behind a connection: the
 * cluster's counterpart of a device. Calls fail with a ThemisError when the node is unreachable.
 */
import type { BlobExtent } from '../../storage/blob/index.ts';
import type { ExpectedFragment, FragmentMemory, FragmentName } from '../../storage/device/index.ts';

/** A sealed fragment in memory, as it lies on its device. */
export interface SealedBytes {
  readonly memory: FragmentMemory;
  readonly offset: number;
  readonly bytes: number;
  /** Once false, the memory has another use, and the append must not begin. */
  readonly isWanted?: (() => boolean) | undefined;
}

/**
 * The leadership under which fragments are repaired. A node that has seen a later ballot refuses an
 * earlier one, so that two leaders never delete different copies as surplus.
 */
export interface RepairFence {
  readonly group: number;
  readonly ballot: number;
}

export interface FragmentSpace {
  /** Bytes of the node's fragments. */
  readonly usedBytes: number;
  /** Those, plus the free bytes of its drive and those that compaction can free. Above 0. */
  readonly capacityBytes: number;
}

export interface FragmentNode {
  readonly node: number;
  /**
   * Changes whenever the node may have lost fragments: by a restart, a failed device, or damage.
   */
  readonly lossMark: string;
  /** False while its heartbeats do not arrive. */
  readonly isReachable: boolean;
  /** The node is leaving the cluster, so its fragments must move elsewhere. */
  readonly isLeaving: boolean;
  /** Resolves when the fragment is durable; its memory stays as it is while it is wanted. */
  append(name: FragmentName, sealed: SealedBytes): Promise<void>;
  /** Lends the sealed fragment to `use`; false when the node has none that is sound. */
  read(
    expected: ExpectedFragment,
    bytes: number,
    use: (sealed: Uint8Array) => void,
  ): Promise<boolean>;
  /** Returns a presence map per manifest: byte i is 1 if this node stores fragment i. */
  find(manifests: readonly Uint8Array[], fence?: RepairFence): Promise<Uint8Array[]>;
  /**
   * Reads this node's fragments of the stripes [first, end) of a value, and deletes damaged ones.
   * Resolves with the number of bytes read.
   */
  verify(first: number, end: number, manifest: Uint8Array): Promise<number>;
  /** Deletes all fragments of these values. */
  remove(blobs: readonly BlobExtent[]): Promise<void>;
  /** Whether the node's replica of a shard still holds a snapshot from its time as the leader. */
  hasSnapshot(group: number): Promise<boolean>;
  /** Null if the node can store no fragments. */
  space(): Promise<FragmentSpace | null>;
  /** Deletes a fragment of which there is another copy. */
  drop(name: FragmentName, fence: RepairFence): Promise<void>;
}

/** The fragments on a node's own devices, as other nodes call them. */
export interface ServedFragments extends FragmentNode {
  /** Verifies and appends a fragment that came over a connection. */
  arrived(name: FragmentName, sealed: Uint8Array): Promise<void>;
  /** A copy of a fragment; undefined when the node has no sound one. */
  copied(expected: ExpectedFragment, bytes: number): Promise<Uint8Array | undefined>;
}
