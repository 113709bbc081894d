/**
 * One resident thread of a kind, shared by all its users in this process. It starts with the first
 * user and ends shortly after the last one leaves, so a program that opens stores in sequence
 * starts it once. While a user is busy, later users share another thread. Such further threads
 * also wait for their next user, so a cluster that is opened again starts none.
 */

import type { TimerHandle, Timers } from '../io/index.ts';
import { ResidentThread, type ResidentThreadOptions, type ThreadPart } from './resident-thread.ts';

/** How long a thread without users waits for the next one, in milliseconds. */
const unusedMs = 10_000;

interface Running {
  readonly thread: ResidentThread;
  readonly words: Int32Array;
  /** Settles when the thread has loaded its code and serves requests. */
  readonly started: Promise<null>;
  readonly users: Set<ThreadUser>;
  ending: TimerHandle | null;
  isRetired: boolean;
}

/** A user of the thread, until it leaves. */
export class ThreadUser {
  readonly #running: Running;
  readonly #left: () => void;
  readonly #owner: object;
  /** Whether this user keeps the thread so busy that later users get another thread. */
  isBusy: () => boolean = () => false;

  constructor(running: Running, owner: object, left: () => void) {
    this.#running = running;
    this.#owner = owner;
    this.#left = left;
    running.users.add(this);
  }

  /** Whether all users of the thread have this user's owner, which may then run long operations. */
  get isAlone(): boolean {
    return [...this.#running.users].every((user) => user.#owner === this.#owner);
  }

  /** Memory that the thread was started with; zeros at first. */
  get words(): Int32Array {
    return this.#running.words;
  }

  /** Runs a task that is addressed to the thread as a whole. */
  async run<T>(task: string, argument: unknown): Promise<T> {
    await this.#running.started;
    return this.#running.thread.request<T>(task, argument);
  }

  /** Creates a part of the thread; `open` must follow. */
  part(): ThreadPart {
    return this.#running.thread.part();
  }

  /** Opens a part by its first request; the part is closed when that fails. */
  async open<T>(part: ThreadPart, request: () => Promise<T>): Promise<T> {
    try {
      await this.#running.started;
      return await request();
    } catch (error) {
      await part.close();
      throw error;
    }
  }

  /** Idempotent. */
  leave(): void {
    if (this.#running.users.delete(this)) this.#left();
  }
}

export interface SharedThreadOptions extends ResidentThreadOptions {
  /** Length of the shared memory that a thread is started with. Default 0. */
  readonly wordsCount?: number;
}

export class SharedThread {
  readonly #options: SharedThreadOptions;
  readonly #timers: Timers;
  /** The thread that the next user joins. */
  #running: Running | null = null;
  /** The other threads without a user. */
  readonly #unused = new Set<Running>();

  constructor(options: SharedThreadOptions, timers: Timers) {
    this.#options = options;
    this.#timers = timers;
  }

  /** Starts the thread unless it runs. `owner`: see `isAlone`. */
  use(owner: object = {}): ThreadUser {
    const isBusy = [...(this.#running?.users ?? [])].some((user) => user.isBusy());
    if (this.#running === null || isBusy) this.#running = this.#unusedOrNew();
    return this.#userOf(this.#running, owner);
  }

  /** Takes a thread for this user alone: one that has no user, or else a new one. */
  useAlone(): ThreadUser {
    const unused = this.#running?.users.size === 0 ? this.#running : null;
    if (unused !== null) this.#running = null;
    return this.#userOf(unused ?? this.#unusedOrNew(), {});
  }

  /** Starts the thread ahead of its first user. */
  warm(): void {
    this.use().leave();
  }

  #userOf(running: Running, owner: object): ThreadUser {
    running.ending?.cancel();
    running.ending = null;
    return new ThreadUser(running, owner, () => this.#left(running));
  }

  #unusedOrNew(): Running {
    const [running = this.#start()] = this.#unused;
    this.#unused.delete(running);
    return running;
  }

  #start(): Running {
    const thread = new ResidentThread(this.#options);
    const words = new Int32Array(new SharedArrayBuffer(4 * (this.#options.wordsCount ?? 0)));
    const started = thread.start<null>(words);
    const users = new Set<ThreadUser>();
    const running: Running = { thread, words, started, users, ending: null, isRetired: false };
    thread.onExit = () => this.#retire(running);
    // Each user awaits `started`, and gets the error there.
    started.catch(() => this.#retire(running));
    return running;
  }

  #left(running: Running): void {
    if (running.users.size > 0) return;
    if (running.isRetired) {
      void running.thread.close();
      return;
    }
    if (this.#running !== running) this.#unused.add(running);
    running.ending = this.#timers.after(unusedMs, () => {
      this.#retire(running);
      void running.thread.close();
    });
  }

  /** No later user gets this thread. */
  #retire(running: Running): void {
    running.isRetired = true;
    this.#unused.delete(running);
    if (this.#running === running) this.#running = null;
  }
}
