/**
 * A node's current view of the others; connectivity.ts maintains it from heartbeats. All groups of
 * a node share it, so that an idle group costs nothing.
 */
export interface ClusterView {
  /** This node's own log makes progress: it may lead. */
  readonly fit: boolean;
  /** Whether this node receives heartbeats from that one; always true for itself. */
  hears(node: number): boolean;
  /**
   * Nodes whose heartbeats `node` reports receiving, itself included; empty without a fresh report.
   */
  heardBy(node: number): ReadonlySet<number>;
  /** Whether that node reported that it may lead. */
  isFit(node: number): boolean;
  /** Whether that node should lead only while no other can. A preference, outside `version`. */
  leadsLast(node: number): boolean;
  /** Changes with each start of that node, also as another incarnation; 0 while unknown. */
  bootOf(node: number): number;
  /** Groups of this node that have no leader now. */
  readonly leaderless: number;
  /** How much longer than on a quiet host this node waits for its most punctual peer. */
  readonly graceMs: number;
  /** Rises whenever any field but `leaderless` and `graceMs` changes. */
  readonly version: number;
}
