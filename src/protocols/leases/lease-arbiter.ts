/**
 * Grants, renews and expires leases at the leader of their shard. Each step is a transaction on the
 * lease's record, so two arbiters never contradict each other.
 *
 * Time: a record holds remaining times, and the monotonic time of the arbiter that wrote it.
 * Another arbiter counts only the time that has provably passed. So a lease may last longer than
 * its time to live, and never shorter, whatever wall clocks do.
 *
 * Tokens: a token is the version of a record that this arbiter has written. Versions rise across
 * deletions, splits and restores, so a free lease needs no record. A restore or recovery may lose
 * later grants, and raises the store's version floor. A token below that floor is replaced by the
 * floor, which no holder has: the lease refuses all writes until it expires.
 */
import { assert, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { systemRandom, type TimerHandle, type Timing } from '../../runtime/io/index.ts';
import { floorOf } from '../../storage/state/index.ts';
import {
  type Attempt,
  defaultBudget,
  readingWork,
  type TransactionOperation,
  type Transactions,
} from '../transaction/index.ts';
import { fenceKeyOf, fenceValueOf, recordKeyOf } from './lease-keys.ts';
import { type LeaseDecision, LeaseQueue, type LeaseState } from './lease-queue.ts';
import {
  checkName,
  checkRequest,
  type LeaseAnswer,
  type LeaseArbitration,
  type LeaseRequest,
  type LeaseStatus,
} from './lease-request.ts';

export interface LeaseArbiterDeps extends Timing {
  readonly transactions: Transactions;
  /**
   * Returns the start of this process's leadership of the key's shard: a version, and a monotonic
   * time by which it was committed. Rejects unless this process leads. Null if no other process
   * uses the store.
   */
  readonly termOf: ((key: Uint8Array) => Promise<{ version: number; sinceMs: number }>) | null;
  /** Reads the record of the version floor in the key's shard. */
  readonly floorRecordOf: (key: Uint8Array) => Promise<Uint8Array | undefined>;
}

interface LeaseRecord extends LeaseState {
  readonly arbiter: string;
  readonly monotonicMs: number;
  readonly wallMs: number;
}

interface StoredLease {
  readonly queue: LeaseQueue;
  readonly record: LeaseRecord | null;
  /** The record's version if this arbiter wrote it; otherwise null. */
  readonly ownVersion: number | null;
  readonly nowMs: number;
}

interface OpenRequest {
  readonly request: LeaseRequest;
  readonly arrivedMs: number;
  readonly resolve: (answer: LeaseAnswer) => void;
  readonly reject: (error: unknown) => void;
}

/** A lease that has unanswered requests or a pending expiry. */
interface WatchedLease {
  open: OpenRequest[];
  timer: TimerHandle | null;
  isStepping: boolean;
  isDue: boolean;
}

interface LeaseStep {
  readonly decisions: readonly LeaseDecision[];
  readonly nextExpiryAtMs: number;
}

const free: LeaseState = { held: null, waiters: [] };

/**
 * Invariants:
 * - At most one step runs for each lease.
 * - A lease stays in `#watched` while it has an unanswered request.
 */
export class LeaseArbiter implements LeaseArbitration {
  readonly #deps: LeaseArbiterDeps;
  readonly #watched = new Map<string, WatchedLease>();
  #id: string | null = null;
  #isClosed = false;

  constructor(deps: LeaseArbiterDeps) {
    this.#deps = deps;
  }

  ask(request: LeaseRequest): Promise<LeaseAnswer> {
    return new Promise((resolve, reject) => {
      checkRequest(request);
      const watched = this.#watch(request.name, request.kind === 'acquire');
      watched.open.push({ request, arrivedMs: this.#deps.clock.monotonicMs(), resolve, reject });
      this.#wake(request.name, watched);
    });
  }

  async statusOf(name: string): Promise<LeaseStatus | null> {
    checkName(name);
    const work = readingWork((attempt) => this.#read(attempt, name));
    const { queue, record } = await this.#deps.transactions.run(work, defaultBudget);
    // Start watching an earlier leader's record, which would never expire if its holder is gone.
    if (record !== null && !this.#watched.has(name)) this.#wake(name, this.#watch(name, false));
    return queue.status(name);
  }

  close(): void {
    this.#isClosed = true;
    for (const [name, watched] of this.#watched) this.#wake(name, watched);
  }

  /** Throws THEMIS_OVERLOADED. The limit on the number of leases applies only to acquisitions. */
  #watch(name: string, isAcquired: boolean): WatchedLease {
    let watched = this.#watched.get(name);
    const count = watched?.open.length ?? (isAcquired ? this.#watched.size : 0);
    if (count >= limits.leasesActiveMax) {
      const message = `${count} leases, or requests for one, are open already; release some first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    watched ??= { open: [], timer: null, isStepping: false, isDue: false };
    this.#watched.set(name, watched);
    return watched;
  }

  #wake(name: string, watched: WatchedLease): void {
    watched.isDue = true;
    watched.timer?.cancel();
    if (!watched.isStepping) void this.#stepWhileDue(name, watched);
  }

  /** Requests that arrive during a step share the next one. */
  async #stepWhileDue(name: string, watched: WatchedLease): Promise<void> {
    assert(!watched.isStepping, 'one step runs for each lease');
    watched.isStepping = true;
    let wakeAtMs = Number.POSITIVE_INFINITY;
    while (watched.isDue) {
      watched.isDue = false;
      const open = watched.open.splice(0);
      try {
        wakeAtMs = answer(watched, open, await this.#step(name, open));
      } catch (error) {
        wakeAtMs = Number.POSITIVE_INFINITY;
        for (const { reject } of open) reject(error);
      }
    }
    watched.isStepping = false;
    const { clock, timers } = this.#deps;
    const delayMs = Math.max(1, Math.ceil(wakeAtMs - clock.monotonicMs()));
    if (delayMs !== Number.POSITIVE_INFINITY) {
      watched.timer = timers.after(delayMs, () => this.#wake(name, watched));
      return;
    }
    assert(watched.open.length === 0, 'an unanswered request has a timer');
    this.#watched.delete(name);
  }

  #step(name: string, open: readonly OpenRequest[]): Promise<LeaseStep> {
    if (this.#isClosed) throw new ThemisError('THEMIS_CLOSED', 'The store is closing.');
    const run = async (attempt: Attempt): Promise<LeaseStep> => {
      const stored = await this.#read(attempt, name);
      const { queue, record, ownVersion, nowMs } = stored;
      const timed = open.map(({ request, arrivedMs }) => ({
        request,
        waitedMs: nowMs - arrivedMs,
      }));
      const decisions = queue.decide(timed, ownVersion);
      const isForeign = record !== null && ownVersion === null;
      if (queue.isChanged || isForeign) attempt.write(this.#writesOf(name, stored));
      return { decisions, nextExpiryAtMs: nowMs + queue.nextExpiryMs };
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    return this.#deps.transactions.run({ run, commit }, defaultBudget);
  }

  async #read(attempt: Attempt, name: string): Promise<StoredLease> {
    const { clock, termOf } = this.#deps;
    const key = recordKeyOf(name);
    const term = await termOf?.(key);
    const version = await attempt.versionOf(key);
    const bytes = await attempt.get(key);
    const nowMs = clock.monotonicMs();
    if (bytes === undefined) {
      return { queue: new LeaseQueue(free, 0), record: null, ownVersion: null, nowMs };
    }
    const record = JSON.parse(bytes.toString()) as LeaseRecord;
    const isOwn = record.arbiter === this.#id;
    let ageMs = 0;
    if (isOwn) ageMs = Math.max(0, nowMs - record.monotonicMs);
    // Sole process: the holder exited with the record's writer, so a wrong wall clock is harmless.
    else if (term === undefined) ageMs = Math.max(0, clock.wallMs() - record.wallMs);
    else if (version <= term.version) ageMs = nowMs - term.sinceMs;
    const ownVersion = isOwn ? version : null;
    const state = isOwn ? record : await this.#inherited(key, record);
    return { queue: new LeaseQueue(state, ageMs), record, ownVersion, nowMs };
  }

  async #inherited(key: Uint8Array, { held, waiters }: LeaseState): Promise<LeaseState> {
    if (held === null) return { held, waiters };
    const floor = floorOf(await this.#deps.floorRecordOf(key));
    return { held: { ...held, token: Math.max(held.token, floor) }, waiters };
  }

  #writesOf(name: string, { queue, record, nowMs }: StoredLease): TransactionOperation[] {
    const { state } = queue;
    this.#id ??= uniqueId();
    const wallMs = this.#deps.clock.wallMs();
    const next: LeaseRecord = { arbiter: this.#id, monotonicMs: nowMs, wallMs, ...state };
    const isFree = state.held === null && state.waiters.length === 0;
    const writes = [setTo(recordKeyOf(name), isFree ? null : Buffer.from(JSON.stringify(next)))];
    if (state.held?.token === record?.held?.token) return writes;
    return [...writes, setTo(fenceKeyOf(name), state.held && fenceValueOf(state.held.token))];
  }
}

/** Answers the requests that are decided; returns the time of the next step. */
function answer(watched: WatchedLease, open: readonly OpenRequest[], step: LeaseStep): number {
  let wakeAtMs = step.nextExpiryAtMs;
  const undecided = open.filter(({ request, arrivedMs, resolve }, at) => {
    const decision = must(step.decisions[at], 'each request has a decision');
    if (decision.kind === 'again') watched.isDue = true;
    else if (decision.kind !== 'wait') resolve(decision);
    else if (request.kind === 'acquire') {
      wakeAtMs = Math.min(wakeAtMs, arrivedMs + Math.min(request.waitMs, limits.leaseRequestMs));
    }
    return decision.kind === 'again' || decision.kind === 'wait';
  });
  watched.open = [...undecided, ...watched.open];
  return wakeAtMs;
}

function setTo(key: Uint8Array, value: Uint8Array | null): TransactionOperation {
  return value === null ? { type: 'del', key } : { type: 'put', key, value };
}

/** All have one length, so that the messages of a simulation repeat. */
export function uniqueId(): string {
  const random = systemRandom().stream('lease');
  return [random.u32(), random.u32()].map((part) => part.toString(36).padStart(7, '0')).join('-');
}
