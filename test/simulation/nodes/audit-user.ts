/**
 * Three clients race in rounds, each with new keys. A seller puts a sale. An auditor reads the sale
 * and an order at once. A buyer puts the order, and then reads the sale. If the auditor finds the
 * sale without the order, the sale came first, so the buyer must find it.
 *
 * The rounds overlap, so that a slow write holds up no later round.
 */

import type { Themis } from '../../../src/api/database/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import {
  type ReadDeps,
  readSomehow,
  storeReads,
  type WantedKeys,
} from '../../../src/tools/chaos/workloads/reads.ts';
import { type FoundEntries, rangeOf } from '../../../src/tools/checker/index.ts';
import type { Scheduler } from '../scheduler.ts';
import { publicStoreOf, type UserProcess } from './isolation-user.ts';
import type { NodesUser } from './nodes-users.ts';

export interface AuditDeps {
  /** Of the seller, the auditor and the buyer. One process would order their calls. */
  readonly processes: readonly UserProcess[];
  readonly scheduler: Scheduler;
  readonly random: RandomStream;
  readonly answered: () => void;
  readonly fail: (error: unknown) => void;
}

type Read = (db: Themis, wanted: WantedKeys, deps: ReadDeps) => Promise<FoundEntries>;

const reads: readonly (readonly [string, Read])[] = Object.entries({
  ...storeReads,
  transaction: ((db, wanted, deps) => {
    return db.transaction((tx) => readSomehow(tx, wanted, deps));
  }) satisfies Read,
});

const roundMsMax = 30;
/** The longest time from one call of a round to the next. */
const stepMsMax = 10;

export class AuditUser implements NodesUser {
  readonly #deps: AuditDeps;
  #dbs: Promise<Themis[]> | null = null;
  #rounds = 0;
  #running = 0;
  #judged = 0;
  #isStopped = false;

  constructor(deps: AuditDeps) {
    this.#deps = deps;
    this.#plan();
  }

  get isBusy(): boolean {
    return this.#running > 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  lost(): void {
    this.#deps.fail(new Error('The clients of an audit must not vanish.'));
  }

  async check(): Promise<void> {
    if (this.#judged === 0) throw new Error('liveness: no audit was answered');
  }

  #plan(): void {
    const { processes, scheduler, random, fail } = this.#deps;
    scheduler.after(random.float() * roundMsMax, () => {
      if (this.#isStopped) return;
      this.#plan();
      const stores = processes.flatMap(({ store }) => store ?? []);
      if (stores.length < processes.length) return;
      this.#dbs ??= Promise.all(stores.map((store) => publicStoreOf(store, scheduler)));
      this.#running++;
      this.#dbs
        .then((dbs) => this.#round(dbs))
        // A call that fails with a code shows nothing.
        .catch((error: unknown) => codeOf(error) ?? fail(error))
        .finally(() => this.#running--);
    });
  }

  async #round(dbs: readonly Themis[]): Promise<void> {
    const [seller, auditor, buyer] = dbs as [Themis, Themis, Themis];
    const prefix = `audit/${this.#rounds++}/`;
    const [sale, order] = [`${prefix}sale`, `${prefix}order`];
    const [, audit, later] = await Promise.all([
      seller.put(sale, 'closed'),
      this.#after(1).then(() => this.#read(auditor, [sale, order], prefix)),
      this.#after(4).then(async () => {
        await buyer.put(order, 'one');
        const got = buyer
          .get(sale)
          .then((value) => ({ call: 'get', hasSale: value !== undefined }));
        const other = this.#read(buyer, [sale], sale).then(({ call, found }) => {
          return { call, hasSale: found.has(sale) };
        });
        return Promise.all([got, other]);
      }),
    ]);
    this.#judged++;
    this.#deps.answered();
    const missed = later.find(({ hasSale }) => !hasSale);
    if (!audit.found.has(sale) || audit.found.has(order) || missed === undefined) return;
    throw new Error(
      `audit: a ${audit.call} found ${sale} without ${order}; ` +
        `after the order, a ${missed.call} missed the sale`,
    );
  }

  async #read(db: Themis, keys: readonly string[], prefix: string) {
    const { random } = this.#deps;
    const [call, read] = must(reads[random.below(reads.length)], 'there is a choice');
    const deps = { random, pause: async () => undefined };
    return { call, found: await read(db, { keys, range: rangeOf(prefix) }, deps) };
  }

  #after(steps: number): Promise<void> {
    const { scheduler, random } = this.#deps;
    return new Promise((resolve) => scheduler.after(random.float() * steps * stepMsMax, resolve));
  }
}
