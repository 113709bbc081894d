/** The loop of `queue.work`. It sleeps until a job ends, a time comes, or a watch shows a new job. */
import { randomUUID } from 'node:crypto';
import { inspect, types } from 'node:util';
import { onAbort } from '../../api/level/index.js';
import { codeOf, isThemisError, Waiters } from '../../runtime/base/index.js';
import { globalTiming, holdProcess, pause } from '../../runtime/io/index.js';
import {
  type ClaimedJob,
  type EndedJob,
  type QueuePolicy,
  takeStep,
  type WorkerStep,
  type WorkerStepResult,
} from './job-step.js';
import { idIn, type JobSlot, type JobState, type JobStore } from './job-store.js';
import type { QueueJob } from './types.js';

export interface WorkerSetting {
  readonly store: JobStore;
  readonly policy: QueuePolicy;
  /** The jobs that any worker of this queue object runs. After a blocked event loop they are late, not lost. */
  readonly runningHere: Set<ClaimedJob>;
  readonly handle: (job: QueueJob<never>) => unknown;
  readonly concurrency: number;
  readonly signal: AbortSignal | undefined;
}

/** Slots that a scan reads beyond those that a step needs. Other workers may take some. */
const spareSlots = 128;
const firstSlot: JobSlot = ['ready', -Infinity, 0];
const duePerStep = 256;
/** The wall clock may jump during a sleep. */
const sleepMsMax = 10_000;
const outagePauseMs = 500;
const errorCharactersMax = 2_000;

export class QueueWorker {
  readonly #setting: WorkerSetting;
  readonly #timing = globalTiming();
  readonly #running = new Map<ClaimedJob, AbortController>();
  readonly #ended: EndedJob[] = [];
  readonly #onChange = new Waiters();
  /** Ends the watch. */
  readonly #over = new AbortController();
  /** Ready slots from the last scan that no step has tried yet. A scan waits for the state thread. */
  #ready: readonly JobSlot[] = [];
  /** The best ready slot that may exist beside those; null for none. */
  #unseen: JobSlot | null = firstSlot;
  /** No slot `at` is due before this time. */
  #dueMs = 0;
  #renewMs = 0;
  /** An error that ends the worker once its jobs have ended. */
  #failure: { readonly error: unknown } | null = null;

  constructor(setting: WorkerSetting) {
    this.#setting = setting;
  }

  async run(): Promise<void> {
    const { signal } = this.#setting;
    const [release, stopListening] = [
      holdProcess(),
      signal && onAbort(signal, () => this.#onChange.wake()),
    ];
    const following = this.#follow().catch((error: unknown) => this.#fail(error));
    while (!this.#isStopping || this.#running.size > 0) {
      const sleepMs = this.#msUntilWork();
      if (sleepMs > 0) await this.#sleep(Math.min(sleepMs, sleepMsMax));
      else await this.#step().catch((error: unknown) => this.#fail(error));
    }
    this.#over.abort();
    await following;
    stopListening?.();
    release();
    if (this.#failure !== null) throw this.#failure.error;
  }

  get #isStopping(): boolean {
    return this.#failure !== null || this.#setting.signal?.aborted === true;
  }

  /** Places for jobs after the next step. */
  get #free(): number {
    return this.#isStopping
      ? 0
      : this.#setting.concurrency - this.#running.size + this.#ended.length;
  }

  #msUntilWork(): number {
    const hasReady = this.#ready.length > 0 || this.#unseen !== null;
    if (this.#ended.length > 0 || (this.#free > 0 && hasReady)) return 0;
    const renewMs = this.#running.size > 0 ? this.#renewMs : Infinity;
    return Math.min(renewMs, this.#free > 0 ? this.#dueMs : Infinity) - this.#timing.clock.wallMs();
  }

  async #sleep(ms: number): Promise<void> {
    const timer = this.#timing.timers.after(ms, () => this.#onChange.wake());
    await this.#onChange.wait();
    timer.cancel();
  }

  #fail(error: unknown): void {
    if (!this.#over.signal.aborted) this.#failure ??= { error };
    this.#onChange.wake();
  }

  async #step(): Promise<void> {
    const { runningHere } = this.#setting;
    const [wanted, ended] = [this.#free, this.#ended.splice(0)];
    try {
      const plan = await this.#plan(wanted, ended);
      if (ended.length + plan.renewed.length + plan.due.length + plan.ready.length === 0) return;
      const { claimed, lost } = await this.#commit(plan);
      for (const job of lost) this.#running.get(job)?.abort();
      await this.#begin(claimed, plan.nowMs);
    } finally {
      for (const { job } of ended) {
        this.#running.delete(job);
        runningHere.delete(job);
      }
    }
  }

  /**
   * Invariant: a worker competes with others for a tenth of `claimMs` at most. So one that loses
   * every race still settles and renews its own jobs in time.
   */
  async #commit(plan: WorkerStep): Promise<WorkerStepResult> {
    const { store, policy } = this.#setting;
    let [commits, runs] = [0, 0];
    // After an unknown outcome, a step has to find all the claims that it may have made.
    const isLate = () => commits === 1 && this.#msSince(plan.nowMs) > policy.claimMs / 10;
    const result = await this.#throughOutage(() => {
      commits++;
      return store.states.transaction((tx) => {
        const step = ++runs > 1 && isLate() ? { ...plan, due: [], ready: [] } : plan;
        return takeStep(tx, store, policy, step, isLate);
      });
    });
    const wasLate = isLate();
    this.#ready = wasLate ? [] : this.#ready.slice(result.tried);
    if (wasLate) this.#dueMs = 0;
    if (wasLate || plan.due.length > 0) this.#notice(firstSlot);
    return result;
  }

  /** A job may block the event loop as it begins, and others may then have taken the rest. */
  async #begin(claimed: readonly ClaimedJob[], claimedMs: number): Promise<void> {
    if (claimed.length === 0) return;
    const { store, policy, runningHere } = this.#setting;
    const keys = claimed.map(({ id }): [string] => [id]);
    for (const job of claimed) runningHere.add(job);
    try {
      const payloads = await this.#throughOutage(() => store.data.getMany(keys));
      let [states, checkedMs] = [
        claimed.map(({ state }): JobState | undefined => state),
        claimedMs,
      ];
      for (const [at, job] of claimed.entries()) {
        if (this.#msSince(checkedMs) > policy.claimMs / 2) {
          states = await this.#throughOutage(() => store.states.getMany(keys));
          checkedMs = this.#timing.clock.wallMs();
        }
        const [token, data] = payloads[at] ?? [];
        const isOwn = token === job.state.token && states[at]?.claim === job.state.claim;
        if (isOwn) void this.#runJob(job, data);
      }
    } finally {
      for (const job of claimed) if (!this.#running.has(job)) runningHere.delete(job);
    }
  }

  #msSince(ms: number): number {
    return this.#timing.clock.wallMs() - ms;
  }

  async #plan(wanted: number, ended: readonly EndedJob[]): Promise<WorkerStep> {
    const { policy, runningHere } = this.#setting;
    const nowMs = this.#timing.clock.wallMs();
    const isRenewing = nowMs >= this.#renewMs;
    if (isRenewing) this.#renewMs = nowMs + policy.claimMs / 3;
    const renewed = isRenewing
      ? [...this.#running.keys()].filter((one) => !ended.some(({ job }) => job === one))
      : [];
    let due: JobSlot[] = [];
    if (wanted > 0 && nowMs >= this.#dueMs) {
      // The watch may lower this during the scan.
      this.#dueMs = Infinity;
      const timed = await this.#slots('at', duePerStep + runningHere.size);
      const claims = new Set(Array.from(runningHere, ({ id }) => id));
      const isDue = (slot: JobSlot) => Number(slot[1]) <= nowMs;
      due = timed.filter((slot) => isDue(slot) && !claims.has(idIn(slot)));
      const nextMs = timed.find((slot) => !isDue(slot))?.[1] ?? Infinity;
      // A late claim of this process is looked at again, in case its worker fails to renew it.
      const lateMs = timed.filter(isDue).length > due.length ? nowMs + policy.claimMs : Infinity;
      this.#dueMs = Math.min(
        this.#dueMs,
        lateMs,
        due.length >= duePerStep ? nowMs : Number(nextMs),
      );
    }
    // A job that has just become due may have a higher priority than the ready ones.
    const ready = wanted > 0 && due.length === 0 ? await this.#readySlots(wanted) : [];
    return {
      claim: randomUUID(),
      nowMs: this.#timing.clock.wallMs(),
      ended,
      renewed,
      due,
      ready,
      wanted,
    };
  }

  async #readySlots(wanted: number): Promise<readonly JobSlot[]> {
    const [unseen, last] = [this.#unseen, this.#ready.at(-1) ?? firstSlot];
    if (unseen === null || (this.#ready.length >= wanted && !isBefore(unseen, last)))
      return this.#ready;
    this.#unseen = null;
    this.#ready = await this.#slots('ready', wanted + spareSlots);
    if (this.#ready.length === wanted + spareSlots) this.#notice(this.#ready.at(-1) ?? firstSlot);
    return this.#ready;
  }

  #notice(slot: JobSlot): void {
    if (this.#unseen === null || isBefore(slot, this.#unseen)) this.#unseen = slot;
  }

  #slots(kind: 'at' | 'ready', limit: number): Promise<JobSlot[]> {
    return this.#throughOutage(() =>
      this.#setting.store.slots.keys({ prefix: [kind], limit }).all(),
    );
  }

  async #runJob(job: ClaimedJob, data: unknown): Promise<void> {
    const { handle } = this.#setting;
    const [lost, { attempts, dueMs }] = [new AbortController(), job.state];
    this.#running.set(job, lost);
    let error: string | null = null;
    try {
      await handle({ id: job.id, data: data as never, attempts, dueMs, signal: lost.signal });
    } catch (thrown) {
      error = errorText(thrown);
    }
    this.#ended.push({ job, error });
    this.#onChange.wake();
  }

  /** Follows the slots that any process writes. After a gap it lets the worker scan. */
  async #follow(): Promise<void> {
    const { signal } = this.#over;
    const follow = async (): Promise<void> => {
      await using watch = this.#setting.store.slots.watch({ signal });
      await watch.started();
      [this.#unseen, this.#dueMs] = [firstSlot, 0];
      this.#onChange.wake();
      for await (const { changes } of watch) {
        for (const { type, key } of changes) {
          if (type === 'put' && key[0] === 'ready') this.#notice(key);
          else if (type === 'put') this.#dueMs = Math.min(this.#dueMs, Number(key[1]));
        }
        this.#onChange.wake();
      }
    };
    // A watch ends by itself only with its database, and the next one then fails.
    for (;;) await this.#throughOutage(follow);
  }

  /** A worker that is stopping waits for an outage to end only while its claims last. */
  async #throughOutage<T>(call: () => Promise<T>): Promise<T> {
    for (let waitedMs = 0; ; waitedMs += outagePauseMs) {
      try {
        return await call();
      } catch (error) {
        const isGivenUp =
          this.#over.signal.aborted ||
          (this.#isStopping && waitedMs >= this.#setting.policy.claimMs);
        if (isGivenUp || !mayPass(error)) throw error;
      }
      await pause(this.#timing.timers, outagePauseMs);
    }
  }
}

/** Compares ready slots by their priority and time. */
function isBefore([, rank, ms]: JobSlot, other: JobSlot): boolean {
  return rank === other[1] ? Number(ms) < Number(other[2]) : Number(rank) < Number(other[1]);
}

const passingCodes = [
  'THEMIS_OUTCOME_UNKNOWN',
  'THEMIS_SESSION_EXPIRED',
  'THEMIS_REVISION_COMPACTED',
  'THEMIS_SNAPSHOT_EXPIRED',
];

function mayPass(error: unknown): boolean {
  return (isThemisError(error) && error.retryable) || passingCodes.includes(codeOf(error) ?? '');
}

/** A job may throw anything, and CBOR cannot store half a surrogate pair. */
function errorText(thrown: unknown): string {
  const text = types.isNativeError(thrown)
    ? String(thrown)
    : typeof thrown === 'string'
      ? thrown
      : inspect(thrown);
  return Buffer.from(text.slice(0, errorCharactersMax)).toString();
}
