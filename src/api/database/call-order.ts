/**
 * Makes the calls of one transaction on a key take effect in call order. Only `update` takes effect
 * later than it is called, so no call waits unless an update is pending.
 *
 * The `change` of an update may call the transaction, too. Such a call belongs to the update: it
 * goes before everything that waits for that update, which rules out deadlocks.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { assert, Deferred, invalid } from '../../runtime/base/index.ts';

/** Names of keys, or `all` for an iterator. */
type CallKeys = readonly string[] | 'all';

export interface PendingCall {
  readonly order: CallOrder;
  /** The update whose `change` made this call. That update may be of another transaction. */
  readonly caller: PendingCall | undefined;
  /** Calls that cannot end before this one. */
  readonly dependents: PendingCall[];
  /** For an update: the `ended` promises of the calls that its `change` has made. */
  readonly inner: Promise<void>[];
  /** Rises with each call of the callback. The calls of a `change` have that of their update. */
  readonly turn: number;
  readonly ended: Promise<void>;
  readonly end: () => void;
  state: 'waiting' | 'running' | 'ended';
}

const changing = new AsyncLocalStorage<PendingCall>();

/** Runs the `change` of an update, and attributes its calls to that update. */
export async function runChange<T>(update: PendingCall, change: () => Promise<T> | T): Promise<T> {
  return changing.run(update, change);
}

/**
 * Invariants: no queue is empty; a call is in the queue of each of its keys until it ends; a call
 * never waits for an update from whose `change` it was made.
 */
export class CallOrder {
  /** Pending calls by the name of their key, in the order in which they take effect. */
  readonly #queues = new Map<string, PendingCall[]>();
  /** Iterators that are not open yet; later calls of any key wait for them. */
  readonly #scans: PendingCall[] = [];
  #turns = 0;

  get isIdle(): boolean {
    return this.#queues.size === 0 && this.#scans.length === 0;
  }

  /** True if a call of these keys may have to wait. */
  holds(names: readonly string[]): boolean {
    return this.#scans.length > 0 || names.some((name) => this.#queues.has(name));
  }

  /**
   * Starts `work` after the earlier calls of its keys, and holds back later ones until it has
   * ended. Rejects a write with THEMIS_CONFIG_INVALID if a running update would overwrite it.
   */
  async run<T>(
    kind: 'read' | 'write',
    keys: CallKeys,
    work: (call: PendingCall) => Promise<T> | T,
    caller = changing.getStore(),
  ): Promise<T> {
    const names = [...(keys === 'all' ? this.#queues.keys() : new Set(keys))];
    const owners = this.#ownersOf(caller);
    const turn = owners[0]?.turn ?? this.#turns++;
    const isDependent = dependentsOf(owners);
    // A later update may await the result of this scan, as from a cache.
    const passesLater = kind === 'read' && keys === 'all';
    const blocked = (one: PendingCall) => isDependent(one) || (passesLater && one.turn > turn);
    const queues = names.map((name) => this.#queues.get(name) ?? []);
    if (kind === 'write') for (const queue of queues) checkNoCycle(queue, blocked, owners);
    const { promise: ended, resolve: end } = new Deferred();
    const dependents = owners.slice(0, 1);
    const call: PendingCall = {
      order: this,
      caller,
      dependents,
      inner: [],
      turn,
      ended,
      end,
      state: 'waiting',
    };
    owners[0]?.inner.push(ended);
    const before = [...queues, this.#scans].flatMap((queue) => {
      const at = insertionIndex(queue, blocked);
      if (queue !== this.#scans || keys === 'all') queue.splice(at, 0, call);
      return queue[at - 1] ?? [];
    });
    for (const [at, name] of names.entries()) this.#queues.set(name, queues[at] ?? []);
    for (const earlier of before) earlier.dependents.push(call);
    try {
      if (before.length > 0) await Promise.all(before.map((earlier) => earlier.ended));
      call.state = 'running';
      return await work(call);
    } finally {
      while (call.inner.length > 0) await call.inner.pop();
      this.#remove(call, names);
      end();
    }
  }

  /** Lets every call start, since the function of an update may never end. */
  release(): void {
    for (const call of [...this.#queues.values(), this.#scans].flat()) call.end();
  }

  /** The running updates of this transaction that enclose a call, the innermost first. */
  #ownersOf(caller: PendingCall | undefined): PendingCall[] {
    const owners: PendingCall[] = [];
    for (let call = caller; call !== undefined; call = call.caller) {
      if (call.order === this && call.state === 'running') owners.push(call);
    }
    return owners;
  }

  #remove(call: PendingCall, names: readonly string[]): void {
    call.state = 'ended';
    if (this.#scans.includes(call)) this.#scans.splice(this.#scans.indexOf(call), 1);
    for (const name of names) {
      const queue = this.#queues.get(name) ?? [];
      const at = queue.indexOf(call);
      assert(at >= 0, 'a call is queued until it ends');
      queue.splice(at, 1);
      if (queue.length === 0) this.#queues.delete(name);
    }
  }
}

/** Returns a test of whether a call is among `calls`, or waits for any of them, even indirectly. */
function dependentsOf(calls: readonly PendingCall[]): (call: PendingCall) => boolean {
  let all: Set<PendingCall> | null = null;
  return (call) => {
    if (all !== null) return all.has(call);
    all = new Set(calls);
    for (const one of all) for (const dependent of one.dependents) all.add(dependent);
    return all.has(call);
  };
}

/** The blocked calls are the tail of a queue, because each call waits for the one before it. */
function insertionIndex(
  queue: readonly PendingCall[],
  blocked: (call: PendingCall) => boolean,
): number {
  return queue.findLastIndex((call) => !blocked(call)) + 1;
}

function checkNoCycle(
  queue: readonly PendingCall[],
  blocked: (call: PendingCall) => boolean,
  owners: readonly PendingCall[],
): void {
  const passed = queue[insertionIndex(queue, blocked)];
  if (passed?.state !== 'running' || owners.includes(passed)) return;
  throw invalid("Two updates of a transaction use each other's keys; await one, then the other.");
}
