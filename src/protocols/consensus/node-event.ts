/** Events and effects of paxos-node.ts. */
import type { GroupEffect } from './group-effect.js';
import type { GroupEvent } from './group-event.js';
import type { Envelope } from './message.js';

export type NodeEvent =
  /** A message arrived; its bytes were decoded for this cluster. */
  | { readonly type: 'receive'; readonly envelope: Envelope }
  /** A node has closed its connections to this one. */
  | { readonly type: 'disconnected'; readonly node: number }
  /** This node has work ahead that may stall it, until this time. */
  | { readonly type: 'busy'; readonly untilMs: number }
  /** The time of `wakeAtMs` has come. */
  | { readonly type: 'tick' }
  | { readonly type: 'group'; readonly group: number; readonly event: GroupEvent }
  /** The node's log makes progress, or does not any more. */
  | { readonly type: 'fitness'; readonly fit: boolean }
  /** The state of a group, once `index` was applied, has this hash; members compare. */
  | {
      readonly type: 'stateHash';
      readonly group: number;
      readonly index: number;
      readonly hash: bigint;
    };

export type NodeEffect =
  /** All messages of this step to one node, in order. */
  | { readonly type: 'send'; readonly to: number; readonly envelopes: readonly Envelope[] }
  /** All effects of groups but `send`. */
  | { readonly type: 'group'; readonly group: number; readonly effect: NodeGroupEffect }
  /** A quorum has another state than that member at the same index. */
  | {
      readonly type: 'memberDiverged';
      readonly group: number;
      readonly node: number;
      readonly index: number;
    };

export type NodeGroupEffect =
  | Exclude<GroupEffect, { readonly type: 'send' }>
  /** A quorum has another state than this node at the same index: the state must not be used. */
  | { readonly type: 'stateDiverged'; readonly index: number };
