/**
 * The loop that serves all workers of a queue on one handle, so that they share a watch and their
 * commits. It sleeps until a run ends, a time comes, or the watch shows a change.
 *
 * A *suspect* is a job whose last runs ended with their process. It waits for the running jobs; no
 * job starts beside it. A run that has lasted `claimMs` holds up no other in this way, since it may
 * last for hours. Two suspects never run in one process, whatever their queues.
 */
import { randomUUID } from 'node:crypto';
import { needsNoHistory } from '../../api/level/index.ts';
import { codeOf, isThemisError, Waiters } from '../../runtime/base/index.ts';
import { pause, retrying } from '../../runtime/io/index.ts';
import { Agenda } from './agenda.ts';
import { ClaimClock } from './claim-clock.ts';
import {
  type ClaimedJob,
  isRunWanted,
  takeStep,
  type WorkerStep,
  type WorkerStepResult,
} from './job-step.ts';
import { isValueUnreadable, type JobPayload, type JobStore, parseState } from './job-store.ts';
import { isSuspect, type JobState } from './job-table.ts';
import { type ExecutionSetting, RunningJob } from './running-job.ts';
import type { SlotScan } from './slot-window.ts';
import { alertSerial, idIn, type JobSlot, serialIn } from './slots.ts';
import { QueueWorker, type WorkerSetting } from './worker.ts';

export interface DispatcherSetting extends Omit<ExecutionSetting, 'wake'> {
  readonly store: JobStore;
  /** Shared within a process: the dispatcher that claims or runs a suspect. */
  readonly quarantine: { owner: Dispatcher | null };
}

/** A step claims this many jobs at most. It wakes as many, so that none is claimed out of order. */
const jobsPerStep = 128;
/** Further slots that a step tries while other processes take jobs. */
const spareSlots = 64;
/** The wall clock may jump during a sleep. */
const sleepMsMax = 10_000;
const outagePauseMs = 500;

/** Invariants: one step runs at a time; an id has one run here at most. */
export class Dispatcher {
  readonly #setting: DispatcherSetting & ExecutionSetting;
  readonly #workers = new Set<QueueWorker>();
  /** By id, from the claim until the outcome is stored. */
  readonly #runs = new Map<string, RunningJob>();
  readonly #owners = new Map<RunningJob, QueueWorker>();
  readonly #onChange = new Waiters();
  readonly #claimClock: ClaimClock;
  /** Ends the watch. */
  readonly #over = new AbortController();
  /** Null until the watch has started. */
  #agenda: Agenda | null = null;
  #isContended = false;
  /** The next job is a suspect. */
  #isBlocked = false;
  /** An error of the store, which ends the workers once their jobs have ended. */
  #failure: { readonly error: unknown } | null = null;

  constructor(setting: DispatcherSetting) {
    this.#setting = { ...setting, wake: () => this.#onChange.wake() };
    this.#claimClock = new ClaimClock(setting.policy.claimMs);
  }

  /** False once it has failed, or its last worker has stopped. */
  get takesWorkers(): boolean {
    return this.#failure === null && !this.#over.signal.aborted;
  }

  work(setting: WorkerSetting): Promise<void> {
    const worker = new QueueWorker(setting, this.#setting);
    this.#workers.add(worker);
    if (this.#workers.size === 1) void this.#loop();
    else this.#onChange.wake();
    return worker.done.promise;
  }

  async #loop(): Promise<void> {
    const following = this.#follow().catch((error: unknown) => this.#fail(error));
    while (!this.#isStopping || this.#runs.size > 0) {
      this.#dismissStopped();
      const sleepMs = this.#msUntilWork();
      if (sleepMs > 0) await this.#sleep(Math.ceil(sleepMs));
      else await this.#step().catch((error: unknown) => this.#fail(error));
    }
    this.#over.abort();
    await following;
    for (const worker of this.#workers) worker.end(this.#failure);
  }

  get #isStopping(): boolean {
    if (this.#failure !== null) return true;
    for (const { phase } of this.#workers) if (phase === 'working') return false;
    return true;
  }

  /** The last worker ends with the loop, so that its caller may close the database. */
  #dismissStopped(): void {
    for (const worker of this.#workers) {
      if (worker.phase === 'working' || worker.runs.size > 0 || this.#workers.size === 1) continue;
      this.#workers.delete(worker);
      worker.end(this.#failure);
    }
  }

  #fail(error: unknown): void {
    if (!this.#over.signal.aborted) this.#failure ??= { error };
    this.#onChange.wake();
  }

  /** The number of jobs that can start once the ended runs are settled. */
  #room(): number {
    if (this.#failure !== null) return 0;
    const hasSuspect = this.#setting.quarantine.owner === this;
    if ((this.#isBlocked || hasSuspect) && this.#hasYoungRun(!this.#isBlocked)) return 0;
    let room = 0;
    for (const { phase, concurrency, runs } of this.#workers) {
      if (phase !== 'working') continue;
      room += concurrency;
      for (const run of runs) if (run.outcome === null) room--;
    }
    return Math.min(room, jobsPerStep);
  }

  #hasYoungRun(ofSuspect: boolean): boolean {
    const { clock, policy } = this.#setting;
    const sinceMs = clock.monotonicMs() - policy.claimMs;
    return [...this.#runs.values()].some(({ outcome, claimedMs, job }) => {
      return outcome === null && claimedMs > sinceMs && (isSuspect(job.state) || !ofSuspect);
    });
  }

  #msUntilWork(): number {
    const { clock, policy } = this.#setting;
    const nowMs = clock.wallMs();
    const expiredMs = this.#claimClock.read(nowMs);
    const agenda = this.#agenda;
    // While there are claims, short sleeps reveal a step of the clock in time.
    const hasClaims = this.#runs.size > 0 || (agenda?.firstExpiryMs ?? Infinity) < Infinity;
    let ms = Math.min(sleepMsMax, hasClaims ? policy.claimMs / 6 : Infinity);
    for (const { outcome, renewedMs } of this.#runs.values()) {
      if (outcome !== null) return 0;
      ms = Math.min(ms, policy.claimMs / 3 - Math.abs(nowMs - renewedMs));
    }
    if (agenda === null || this.#room() === 0) return ms;
    if (agenda.ready.firstMs < Infinity) return 0;
    const expiryMs = agenda.firstExpiryMs - expiredMs;
    return Math.min(ms, agenda.firstDelayMs - nowMs, expiryMs);
  }

  async #sleep(ms: number): Promise<void> {
    this.#claimClock.sleeps(ms);
    const timer = this.#setting.timers.after(ms, this.#setting.wake);
    await this.#onChange.wait();
    timer.cancel();
  }

  async #step(): Promise<void> {
    const { clock, policy, quarantine } = this.#setting;
    const agenda = this.#agenda;
    const wanted = this.#room();
    const ended = [...this.#runs.values()].filter(({ outcome }) => outcome !== null);
    // After an error of the store, their claims are left to expire.
    let unsettled = ended;
    try {
      const slots = await this.#takeSlots(agenda, wanted);
      const nowMs = clock.wallMs();
      const renewed = this.#runsToRenew(nowMs, ended);
      if (ended.length + renewed.length + slots.due.length + slots.ready.length === 0) return;
      for (const run of renewed) run.renewedMs = nowMs;
      const result = await this.#commit({
        ...slots,
        policy,
        claim: randomUUID(),
        nowMs,
        wanted,
        renewed: renewed.map(({ job }) => job),
        ended: ended.flatMap(({ job, outcome }) => (outcome === null ? [] : { job, outcome })),
        admit: (id, state) => this.#admit(id, state, ended),
        tried: new Map(),
      });
      unsettled = [];
      this.#forget(ended.slice(0, result.settled));
      for (const [at, run] of renewed.entries()) {
        if (at >= result.areWanted.length) run.renewedMs = -Infinity;
        else if (!result.areWanted[at]) run.abort();
      }
      for (const slot of result.slots) agenda?.windowFor(slot)?.add(slot);
      this.#isContended = result.isContended;
      if (wanted > 0) this.#isBlocked = result.isBlocked;
      if (result.claimed.length > 0) await this.#begin(result.claimed, nowMs);
    } finally {
      this.#forget(unsettled);
      if (quarantine.owner === this && !this.#runsSuspect([])) quarantine.owner = null;
    }
  }

  async #takeSlots(agenda: Agenda | null, wanted: number) {
    if (agenda === null || wanted === 0) return { due: [], ready: [] };
    const nowMs = this.#setting.clock.wallMs();
    const due = await agenda.takeDue(jobsPerStep, nowMs, this.#claimClock.read(nowMs));
    return { due, ready: await agenda.ready.take(wanted + (this.#isContended ? spareSlots : 0)) };
  }

  /** Takes those that are half due, too, so that renewals come to share their commits. */
  #runsToRenew(nowMs: number, ended: readonly RunningJob[]): RunningJob[] {
    const ageMs = this.#setting.policy.claimMs / 6;
    return [...this.#runs.values()].filter((run) => {
      return Math.abs(nowMs - run.renewedMs) >= ageMs && !ended.includes(run);
    });
  }

  #runsSuspect(ended: readonly RunningJob[]): boolean {
    return [...this.#runs.values()].some((run) => isSuspect(run.job.state) && !ended.includes(run));
  }

  #admit(id: string, state: JobState, ended: readonly RunningJob[]): 'run' | 'wait' | 'postpone' {
    const { quarantine } = this.#setting;
    // A run that has lost its claim may still go on.
    const earlier = this.#runs.get(id);
    if (earlier !== undefined && !ended.includes(earlier)) return 'postpone';
    if (!isSuspect(state)) return 'run';
    if ((quarantine.owner ?? this) !== this || this.#runsSuspect(ended)) return 'postpone';
    if (this.#hasYoungRun(false)) return 'wait';
    quarantine.owner = this;
    return 'run';
  }

  #forget(runs: readonly RunningJob[]): void {
    for (const run of runs) {
      this.#runs.delete(run.job.id);
      this.#owners.get(run)?.runs.delete(run);
      this.#owners.delete(run);
    }
  }

  /**
   * Invariant: a step competes with other processes for a tenth of `claimMs` at most. So one that
   * loses every race still settles and renews its own jobs in time.
   */
  async #commit(step: WorkerStep): Promise<WorkerStepResult> {
    const { store, clock, policy } = this.#setting;
    let attempts = 0;
    const result = await this.#throughOutage(() => {
      const inDoubt = new Map(step.tried);
      return store.states.transaction(async (tx) => {
        const nowMs = clock.wallMs();
        const isLate = ++attempts > 1 && nowMs - step.nowMs > policy.claimMs / 10;
        if (!isLate) return takeStep(tx, store, step);
        const own = await takeStep(tx, store, {
          ...step,
          nowMs,
          due: [],
          wanted: 0,
          tried: inDoubt,
        });
        return { ...own, slots: [...own.slots, ...step.due] };
      });
    });
    const { oversized } = result;
    if (oversized) await this.#throughOutage(() => store.failed.put(oversized.id, oversized));
    return result;
  }

  async #begin(claimed: readonly ClaimedJob[], claimedMs: number): Promise<void> {
    const { store, clock, policy } = this.#setting;
    const keys = claimed.map(({ id }): [string] => [id]);
    const payloads = await this.#readPayloads(keys);
    let states = await this.#confirm(claimed);
    const runs = claimed.map((job) => this.#assign(job));
    let checkedMs = claimedMs;
    for (const [at, run] of runs.entries()) {
      // A job may block the event loop as it begins, and others may then have taken the rest.
      if (clock.wallMs() - checkedMs > policy.claimMs / 2) {
        const reading = this.#throughOutage(() => store.states.getMany(keys));
        const texts = await reading.catch((error: unknown) => this.#fail(error));
        states = texts?.map((text) => parseState(text)) ?? [];
        checkedMs = clock.wallMs();
      }
      const worker = this.#owners.get(run);
      const { state } = run.job;
      const payload = payloads[at];
      // Without an attempt, the state is that of a job which follows the claimed one.
      const isWanted = isRunWanted(state, states[at]) && state.attempts > 0;
      if (worker === undefined || !isWanted) run.release();
      // The table ignores this failure if the job was removed or replaced since its claim.
      else if (payload?.[0] !== state.token) run.fail('The stored job cannot be read.', true);
      else if (run.outcome === null) void run.start(worker, payload[1]);
    }
  }

  /**
   * Stores that a suspect, which is claimed alone, begins now: only then can it lose an attempt.
   * Returns the state of each job that may begin.
   */
  async #confirm(claimed: readonly ClaimedJob[]): Promise<(JobState | undefined)[]> {
    const { clock, policy } = this.#setting;
    const states = claimed.map(({ state }) => state);
    if (!states.some(isSuspect)) return states;
    if (this.#isStopping) return [];
    const { areWanted } = await this.#commit({
      policy,
      claim: randomUUID(),
      nowMs: clock.wallMs(),
      renewed: claimed,
      ended: [],
      due: [],
      ready: [],
      wanted: 0,
      admit: () => 'wait',
      tried: new Map(),
    });
    return states.map((state, at) => (areWanted[at] ? state : undefined));
  }

  async #readPayloads(keys: [string][]): Promise<(JobPayload | undefined)[]> {
    try {
      return await this.#throughOutage(() => this.#setting.store.data.getMany(keys));
    } catch (error) {
      if (!isValueUnreadable(error)) throw error;
      if (keys.length === 1) return [undefined];
      return Promise.all(keys.map(async (key) => (await this.#readPayloads([key]))[0]));
    }
  }

  /** Workers take turns. The run gets none if they have stopped during the step. */
  #assign(job: ClaimedJob): RunningJob {
    const run = new RunningJob(job, this.#setting);
    this.#runs.set(job.id, run);
    for (const worker of this.#workers) {
      if (worker.phase !== 'working' || worker.runs.size >= worker.concurrency) continue;
      worker.runs.add(run);
      this.#owners.set(run, worker);
      this.#workers.delete(worker);
      this.#workers.add(worker);
      break;
    }
    return run;
  }

  /** Follows the slots that any process writes. After a gap it begins a new agenda. */
  async #follow(): Promise<void> {
    const { slots } = this.#setting.store;
    const scan: SlotScan = (prefix, gte, limit) => {
      return this.#throughOutage(() => slots.keys({ prefix, gte, limit }).all());
    };
    const follow = async (): Promise<void> => {
      const options = { values: false, signal: this.#over.signal, [needsNoHistory]: true } as const;
      await using watch = slots.watch(options);
      await watch.started();
      const agenda = await Agenda.read(scan);
      this.#agenda = agenda;
      this.#onChange.wake();
      for await (const { changes } of watch) {
        for (const { type, key } of changes) {
          if (type === 'put') this.#notice(agenda, key);
          else agenda.windowFor(key)?.delete(key);
        }
        this.#onChange.wake();
      }
    };
    // A watch ends by itself only with its database, and the next one then fails.
    for (;;) await this.#throughOutage(follow);
  }

  #notice(agenda: Agenda, slot: JobSlot): void {
    agenda.windowFor(slot)?.add(slot);
    // The new job may come before the suspect.
    if (slot[0] === 'ready') this.#isBlocked = false;
    const alerted = serialIn(slot) === alertSerial ? this.#runs.get(idIn(slot)) : undefined;
    if (alerted !== undefined) alerted.renewedMs = -Infinity;
  }

  /** When all workers are stopping, it waits for an outage to end only while their claims last. */
  #throughOutage<T>(call: () => Promise<T>): Promise<T> {
    const { timers, policy } = this.#setting;
    return retrying(call, (error, failures) => {
      const waitedMs = (failures - 1) * outagePauseMs;
      const isOver = this.#over.signal.aborted || (this.#isStopping && waitedMs >= policy.claimMs);
      if (isOver || !mayPass(error)) throw error;
      this.#dismissStopped();
      return pause(timers, outagePauseMs);
    });
  }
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
