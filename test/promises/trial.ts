/** One run of one promise: its keys in the shared store, and the helpers that all topics use. */
import { AsyncResource } from 'node:async_hooks';
import { setTimeout } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import type { Themis, ThemisError, ThemisSnapshot } from '../../src/index.ts';
import type { Form, Site } from './forms.ts';
import type { Keys } from './keys.ts';
import type { LateClient } from './nodes.ts';

export interface Trial {
  readonly site: Site;
  readonly db: Themis;
  /** No other trial has keys, sublevels or sagas that begin with it. */
  readonly prefix: string;
  readonly range: { readonly gte: string; readonly lt: string };
  /** Ascending, and one in each shard. */
  readonly keys: Keys;
  /** The form's cell in a row of the table of differences. */
  meant(row: string): string;
  /** A second client through `connect`, or handle with `shared`; other forms have one only. */
  another(): Promise<Themis>;
  /** The same with messages that can be delayed; embedded forms have none to delay. */
  late(): Promise<LateClient>;
  /** Takes a snapshot at once, and another one if a leader that the suite moved has refused it. */
  takeSnapshot(db?: Themis): Promise<ThemisSnapshot>;
  /** Closes a resource when the trial ends. */
  own<T extends { close(): Promise<unknown> }>(resource: T): T;
}

export interface Marks {
  /** Default: all. */
  readonly forms?: readonly Form[];
  /** Something that it needs and this machine lacks. It is reported as skipped. */
  readonly lacks?: string;
  /** Waits for many seconds, so it runs beside the next promises, with handles of its own. */
  readonly isSlow?: boolean;
  /** In a topic that runs side by side: it is heavy, or restarts or counts what all share. */
  readonly isAlone?: boolean;
  /** Changes of leader that it may meet, if each costs it a copy or one of few attempts. */
  readonly movesMax?: number;
}

export type Check = ((trial: Trial) => Promise<void>) & Marks;

/** Checks by the promise that each one holds the store to. */
export type Topic = Readonly<Record<string, Check>>;

export function marked(marks: Marks, check: Check): Check {
  return Object.assign((trial: Trial) => check(trial), check, marks);
}

export function alone(check: Check): Check {
  return marked({ isAlone: true }, check);
}

export const KiB = 1024;
export const MiB = 1024 * KiB;
export const hourMs = 3_600_000;
export const protocols = ['two-phase', 'three-phase', 'percolator'] as const;

/** Too large for the log in every form. */
export const large = 'large '.repeat(200_000);

export function put(key: string, value = 'v') {
  return { type: 'put', key, value } as const;
}

export function del(key: string) {
  return { type: 'del', key } as const;
}

export function fill(
  db: Pick<Themis, 'batch'>,
  keys: readonly string[],
  value = 'v',
): Promise<void> {
  return db.batch(keys.map((key) => put(key, value)));
}

export function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** Ascending keys. */
export function numbered(prefix: string, count: number): string[] {
  return times(count, (at) => `${prefix}${`${at}`.padStart(5, '0')}`);
}

/** A value that the types forbid, as a program without types would pass it. */
export function wrong<T>(value: unknown): T {
  return value as T;
}

export function failure(code: string): Error {
  return Object.assign(new Error(`failed with ${code}`), { code });
}

/** The code of an error, or its class if it has none. */
export function codeOf(error: unknown): string {
  const { code, name } = error as { code?: unknown; name?: unknown };
  return String(code ?? name);
}

/** Only the runner may excuse such an error, so no check swallows it. */
export function isOfLostLeader(error: unknown): boolean {
  return /^THEMIS_(UNAVAILABLE|OUTCOME_UNKNOWN)$/.test(codeOf(error));
}

/** `ok`, or the code that the work throws or rejects with. */
export async function outcome(work: Promise<unknown> | (() => unknown)): Promise<string> {
  try {
    await (typeof work === 'function' ? work() : work);
    return 'ok';
  } catch (error) {
    if (isOfLostLeader(error)) throw error;
    return codeOf(error);
  }
}

/** Leaves work running. Its error is no check's, not even that of a lost leader or owner. */
export function leaveRunning(work: Promise<unknown>): void {
  void Promise.allSettled([work]);
}

export async function refused(code: string, work: Parameters<typeof outcome>[0]): Promise<void> {
  assert.is(await outcome(work), code);
}

/** The error of work that must fail. */
export async function errorOf(work: Promise<unknown>): Promise<ThemisError> {
  assert.is.not(await outcome(work), 'ok');
  return (await work.catch((error: unknown) => error)) as ThemisError;
}

/** Polls a condition for a minute at most, less often the longer it takes. */
export async function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  for (let pausedMs = 0; !(await holds());) {
    assert.ok(pausedMs < 60_000, `waited in vain until ${what}`);
    const pauseMs = Math.max(10, pausedMs / 20);
    await setTimeout(pauseMs);
    pausedMs += pauseMs;
  }
}

/** Gives way to work that may rightly be blocked by the caller. No assertion rests on the time. */
export async function giveWay(work: Promise<unknown>, ms = 1_000): Promise<void> {
  await Promise.race([Promise.allSettled([work]), setTimeout(ms, null, { ref: false })]);
}

/** A function that does the work at its first call only. */
export function once(work: () => unknown): () => Promise<void> {
  let isDone = false;
  return async () => {
    if (isDone) return;
    isDone = true;
    await work();
  };
}

const elsewhere = new AsyncResource('another caller');

/** Makes a call from a transaction's callback as another caller of the same handle would. */
export async function asAnother<T>(call: () => Promise<T> | T): Promise<T> {
  const settled = await new Promise<() => Promise<T>>((resolve) => {
    const begin = () => {
      const called = (async () => call())();
      const end = () => resolve(() => called);
      called.then(end, end);
    };
    elsewhere.runInAsyncScope(() => queueMicrotask(begin));
  });
  return settled();
}

/** A promise that is resolved from outside. */
export function gate(): { readonly opened: Promise<void>; open(): void } {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opened, open };
}

/** Repeats `each` in parallel workers until `work` has ended. */
export async function beside(
  each: readonly (() => Promise<unknown>)[],
  work: () => Promise<unknown>,
): Promise<void> {
  let isOver = false;
  const workers = each.map(async (step) => {
    // A read from memory resolves without a tick, and would starve the writers.
    for (; !isOver; await setTimeout(1)) await step();
  });
  const main = work().finally(() => {
    isOver = true;
  });
  await all([main, ...workers]);
}

/** As `Promise.all`, but leaves nothing running, and a lost leader hides no other failure. */
export async function all<T>(works: readonly Promise<T>[]): Promise<T[]> {
  for (const result of await Promise.allSettled(works)) {
    if (result.status === 'rejected' && !isOfLostLeader(result.reason)) throw result.reason;
  }
  return Promise.all(works);
}

export async function* chunks<T>(...parts: readonly (T | Error)[]): AsyncGenerator<T> {
  for (const part of parts) {
    if (part instanceof Error) throw part;
    yield part;
  }
}

/** The next commits of a watch, as many as have `count` changes. */
export async function take<T extends { readonly changes: readonly unknown[] }>(
  watch: AsyncIterator<T>,
  count: number,
): Promise<T[]> {
  const commits: T[] = [];
  for (let left = count; left > 0;) {
    const { done, value } = await watch.next();
    assert.not(done, 'the watch ended early');
    commits.push(value);
    left -= value.changes.length;
  }
  return commits;
}
