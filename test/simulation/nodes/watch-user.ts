/**
 * Counts in one key, and watches it: each number that was acknowledged comes, none comes twice.
 * No fault may end the watch. After a restart of its process it continues at its position.
 */

import type { RoutedStore } from '../../../src/cluster/router/index.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { isDoubt, isRefusal } from '../engine/engine-client.ts';
import type { Scheduler } from '../scheduler.ts';

export interface WatchUserDeps {
  readonly random: RandomStream;
  readonly scheduler: Scheduler;
  readonly store: () => RoutedStore | null;
  readonly fail: (error: unknown) => void;
}

const key = Buffer.from('watched');
const range = { gte: key, lte: key };
const pauseMs = 20;
const thinkMsMax = 200;

export class WatchUser {
  readonly #deps: WatchUserDeps;
  readonly #seen = new Set<number>();
  /** Numbers that were acknowledged, and that a watch has to show. */
  #owed = new Set<number>();
  #count = 0;
  /** Behind the last commit that was seen; null: the log may have let go of what comes next. */
  #position: string | null = null;
  #isWriting = false;
  #isStopped = false;
  #life = 0;

  constructor(deps: WatchUserDeps) {
    this.#deps = deps;
    this.#begin();
  }

  get isBusy(): boolean {
    return this.#isWriting;
  }

  stop(): void {
    this.#isStopped = true;
  }

  lost(): void {
    this.#life++;
    this.#isWriting = false;
    this.#begin();
  }

  /** The watch must also deliver the last acknowledged write. */
  async check(store: RoutedStore): Promise<void> {
    this.#life++;
    const isOwed = (): boolean => this.#owed.size > 0 && this.#position !== null;
    while (isOwed()) await this.#watch(store, isOwed);
  }

  #begin(): void {
    const life = this.#life;
    const isOver = (): boolean => this.#isStopped || life !== this.#life;
    void this.#repeat(isOver, (store) => this.#write(store, life));
    void this.#repeat(isOver, (store) => this.#watch(store, () => !isOver()));
  }

  async #repeat(isOver: () => boolean, work: (store: RoutedStore) => Promise<void>) {
    const { random, scheduler, store } = this.#deps;
    while (!isOver()) {
      const found = store();
      if (found !== null) await work(found);
      const ms = pauseMs + random.float() * thinkMsMax;
      await new Promise<void>((resolve) => scheduler.after(ms, resolve));
    }
  }

  async #write(store: RoutedStore, life: number): Promise<void> {
    const number = ++this.#count;
    this.#isWriting = true;
    try {
      await store.put(key, Buffer.from(`${number}`));
      if (!this.#seen.has(number)) this.#owed.add(number);
    } catch (error) {
      if (life === this.#life) this.#mustBePassing(error);
    }
    if (life === this.#life) this.#isWriting = false;
  }

  async #watch(store: RoutedStore, goesOn: () => boolean): Promise<void> {
    const watch = store.watches.open(range, { position: this.#position ?? undefined });
    try {
      while (goesOn()) {
        const commit = await watch.next();
        if (!goesOn() || commit === null) return;
        for (const one of commit.changes) this.#saw(Number(one.type === 'put' && `${one.value}`));
        this.#position = commit.position;
      }
    } catch (error) {
      if (!goesOn()) return;
      if (codeOf(error) === 'THEMIS_REVISION_COMPACTED') this.#position = null;
      else this.#deps.fail(new Error(`watch: it ended with ${codeOf(error)}: ${messageOf(error)}`));
    } finally {
      watch.close();
    }
  }

  #saw(number: number): void {
    if (this.#seen.has(number)) this.#deps.fail(new Error(`watch: ${number} came twice`));
    this.#seen.add(number);
    // A watch without a position begins somewhere.
    if (this.#position === null)
      this.#owed = new Set([...this.#owed].filter((one) => one > number));
    this.#owed.delete(number);
    const missed = [...this.#owed].find((one) => one < number);
    if (missed !== undefined) {
      this.#deps.fail(new Error(`watch: ${number} came, and ${missed} before it did not`));
    }
  }

  #mustBePassing(error: unknown): void {
    const code = codeOf(error) ?? '';
    if (isRefusal(code) || isDoubt(code)) return;
    const message = `error: the writer of a watch was told ${code}: ${messageOf(error)}`;
    this.#deps.fail(code === '' ? error : new Error(message));
  }
}
