/** The nodes of a cluster, from the newest description that a node has sent. */

import type { KnownCluster } from '../../network/rpc/index.ts';
import { assert, isThemisError, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { NodeFinder } from './node-finder.ts';

/** `describe` asks any node; after the first `update`, any node of the same cluster. */
type ClusterSource = Pick<NodeFinder, 'describe' | 'update'>;

/** Invariants: the revision only rises, the cluster id stays, and one query runs at a time. */
export class ClusterTracker {
  readonly #finder: ClusterSource;
  readonly #timers: Timers;
  readonly #regular: TimerHandle;
  #asking: Promise<ThemisError | null> | null = null;
  #newest: KnownCluster;
  #isRefreshing = false;
  #isClosed = false;

  /** Rejects when no node answers. */
  static async open(finder: ClusterSource, timers: Timers): Promise<ClusterTracker> {
    return new ClusterTracker(finder, timers, await finder.describe());
  }

  private constructor(finder: ClusterSource, timers: Timers, newest: KnownCluster) {
    this.#finder = finder;
    this.#timers = timers;
    this.#newest = newest;
    finder.update(newest);
    // Otherwise all nodes in an idle client's list could be replaced without its noticing.
    this.#regular = timers.every(limits.clientDescribeEveryMs, () => this.refresh());
  }

  get newest(): KnownCluster {
    return this.#newest;
  }

  /** Schedules a refresh after a node was unreachable. Concurrent calls share one. */
  refresh(): void {
    if (this.#isRefreshing || this.#isClosed) return;
    this.#isRefreshing = true;
    this.#timers.after(limits.clientRefreshMs, () => {
      this.update().finally(() => {
        this.#isRefreshing = false;
      });
    });
  }

  /** Refreshes now. Resolves with null, or with the error if no node has answered. */
  update(): Promise<ThemisError | null> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = null;
    });
    return this.#asking;
  }

  close(): void {
    this.#isClosed = true;
    this.#regular.cancel();
  }

  async #ask(): Promise<ThemisError | null> {
    if (this.#isClosed) return null;
    try {
      const found = await this.#finder.describe();
      if (found.revision <= this.#newest.revision) return null;
      assert(found.clusterId === this.#newest.clusterId, 'a client belongs to one cluster');
      this.#newest = found;
      this.#finder.update(found);
      return null;
    } catch (error) {
      // The next call that fails asks again.
      if (!isThemisError(error)) throw error;
      return error;
    }
  }
}
