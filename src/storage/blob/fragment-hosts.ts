/**
 * Places that hold fragments, as repair sees them: the devices of a plain store
 * (device-fragment-hosts.ts) or the nodes of a cluster (replica/values/cluster-fragment-hosts.ts).
 * A place is a failure domain, so each fragment of a stripe belongs on a different place.
 */
import type { WorkMeter } from '../../runtime/background/index.ts';
import type { ThemisError } from '../../runtime/base/index.ts';
import type { FragmentName } from '../device/index.ts';
import type { ZoneOf } from './fragment-placement.ts';
import type { Manifest } from './manifest.ts';
import type { Code } from './redundancy.ts';
import type { PlaceFacts } from './shard-health-report.ts';
import type { SharedSlab } from './shared-slab.ts';

export interface FragmentCopy {
  readonly place: number;
  /**
   * `sound`: not known to be damaged. `leaving`: sound, but to be moved to another place.
   * `offline`: on a failed device, which may return.
   */
  readonly state: 'sound' | 'leaving' | 'damaged' | 'offline';
}

export interface CatalogValue {
  readonly manifest: Manifest;
  readonly encoded: Uint8Array;
  readonly key: Uint8Array;
}

/** The rules by which the nodes of a cluster share the fragments of a value. */
export interface PlaceZones {
  readonly zoneOf: ZoneOf;
  /** Places that refused a fragment: a copy in a crowded zone is better than none. */
  readonly refusing: ReadonlySet<number>;
  /** Whether the fragments of a whole stripe may move to emptier zones or places now. */
  readonly canMove: boolean;
  /** Another shard owns the value's key and may be moving a fragment, so every sound copy stays. */
  readonly isForeign?: boolean;
  /** Whether a fragment of this size should move, because `from` is much fuller than `to`. */
  evens?(from: number, to: number, bytes: number): boolean;
}

/** The fragments of one value. Methods receive only copies that this object returned. */
export interface LocatedValue<Copy extends FragmentCopy = FragmentCopy> {
  readonly manifest: Manifest;
  /** If each fragment of `manifest` stands for a whole copy: the value in its stored code. */
  readonly stored?: LocatedValue;
  /** Absent for the devices of one machine. */
  readonly zones?: PlaceZones;
  /** In order of preference. */
  copies(name: FragmentName): readonly Copy[];
  /** Places that accept new copies, in order of preference. */
  targets(): readonly number[];
  /**
   * Puts the wanted fragments, sealed, into the slot at `offset`. They are computed from verified
   * fragments and match the manifest. Throws THEMIS_BLOB_LOST.
   */
  rebuild(
    stripe: number,
    wanted: readonly number[],
    offset: number,
    meter: WorkMeter,
  ): Promise<void>;
  /** Writes a fragment from the slab; resolves when the new copy is durable. */
  append(name: FragmentName, place: number, offset: number, bytes: number): Promise<Copy>;
  /** Reads the copy from its disk. Resolves with its defect, or null when it is sound. */
  verify(name: FragmentName, copy: Copy): Promise<string | null>;
  drop(name: FragmentName, copy: Copy): Promise<void>;
}

export interface FragmentHosts {
  /** Memory for stripes that are being rebuilt. */
  readonly slab: SharedSlab;
  /** Limits on concurrent repair: values at once, and stripes per value. */
  readonly valuesAtOnce: number;
  readonly stripesAtOnce: number;
  /** Repairs of other shards take their memory from `slab` too. */
  readonly isSlabShared?: boolean;
  /** Why no repair may start now, or null. */
  readonly blocker: ThemisError | null;
  /** True in a one-node cluster, where a readable value has all the redundancy possible. */
  readonly isAlone?: boolean;
  /**
   * Changes when a node joins, leaves or may have lost fragments, and when values may need another
   * code. Absent for devices.
   */
  readonly lossMarks?: string;
  /** Absent for nodes, whose states the cluster reports. */
  readonly health?: PlaceFacts;
  /** The code that `locate` reports for a stored value, if it may differ. */
  keptCode?(stored: Code, key?: Uint8Array): Code;
  /** Reads indexes only. Results are in the order of the values. */
  locate(values: readonly CatalogValue[]): Promise<readonly LocatedValue[]>;
  /** The error for a stripe that has more fragments than there are places. */
  tooFew(manifest: Manifest): ThemisError;
}
