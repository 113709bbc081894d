/** The plain data that a node or an embedded store gives for reports. It crosses connections. */
import type { ErrorCode } from '../base/index.ts';
import type { Objectives } from '../config/index.ts';
import type { DiskSpace } from '../io/index.ts';
import type { SampledCalls } from './call-sampler.ts';
import type { Cells } from './tally.ts';

export interface SloWarning {
  readonly code: ErrorCode;
  readonly message: string;
}

export interface SloQuestion {
  /** Lengths of windows to sum up, in seconds; 0 is the window of the objectives. */
  readonly sums: readonly number[];
  /** How far back single slots are wanted, in seconds; 0 for none. */
  readonly slotSeconds: number;
  /** Measures the folder now, however recently that was done. */
  readonly measuresData?: boolean;
  /** Also asks for the sampled calls. They show keys, so a client needs the role `read`. */
  readonly withCalls?: boolean;
  /** Nodes that have just failed to answer; a client does not wait for them again. */
  readonly silent?: Measurements['silent'];
}

export interface Durability {
  /** Large values that cannot be read. */
  readonly lostValues: number;
  /** Shards with damaged keys that no copy can restore; absent without any. */
  readonly damagedShards?: number;
  /** Working replicas of the shard with the fewest; null before the first verdict. */
  readonly replicas: number | null;
  /** Replicas that a shard of keys is meant to have. */
  readonly voters: number;
  /** The replicas that a cluster of nodes was given; absent for the default. */
  readonly wanted?: number;
  /** Copies of the data that belong in this folder: 0.6 at one of five nodes, 0 at a spare. */
  readonly copies?: number;
}

export interface NodeObservation {
  /** 0 for an embedded store. */
  readonly node: number;
  readonly wallMs: number;
  readonly objectives: Objectives;
  /** In the order of the question. */
  readonly sums: readonly Cells[];
  /** Oldest first. `ageMs` is that of a slot's middle; the shards are added up as shard 0. */
  readonly slots: readonly { readonly ageMs: number; readonly cells: Cells }[];
  readonly durability: Durability;
  readonly disk: DiskSpace | null;
  readonly dataBytes: number | null;
  readonly folderBytes?: number | null;
  readonly warnings: readonly SloWarning[];
  /** Only after `withCalls`. */
  readonly calls?: SampledCalls;
}

export interface Measurements {
  /** At least one. */
  readonly answers: readonly NodeObservation[];
  /** Nodes that did not answer. */
  readonly silent: readonly (SloWarning & { readonly node: number })[];
}

/** A store, or anything else that reaches the nodes. */
export interface Observable {
  observe(question: SloQuestion): Promise<Measurements>;
}
