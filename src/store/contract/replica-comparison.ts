/** The comparison of a shard's replicas: its result, and the requests between nodes. */
import type { DigestQuery } from '../../storage/state/index.ts';

/** Consecutive keys that differ in the same way. Keys are in hexadecimal, and both are included. */
export interface ReplicaDifference {
  readonly first: string;
  readonly last: string;
  readonly keys: number;
  readonly nodes: readonly number[];
  /**
   *   data       these nodes have another value than a quorum, or lack the key, or have it alone
   *   get        a get on these nodes disagrees with their own scan
   *   no-quorum  these nodes disagree, and no quorum has one value
   */
  readonly cause: 'data' | 'get' | 'no-quorum';
}

export interface ShardComparison {
  /** 0 is the metadata shard. */
  readonly shard: number;
  /** `equal` only if every voter was compared over all keys. */
  readonly result: 'equal' | 'different' | 'incomplete';
  readonly differences: readonly ReplicaDifference[];
  /** Keys that differ beyond the most ranges that are listed. */
  readonly unlistedKeys: number;
  readonly uncompared: readonly { readonly node: number; readonly why: string }[];
  /** The nodes whose replicas are rebuilt because of the differences. */
  readonly rebuilt: readonly number[];
}

/** `pass` asks the leader for a whole comparison; the leader sends the others to each voter. */
export type ComparisonRequest = { readonly group: number } & (
  | { readonly kind: 'pass' }
  /** The replica hashes a range when it reaches the mark with this id. */
  | {
      readonly kind: 'expect';
      readonly id: number;
      readonly query: DigestQuery;
      /** See PassOptions. */
      readonly isRequested?: boolean;
    }
  | { readonly kind: 'digest'; readonly id: number }
  | { readonly kind: 'rebuild'; readonly index: number }
);
