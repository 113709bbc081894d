/** Refuses the reads and writes of clients at shards that are overloaded. */

import { groupOf } from '../../protocols/metadata/index.js';
import type { BodyReader } from '../../runtime/codec/index.js';
import type { Handler, PendingAnswer } from '../frames/index.js';
import { type CallPolicy, LoadShare, SharedLoad } from '../resilience/index.js';
import { methodOf } from './calls/table.js';

export type AdmitCall = (method: number, body: BodyReader, handler: Handler) => PendingAnswer;

/** Invariants: all connections share the queues of a shard. The metadata shard has none. */
export class NodeLoad {
  readonly #policy: CallPolicy;
  readonly #isServed: (shard: number) => boolean;
  /** Keyed by 2 * group for reads, and 2 * group + 1 for writes. */
  readonly #queues = new Map<number, SharedLoad>();

  constructor(policy: CallPolicy, isServed: (shard: number) => boolean) {
    this.#policy = policy;
    this.#isServed = isServed;
  }

  /** Returns the admission control of one connection. */
  forClient(): AdmitCall {
    const shares = new Map<number, LoadShare>();
    return (method, body, handler) => {
      const load = methodOf(method)?.load ?? null;
      if (load === null) return handler(body);
      const isWrite = load === 'write';
      const { bytes, at, left } = body;
      const shard = body.varint();
      body.reset(bytes, at, at + left);
      const group = groupOf(shard);
      const queue = 2 * group + (isWrite ? 1 : 0);
      let share = shares.get(queue);
      if (share === undefined) {
        // Clients read the slot map in group 0.
        if (group === 0 || !this.#isServed(shard)) return handler(body);
        share = new LoadShare(
          this.#queueOf(queue, `${isWrite ? 'Writes to' : 'Reads of'} shard ${group}`),
        );
        shares.set(queue, share);
      }
      return share.admit<unknown>(left, () => handler(body)) as PendingAnswer;
    };
  }

  #queueOf(queue: number, name: string): SharedLoad {
    const load =
      this.#queues.get(queue) ?? new SharedLoad(this.#policy.newLimit(name, () => undefined));
    this.#queues.set(queue, load);
    return load;
  }
}
