/**
 * Runs the tasks of devices in threads that all stores of a process share. A device has one task at
 * a time, in the order of the calls; a thread works for any device. Appends that wait for one drive
 * run as one task: their devices can only hang together.
 *
 * A thread takes about 100 ms of processor time to start. So there is one, and another is started
 * only when tasks have waited `waitedMaxMs` together within `windowMs`: for slow or hung drives.
 * A thread that a hung drive holds does not count against the limit. Underused threads exit.
 */
import { harmless, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { atEndOfTick, type TimerHandle, type Timing } from '../../runtime/io/index.ts';
import {
  type Outcome,
  outcomeValue,
  type ThreadPool,
  UserTasks,
} from '../../runtime/pool/index.ts';
import type { Append, DeviceMessage, DeviceTasks, DeviceThreads } from './device-tasks.ts';
import type { DeviceLocation } from './volume-files.ts';

/** About the time of a few multi-megabyte values on drives that take 5 ms to sync. */
const waitedMaxMs = 500;
/** A task this old holds its thread. Devices that wait behind it must not seem to hang, too. */
const heldMs = limits.hungCallMs / 2;
/** Interval of the check whether waiting tasks need another thread. */
const checkMs = 20;
/** A thread is kept if all threads were busy for `busyPart` of this window. */
const windowMs = 10_000;
const busyPart = 0.05;

interface Thread {
  readonly pool: ThreadPool;
  isBusy: boolean;
  /** Start of its last task. */
  beganMs: number;
  /** True until it has answered for the first time. */
  isStarting: boolean;
}

interface Task extends DeviceMessage {
  readonly resolve: (result: Promise<unknown>) => void;
}

/** The queued tasks of one device. */
interface DeviceQueue {
  readonly setting: DeviceLocation;
  readonly tasks: Task[];
  isRunning: boolean;
  /** The thread that has the device's files open. */
  thread: Thread | null;
}

export interface SharedThreadsDeps extends Timing {
  /** Makes a pool of one thread, which starts with its first task. */
  readonly start: () => ThreadPool;
}

export class SharedDeviceThreads {
  readonly #deps: SharedThreadsDeps;
  readonly #threads: Thread[] = [];
  /** Devices with a runnable task, in order of arrival. */
  readonly #ready = new Set<DeviceQueue>();
  /** Limit for all stores together. */
  #threadsMax = 0;
  /** Total wait of all tasks in this window, since the last thread started. */
  #waitedMs = 0;
  #busyMs = 0;
  #lastMs = 0;
  #windowEndMs = 0;
  #timer: TimerHandle | null = null;
  #isDispatchDue = false;

  constructor(deps: SharedThreadsDeps) {
    this.#deps = deps;
  }

  /** One store's share of the threads; raises the limit by `threadsMax`. */
  use(threadsMax: number): StoreDeviceThreads {
    this.#threadsMax += threadsMax;
    return new StoreDeviceThreads(this, () => {
      this.#threadsMax -= threadsMax;
    });
  }

  push(queue: DeviceQueue, task: Task): void {
    this.#measure();
    queue.tasks.push(task);
    if (!queue.isRunning) this.#ready.add(queue);
    this.#dispatchSoon();
  }

  /** Closes the files of unused devices, so that their drives can be unmounted. */
  async closeFiles(queues: Iterable<DeviceQueue>): Promise<void> {
    const settings = new Map<Thread, DeviceLocation>();
    for (const { thread, setting } of queues) {
      if (thread !== null && this.#threads.includes(thread)) settings.set(thread, setting);
    }
    const closing = Array.from(settings, ([{ pool }, setting]) =>
      pool.run('close-files', { setting }).catch(harmless('a thread that exited has no files')),
    );
    await Promise.all(closing);
  }

  /** By the end of the tick, every device has queued its fragment of a stripe. */
  #dispatchSoon(): void {
    if (!this.#isDispatchDue) atEndOfTick(() => this.#dispatch());
    this.#isDispatchDue = true;
  }

  #dispatch(): void {
    this.#isDispatchDue = false;
    this.#measure();
    for (const queue of this.#ready) {
      const thread = this.#idleFor(queue);
      if (thread === undefined) break;
      const drive = driveOf(queue);
      const queues = drive ? [...this.#ready].filter((one) => driveOf(one) === drive) : [queue];
      void this.#run(queues, thread);
    }
    if (this.#ready.size === 0) return;
    this.#timer ??= this.#deps.timers.after(checkMs, () => {
      this.#timer = null;
      this.#dispatch();
    });
  }

  /** Runs the next task of each device. */
  async #run(queues: readonly DeviceQueue[], thread: Thread): Promise<void> {
    const tasks = queues.map((queue) => must(queue.tasks.shift(), 'a task of a ready device'));
    const isMoved = queues.some((queue) => queue.thread !== thread);
    for (const queue of queues) {
      this.#ready.delete(queue);
      queue.thread = thread;
      queue.isRunning = true;
    }
    thread.isBusy = true;
    thread.beganMs = this.#lastMs;
    await runIn(thread.pool, tasks, isMoved).catch(harmless('the tasks get the error'));
    this.#measure();
    thread.isBusy = false;
    thread.isStarting = false;
    for (const queue of queues) {
      queue.isRunning = false;
      if (queue.tasks.length > 0) this.#ready.add(queue);
    }
    this.#dispatchSoon();
  }

  /** Picks an idle thread: the device's last one, any other, or a new one if worthwhile. */
  #idleFor({ thread }: DeviceQueue): Thread | undefined {
    if (thread !== null && !thread.isBusy && this.#threads.includes(thread)) return thread;
    const idle = this.#threads.find(({ isBusy }) => !isBusy);
    const isWorthIt = this.#threads.length === 0 || this.#waitedMs >= waitedMaxMs;
    if (idle !== undefined || !isWorthIt) return idle;
    const working = this.#threads.filter(({ beganMs }) => this.#lastMs - beganMs < heldMs);
    if (working.length >= this.#threadsMax) return undefined;
    this.#waitedMs = 0;
    const started = { pool: this.#deps.start(), isBusy: false, beganMs: 0, isStarting: true };
    this.#threads.push(started);
    return started;
  }

  /** Adds the time since the last call to the wait and busy totals. */
  #measure(): void {
    const now = this.#deps.clock.monotonicMs();
    const passed = now - this.#lastMs;
    this.#lastMs = now;
    const busy = this.#threads.filter(({ isBusy }) => isBusy).length;
    this.#busyMs += busy * passed;
    // Waiting for a thread to start is no reason to start another.
    const isStarting = this.#threads.some((thread) => thread.isStarting);
    if (!isStarting) this.#waitedMs += this.#ready.size * passed;
    if (now < this.#windowEndMs) return;
    if (this.#busyMs < busyPart * windowMs * this.#threads.length) this.#endOne();
    this.#windowEndMs = now + windowMs;
    this.#busyMs = 0;
    this.#waitedMs = 0;
  }

  /** Ends one thread. The last thread exits only when no store has a device. */
  #endOne(): void {
    const last = this.#threads.at(-1);
    if (last === undefined || last.isBusy || this.#threads.length === 1) return;
    this.#threads.pop();
    void last.pool.close();
  }
}

/** The drive of a device's next task, if that is an append. */
function driveOf({ tasks }: DeviceQueue): string | undefined {
  return (tasks[0]?.argument as Partial<Append> | undefined)?.drive;
}

/** Runs one task, or several appends, in one trip to the thread. */
function runIn(pool: ThreadPool, tasks: readonly Task[], isMoved: boolean): Promise<unknown> {
  const { task, argument, resolve } = must(tasks[0], 'a task to run');
  if (tasks.length === 1) {
    const result = pool.run(task, { ...argument, isMoved });
    resolve(result);
    return result;
  }
  const appends = tasks.map((one) => one.argument as Append);
  const groups = appends.map(({ setting, group }) => ({ ...group, path: setting.path }));
  const all = { setting: argument.setting, groups, isMoved };
  const outcomes = pool.run<Outcome<unknown>[]>('append-together', all);
  for (const [at, one] of tasks.entries()) {
    one.resolve(outcomes.then((each) => outcomeValue(must(each[at], 'an outcome each'), task)));
  }
  return outcomes;
}

/** One store's share of the threads. */
export class StoreDeviceThreads implements DeviceThreads {
  readonly #shared: SharedDeviceThreads;
  readonly #left: () => void;
  /** Keyed by device path. */
  readonly #queues = new Map<string, DeviceQueue>();
  readonly #tasks = new UserTasks();

  constructor(shared: SharedDeviceThreads, left: () => void) {
    this.#shared = shared;
    this.#left = left;
  }

  run<T extends keyof DeviceTasks>(
    task: T,
    argument: DeviceTasks[T]['argument'],
  ): Promise<DeviceTasks[T]['result']> {
    const { setting } = argument;
    const fresh = { setting, tasks: [], isRunning: false, thread: null };
    const queue = this.#queues.getOrInsert(setting.path, fresh);
    const push = (resolve: Task['resolve']) =>
      this.#shared.push(queue, { task, argument, resolve });
    return this.#tasks.run(task, () => new Promise(push) as Promise<DeviceTasks[T]['result']>);
  }

  /** Waits for the tasks of this store, and leaves none of its files open. */
  async close(): Promise<void> {
    if (this.#tasks.isClosed) return;
    await this.#tasks.close();
    await this.#shared.closeFiles(this.#queues.values());
    this.#left();
  }
}
