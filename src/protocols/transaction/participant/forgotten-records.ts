/** Deletes, in batches, the records of transactions that every shard has applied. */
import { assert, harmless } from '../../../runtime/base/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import { recordKey } from '../common/record.ts';
import type { TickWrites } from '../common/tick-writes.ts';

/** Maximum records deleted by one write. */
const deletedMax = 1_000;
/** How long the first queued record waits for more records. */
const gatherMs = 20;
/** A batch smaller than `deletedMin` waits up to `gathersMax` times: each costs a log round. */
const deletedMin = 32;
const gathersMax = 10;
/**
 * Callers wait for the locks of orphans, and nobody waits for these deletions. So a backlog of
 * orphans goes first, but only for this many waits: it may be stuck at a lost shard.
 */
const gathersInBacklogMax = 100;

/** Invariant: at most one timer is pending. */
export class ForgottenRecords {
  readonly #writes: TickWrites;
  readonly #timers: Timers;
  readonly #hasBacklog: () => boolean;
  #names: string[] = [];
  /** `#names`, and the names whose deletion is not committed yet. */
  #undeleted = new Set<string>();
  #gathering: TimerHandle | null = null;

  constructor(writes: TickWrites, timers: Timers, hasBacklog: () => boolean) {
    this.#writes = writes;
    this.#timers = timers;
    this.#hasBacklog = hasBacklog;
  }

  /** While true, the name cannot be used again: the deletion would remove the new record. */
  has(transaction: string): boolean {
    return this.#undeleted.has(transaction);
  }

  add(transaction: string): void {
    assert(!this.#undeleted.has(transaction), 'a record is queued for deletion once');
    this.#undeleted.add(transaction);
    this.#names.push(transaction);
    if (this.#gathering === null) this.#gather(1);
  }

  #gather(round: number): void {
    assert(this.#gathering === null, 'one timer gathers the records');
    this.#gathering = this.#timers.after(gatherMs, () => {
      this.#gathering = null;
      if (this.#waitsAfter(round)) this.#gather(round + 1);
      else this.#deleteAll().catch(harmless('the next leader deletes the records'));
    });
  }

  #waitsAfter(round: number): boolean {
    if (this.#hasBacklog()) return round < gathersInBacklogMax;
    return this.#names.length < deletedMin && round < gathersMax;
  }

  /** Drops the queue when leadership is lost; the next leader deletes the records. */
  clear(): void {
    this.#names = [];
    this.#undeleted = new Set();
    this.#gathering?.cancel();
    this.#gathering = null;
  }

  async #deleteAll(): Promise<void> {
    while (this.#names.length > 0) {
      const names = this.#names.splice(0, deletedMax);
      const operations = names.map((name) => ({ type: 'del', key: recordKey(name) }) as const);
      const undeleted = this.#undeleted;
      try {
        await this.#writes.add({ operations, check: () => undefined, canWait: true });
      } finally {
        for (const name of names) undeleted.delete(name);
      }
    }
  }
}
