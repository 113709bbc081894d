/** Nodes and shards of the cluster for clients that follow them. */

import type { NodeMembership } from '../../../protocols/metadata/index.js';
import { Waiters } from '../../../runtime/base/index.js';
import type { MembershipRecord } from './membership-record.js';

export class TopologyWatch {
  readonly #record: MembershipRecord;
  readonly #changes = new Waiters();
  #isClosed = false;

  constructor(record: MembershipRecord) {
    this.#record = record;
  }

  changed(): void {
    this.#changes.wake();
  }

  /** Yields the newest version at once, and again at every change, until the signal aborts. */
  async *values(signal: AbortSignal): AsyncIterable<NodeMembership> {
    let revision = 0;
    signal.addEventListener('abort', () => this.#changes.wake(), { once: true });
    while (!signal.aborted && !this.#isClosed) {
      const { current } = this.#record;
      if (current !== null && current.revision > revision) {
        revision = current.revision;
        yield current;
      } else await this.#changes.wait();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.changed();
  }
}
