/**
 * One resident thread of a kind, shared by all its users in this process. It starts with the first
 * user and ends shortly after the last one leaves, so a program that opens stores in sequence
 * starts it once. While a user is busy, later users share another thread.
 */

import { harmless } from '../base/index.js';
import type { TimerHandle, Timers } from '../io/index.js';
import { ResidentThread, type ResidentThreadOptions, type ThreadPart } from './resident-thread.js';

/** How long a thread without users waits for the next one, in milliseconds. */
const unusedMs = 10_000;

interface Running {
  readonly thread: ResidentThread;
  readonly words: Int32Array;
  /** Settles when the thread has loaded its code and serves requests. */
  readonly started: Promise<null>;
  readonly users: Set<ThreadUser>;
  ending: TimerHandle | null;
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

  constructor(options: SharedThreadOptions, timers: Timers) {
    this.#options = options;
    this.#timers = timers;
  }

  /** Starts the thread unless it runs. `owner`: see `isAlone`. */
  use(owner: object = {}): ThreadUser {
    const isBusy = [...(this.#running?.users ?? [])].some((user) => user.isBusy());
    if (this.#running === null || isBusy) this.#running = this.#start();
    return this.#userOf(this.#running, owner);
  }

  /** Takes a thread for this user alone: the one that has no user, or else a new one. */
  useAlone(): ThreadUser {
    const unused = this.#running?.users.size === 0 ? this.#running : null;
    if (unused !== null) this.#running = null;
    return this.#userOf(unused ?? this.#start(), {});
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

  #start(): Running {
    const thread = new ResidentThread(this.#options);
    const words = new Int32Array(new SharedArrayBuffer(4 * (this.#options.wordsCount ?? 0)));
    const started = thread.start<null>(words);
    started.catch(harmless('each user awaits it'));
    const running: Running = { thread, words, started, users: new Set(), ending: null };
    thread.onExit = () => {
      if (this.#running === running) this.#running = null;
    };
    return running;
  }

  #left(running: Running): void {
    if (running.users.size > 0) return;
    if (this.#running !== running) {
      void running.thread.close();
      return;
    }
    running.ending = this.#timers.after(unusedMs, () => {
      this.#running = null;
      void running.thread.close();
    });
  }
}
