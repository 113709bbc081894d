/**
 * The node's stored membership. Queued updates share one write, because at the start of a cluster
 * every node stores the start of every other node.
 */

import type { NodeMembership } from '../../../protocols/metadata/index.ts';
import { assert, must, SerialQueue, Waiters } from '../../../runtime/base/index.ts';
import { atNewestAddresses } from './known-nodes.ts';

interface Update {
  readonly next: (current: NodeMembership | null) => NodeMembership | null;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Invariants: `current` is durable, updates apply in order, and one write runs at a time. */
export class MembershipRecord {
  readonly #write: (membership: NodeMembership) => Promise<void>;
  #current: NodeMembership | null;
  readonly #updates = new SerialQueue();
  readonly #waiting: Update[] = [];
  readonly #watchers = new Waiters();
  #areWatchesEnded = false;
  /** Called after each change. */
  changed: () => void = () => undefined;

  constructor(
    current: NodeMembership | null,
    write: (membership: NodeMembership) => Promise<void>,
  ) {
    this.#current = current;
    this.#write = write;
  }

  get current(): NodeMembership | null {
    return this.#current;
  }

  /** The current membership; the node must belong to a cluster. */
  get membership(): NodeMembership {
    return must(this.#current, 'the node belongs to a cluster');
  }

  /** Resolves when no write is under way. */
  settled(): Promise<void> {
    return this.#updates.take(async () => undefined);
  }

  /** Applies `next` to the newest version, and writes the result if it differs. */
  update(next: Update['next']): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.push({ next, resolve, reject }) > 1) return;
      void this.#updates.take(() => this.#apply(this.#waiting.splice(0)));
    });
  }

  /** Yields the newest version at once, and again at each new revision, until the signal aborts. */
  async *watch(signal: AbortSignal): AsyncIterable<NodeMembership> {
    let revision = 0;
    signal.addEventListener('abort', () => this.#watchers.wake(), { once: true });
    while (!signal.aborted && !this.#areWatchesEnded) {
      const current = this.#current;
      if (current !== null && current.revision > revision) {
        revision = current.revision;
        yield current;
      } else await this.#watchers.wait();
    }
  }

  endWatches(): void {
    this.#areWatchesEnded = true;
    this.#watchers.wake();
  }

  async #apply(updates: readonly Update[]): Promise<void> {
    const [changing, others]: [Update[], Update[]] = [[], []];
    let membership = this.#current;
    for (const update of updates) {
      try {
        const next = update.next(membership) ?? membership;
        (next === membership ? others : changing).push(update);
        if (next !== null && next !== membership) membership = atNewestAddresses(next);
      } catch (error) {
        update.reject(error);
      }
    }
    try {
      if (membership !== null && changing.length > 0) {
        const before = this.#current;
        await this.#write(membership);
        assert(this.#current === before, 'one write runs at a time');
        this.#current = membership;
        this.changed();
        this.#watchers.wake();
      }
      for (const { resolve } of updates) resolve();
    } catch (error) {
      for (const { reject } of changing) reject(error);
      // Retries the no-op updates: they may have relied on the write that failed.
      await this.#apply(others);
    }
  }
}
