/**
 * Real dispatchers in several "processes" over one queue in a map, in virtual time. All calls end
 * within microtasks, so a seed repeats a run. Transactions run one after the other.
 */
import { setImmediate } from 'node:timers/promises';
import { Dispatcher } from '../../src/modules/queue/dispatcher.ts';
import { queueCalls } from '../../src/modules/queue/job-calls.ts';
import { JobStore } from '../../src/modules/queue/job-store.ts';
import type { JobState, QueuePolicy } from '../../src/modules/queue/job-table.ts';
import { ExecutionMeter } from '../../src/modules/queue/metrics.ts';
import { compareSlots, type JobSlot } from '../../src/modules/queue/slots.ts';
import type { FailedJob, QueueJob } from '../../src/modules/queue/types.ts';
import { ThemisError, Waiters } from '../../src/runtime/base/index.ts';
import { ManualClock, memoryTimers } from '../doubles/index.ts';

type Part = 'states' | 'data' | 'slots' | 'failed';
type SlotChange = { readonly type: 'put' | 'del'; readonly key: JobSlot };

const never = new Promise<never>(() => undefined);
const noFaults = () => ({ isDead: false, lostAnswers: 0, commitMs: 0, commitsLeft: Infinity });

export class QueueWorld {
  readonly clock = new ManualClock();
  readonly timers = memoryTimers(this.clock);
  /** By key as JSON. */
  readonly parts: Record<Part, Map<string, unknown>> = {
    states: new Map(),
    data: new Map(),
    slots: new Map(),
    failed: new Map(),
  };
  readonly #changes: SlotChange[] = [];
  readonly #onCommit = new Waiters();
  #last: Promise<unknown> = Promise.resolve();
  readonly store = this.#open(noFaults());
  readonly queue = queueCalls<unknown>(this.store, this.clock, async (_, prepare) => {
    return this.store.states.transaction(prepare());
  });
  commits = 0;
  scannedSlots = 0;

  get failed(): FailedJob<unknown>[] {
    return [...this.parts.failed.values()] as FailedJob<unknown>[];
  }

  spawn(given: Partial<QueuePolicy> = {}) {
    const policy = { attemptsMax: 3, retryMs: 10, claimMs: 6_000, timeoutMs: Infinity, ...given };
    const faults = noFaults();
    const { clock, timers } = this;
    const own = {
      store: this.#open(faults),
      meter: new ExecutionMeter(),
      quarantine: { owner: null },
    };
    const dispatcher = new Dispatcher({ ...own, clock, timers, policy });
    const work = (run: (job: QueueJob<unknown>) => unknown, options: object = {}) => {
      const handle = (job: QueueJob<unknown>) => (faults.isDead ? never : run(job));
      const defaults = { concurrency: 1, signal: undefined, shutdownMs: Infinity };
      return dispatcher.work({ handle, ...defaults, ...options });
    };
    return { faults, work };
  }

  /** Writes a job as 0.3.0 does. False if that release finds the id taken. */
  addAsOld(id: string, data: unknown, fields: Partial<JobState> = {}): Promise<boolean> {
    const { store, clock } = this;
    return store.states.transaction(async () => {
      if (await store.states.has([id])) return false;
      const dueMs = clock.wallMs();
      const slot = ['ready', 0, dueMs, 0, id];
      const state = { token: `old ${data}`, slot, dueMs, priority: 0, attempts: 0, ...fields };
      await store.states.put([id], JSON.stringify(state));
      await store.data.put([id], [state.token, data]);
      await store.slots.put(state.slot, '');
      return true;
    });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.timers.after(ms, resolve));
  }

  async pass(ms: number): Promise<void> {
    const { clock } = this;
    const endMs = clock.monotonicMs() + ms;
    for (await setImmediate(); clock.monotonicMs() < endMs; await setImmediate()) {
      clock.advance(Math.min(endMs, clock.nextAlarmMs() ?? endMs) - clock.monotonicMs());
    }
  }

  #open(faults: ReturnType<typeof noFaults>): JobStore {
    const transaction = async (run: (tx: object) => Promise<unknown>) => {
      if (faults.commitMs > 0) await this.sleep(faults.commitMs);
      if (faults.isDead) return never;
      const done = this.#last.then(() => run({ in: (level: object) => level }));
      this.#last = Promise.allSettled([done]);
      const result = await done;
      this.commits++;
      faults.isDead ||= --faults.commitsLeft === 0;
      this.#onCommit.wake();
      if (faults.lostAnswers === 0) return result;
      faults.lostAnswers--;
      throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'The answer was lost.');
    };
    const sublevel = ([, part]: [string, Part]) => ({ ...this.#level(part), transaction });
    return new JobStore({ sublevel } as never, 'q');
  }

  #level(part: Part) {
    const map = this.parts[part];
    const get = (key: unknown) => map.get(JSON.stringify(key));
    const write = async (key: JobSlot, value?: unknown) => {
      if (value === undefined) map.delete(JSON.stringify(key));
      else map.set(JSON.stringify(key), value);
      if (part === 'slots') this.#changes.push({ type: value === undefined ? 'del' : 'put', key });
    };
    return {
      get: async (key: unknown) => get(key),
      has: async (key: unknown) => get(key) !== undefined,
      getMany: async (keys: unknown[]) => keys.map(get),
      put: write,
      del: write,
      keys: (range: never) => ({ all: async () => this.#scan(range) }),
      watch: ({ signal }: { signal: AbortSignal }) => this.#watch(signal),
    };
  }

  #scan({ prefix, gte, limit }: { prefix: JobSlot; gte: JobSlot; limit: number }): JobSlot[] {
    const slots = Array.from(this.parts.slots.keys(), (key): JobSlot => JSON.parse(key))
      .filter((slot) => prefix.every((one, at) => one === slot[at]) && compareSlots(slot, gte) >= 0)
      .sort(compareSlots)
      .slice(0, limit);
    this.scannedSlots += slots.length;
    return slots;
  }

  #watch(signal: AbortSignal) {
    let position = this.#changes.length;
    signal.addEventListener('abort', () => this.#onCommit.wake());
    const next = async () => {
      while (position === this.#changes.length && !signal.aborted) await this.#onCommit.wait();
      signal.throwIfAborted();
      const changes = this.#changes.slice(position);
      position = this.#changes.length;
      return { value: { changes } };
    };
    return {
      started: async () => undefined,
      [Symbol.asyncIterator]: () => ({ next }),
      [Symbol.asyncDispose]: async () => undefined,
    };
  }
}
