/**
 * Gives `db.update` the call order of `db.put`, and group commit. An update latches its key like a
 * conditional write. Updates that wait for that latch, with no other call on the key between them,
 * form a group, and run in one transaction, in call order.
 */
import { nameOf } from '../../protocols/transaction/index.ts';
import {
  type CallerContext,
  callerContext,
  codeOf,
  Deferred,
  invalid,
  must,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { atEndOfTick } from '../../runtime/io/index.ts';
import { excuse } from '../../runtime/slo/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import type { JoinWrite } from '../../store/writes/index.ts';
import {
  type AnyLevel,
  inContextOf,
  isListened,
  isOptions,
  optionsOf,
  ownStoredKey,
} from '../level/index.ts';
import type { UpdateOptions } from './entry-methods.ts';
import { afterSentWrites, runOrdered } from './ordered-call.ts';

type ChangeValue = (value: unknown) => unknown;
type UpdatedStore = Pick<PublicStore, 'order' | 'pins' | 'transactions'>;
type Transact = (callback: (tx: unknown) => Promise<unknown>) => Promise<unknown>;

/** A call of `db.update`. */
export interface SoleUpdate {
  readonly level: AnyLevel;
  readonly key: () => unknown;
  readonly change: ChangeValue;
  readonly options: UpdateOptions;
  /** Makes the update in a transaction, with a wrapper of `change`. */
  readonly apply: (tx: unknown, change: ChangeValue) => Promise<unknown>;
}

interface WaitingUpdate {
  readonly update: SoleUpdate;
  /** Makes the update in a transaction of its own. */
  readonly runAlone: () => Promise<unknown>;
  /** The caller's async context, for `change` and the hooks. */
  readonly context: CallerContext;
  readonly result: Deferred<unknown>;
}

interface OpenGroup {
  readonly members: WaitingUpdate[];
  readonly join: JoinWrite;
}

/** A condition, lease, signal or budget would apply to the whole group. */
const groupedOptions = new Set(['keyEncoding', 'valueEncoding', 'ttlMs']);

/** Null for an invalid key, which its transaction reports. */
export function updatedKey({ level, key, options }: SoleUpdate): Uint8Array | null {
  try {
    return ownStoredKey(level, key(), optionsOf(options).keyEncoding);
  } catch {
    return null;
  }
}

/** A listener gets the event of a transaction in the context of one caller. */
function mayShare({ level, change, options }: SoleUpdate): boolean {
  if (typeof change !== 'function' || !isOptions(options) || isListened(level)) return false;
  return Object.keys(options).every((name) => groupedOptions.has(name));
}

/** Invariant: a group is in `#open` until its latch is granted, or a newer group replaces it. */
export class UpdateGroups {
  readonly #store: UpdatedStore;
  readonly #transact: Transact;
  readonly #open = new Map<string, OpenGroup>();

  constructor(store: UpdatedStore, transact: Transact) {
    this.#store = store;
    this.#transact = transact;
  }

  /** Throws THEMIS_OVERLOADED. */
  run(key: Uint8Array, update: SoleUpdate, runAlone: () => Promise<unknown>): Promise<unknown> {
    if (this.#store.order.isNext([key]) || !mayShare(update)) {
      return this.#inOrder(key, update, runAlone);
    }
    const context = callerContext();
    const member = { update, runAlone, context, result: new Deferred<unknown>() };
    const group = this.#open.get(nameOf(key));
    const leave = group?.join() ?? null;
    if (leave === null) this.#beginGroup(key, member);
    else {
      group?.members.push(member);
      member.result.promise.then(leave, leave);
    }
    return member.result.promise;
  }

  #inOrder<T>(key: Uint8Array, { level, options }: SoleUpdate, work: () => Promise<T>): Promise<T> {
    const { signal } = optionsOf(options);
    const run = () => afterSentWrites(this.#store, { level, key, signal }, work);
    const write = { scope: [key], bytes: key.length };
    return runOrdered(this.#store.order, { group: null, write, signal, run });
  }

  #beginGroup(key: Uint8Array, first: WaitingUpdate): void {
    const members = [first];
    const { order, pins } = this.#store;
    const name = nameOf(key);
    const close = (): void => {
      if (this.#open.get(name)?.members === members) this.#open.delete(name);
    };
    const run = async (): Promise<void> => {
      // The callers of the updates before call again within a tick, and join this group.
      await pins.nextTurn();
      close();
      await this.#runAll(members);
      await pins.nextTurn();
    };
    this.#inOrder(key, first.update, run).catch((error: unknown) => {
      close();
      for (const { result } of members) result.reject(error);
    });
    this.#open.set(name, { members, join: order.joinable(key) });
  }

  /** Rejects in an outage, in which the remaining updates would time out one by one. */
  async #runAll(members: readonly WaitingUpdate[]): Promise<void> {
    for (let next = 0; next < members.length;) {
      next += await this.#commit(members.slice(next, next + limits.updatesOfCommitMax));
      this.#store.order.progressed();
    }
  }

  /**
   * Runs the first updates in one transaction, and returns their number. A `change` that throws
   * fails only its update. One that outlasts the turn is the last, so that they share no timeout.
   */
  async #commit(members: readonly WaitingUpdate[]): Promise<number> {
    let results: Promise<unknown>[] = [];
    let isSent = false;
    const applyAll = async (tx: unknown): Promise<void> => {
      [results, isSent] = [[], false];
      const own = results;
      let isLate = false;
      for (const { update, context } of members) {
        const change: ChangeValue = (value) => {
          if (own.length === 0) void this.#store.pins.nextTurn().then(() => (isLate = true));
          const result = (async () => update.change(value))();
          const changed = result.catch((error: unknown) => excuse(Object(error)));
          return own.push(result) === 1 ? changed : withinTick(changed);
        };
        await inContextOf(context, () => update.apply(tx, change));
        if (isLate) break;
      }
      isSent = own === results;
    };
    try {
      await this.#transact(applyAll);
    } catch (error) {
      const code = codeOf(error);
      const isRefused = code === 'THEMIS_TRANSACTION_NESTED' || code?.endsWith('_TOO_LARGE');
      if (code === 'THEMIS_UNAVAILABLE' || (isSent && !isRefused)) throw error;
      // One update may have caused the refusal.
      for (const member of members) await runAlone(member);
      return members.length;
    }
    for (const [at, result] of results.entries()) {
      must(members[at], 'each result has its update').result.resolve(result);
    }
    return results.length;
  }
}

/** After a timer or I/O, a function could read the store unnoticed, and miss its group's writes. */
async function withinTick<T>(changed: Promise<T>): Promise<T> {
  let hasWaited = false;
  atEndOfTick(() => (hasWaited = true));
  const value = await changed;
  if (hasWaited) throw invalid('An update that waits must run alone.');
  return value;
}

async function runAlone({ context, result, runAlone }: WaitingUpdate): Promise<void> {
  await context.runInAsyncScope(async () => runAlone()).then(result.resolve, result.reject);
}
