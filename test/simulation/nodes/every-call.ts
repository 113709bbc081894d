/** Makes every kind of call of the public API in loops, and fails for one that is overdue. */

import type { ClientStore } from '../../../src/api/client/client-store.ts';
import type { Themis } from '../../../src/api/database/index.ts';
import { codeOf, MiB, messageOf } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { isDefect } from '../../../src/tools/chaos/workloads/workload.ts';
import { rangeOf } from '../../../src/tools/checker/index.ts';
import type { SimulationRun } from '../simulation-run.ts';

interface CallContext {
  readonly db: Themis;
  readonly store: ClientStore;
  readonly key: string;
  /** Marks a step that the client's `timeoutMs` must end. */
  readonly timed: <T>(step: Promise<T>) => Promise<T>;
}

type Calls = Record<string, (context: CallContext) => Promise<unknown>>;

/** In several shards. */
const keys = Array.from({ length: 8 }, (_, at) => `call/${at}`);
const range = rangeOf('call/');
const largeKey = 'large';
const largeValue = 'large'.repeat(MiB / 4);
const pauseMsMax = 400;
/** Timers of one virtual time may fire in either order. */
const graceMs = 1;

interface Pages {
  nextv(size: number): Promise<unknown[]>;
  close(): Promise<void>;
}

async function readPages(pages: Pages, timed: CallContext['timed']): Promise<void> {
  try {
    while ((await timed(pages.nextv(3))).length > 0);
  } finally {
    await timed(pages.close());
  }
}

const reads: Calls = {
  get: ({ db, key, timed }) => timed(db.get(key)),
  getEntry: ({ db, key, timed }) => timed(db.getEntry(key)),
  getMany: ({ db, timed }) => timed(db.getMany(keys)),
  has: ({ db, key, timed }) => timed(db.has(key)),
  stat: ({ db, key, timed }) => timed(db.stat(key)),
  count: ({ db }) => db.count(range),
  scan: ({ db, timed }) => readPages(db.iterator(range), timed),
  'scan of one key': ({ db, key, timed }) => readPages(db.iterator({ gte: key, lte: key }), timed),
  async 'scan of a snapshot'({ db, timed }) {
    await using snapshot = db.snapshot();
    await readPages(db.iterator({ ...range, snapshot }), timed);
  },
  async 'getMany of a snapshot'({ db, timed }) {
    await using snapshot = db.snapshot();
    await timed(db.getMany(keys, { snapshot }));
  },
  'transaction that reads': ({ db }) => db.transaction((tx) => tx.getMany(keys)),
  'transaction that scans': ({ db }) => db.transaction((tx) => tx.iterator(range).all()),
  // The streams of `db` need `process.nextTick`, which the scheduler does not run.
  stream: ({ store, key }) => Array.fromAsync(store.getStream(Buffer.from(key), {})),
  async watch({ db }) {
    const watch = db.watch(range);
    await watch.started().finally(() => watch.close());
  },
};

const writes: Calls = {
  put: ({ db, key, timed }) => timed(db.put(key, key)),
  del: ({ db, key, timed }) => timed(db.del(key)),
  batch: ({ db, timed }) => timed(db.batch(keys.map((key) => ({ type: 'put', key, value: key })))),
  'conditional put': ({ db, key, timed }) => timed(db.put(key, key, { ifAbsent: true })),
  putVersioned: ({ db, key, timed }) => timed(db.putVersioned(key, key)),
  commit: ({ db, key, timed }) => timed(db.commit([{ type: 'put', key, value: key }])),
  increment: ({ db, timed }) => timed(db.increment('counter')),
  update: ({ db, key }) => db.update(key, () => key),
  'transaction that writes': ({ db, key }) => {
    return db.transaction(async (tx) => {
      await tx.put(key, (await tx.getMany(keys)).length.toString());
    });
  },
  clear: ({ db }) => db.clear(rangeOf('cleared/')),
  async lease({ db, key }) {
    const lease = await db.lease('lease', { ttlMs: 1_000, waitMs: 500, holder: 'simulated' });
    await db.put(key, key, { lease }).finally(() => lease.release());
  },
};

/** Each is made once in a round, because it costs as many steps as all others together. */
const largeCalls: Calls = {
  'put of a large value': ({ db, timed }) => timed(db.put(largeKey, largeValue)),
  'get of a large value': ({ db, timed }) => timed(db.get(largeKey)),
};

export interface EveryCallDeps extends Pick<CallContext, 'db' | 'store'> {
  readonly run: SimulationRun;
  readonly random: RandomStream;
  /** The option of the client. */
  readonly timeoutMs: number | undefined;
  readonly answered: () => void;
}

export class EveryCall {
  readonly #deps: EveryCallDeps;
  readonly #open = new Set<{ readonly name: string; readonly sinceMs: number }>();
  /** The tables whose loops go on. A loop ends when the set is replaced. */
  #running = new Set<Calls>();

  constructor(deps: EveryCallDeps) {
    this.#deps = deps;
  }

  /** The oldest open call, or null. */
  get oldest(): string | null {
    const [call] = this.#open;
    if (call === undefined) return null;
    return `${call.name} is open for ${Math.round(this.#deps.run.scheduler.nowMs - call.sinceMs)} ms`;
  }

  start({ hasLargeValues }: { readonly hasLargeValues: boolean }): void {
    this.#running = new Set([reads, writes]);
    for (const calls of this.#running) this.#loop(calls, this.#running);
    if (!hasLargeValues) return;
    for (const [name, call] of Object.entries(largeCalls)) void this.#call(name, call);
  }

  stopWrites(): void {
    this.#running.delete(writes);
  }

  stop(): void {
    this.#running.clear();
  }

  #loop(calls: Calls, running: ReadonlySet<Calls>): void {
    const { run, random } = this.#deps;
    for (const [name, call] of Object.entries(calls)) {
      const next = (): void => {
        run.scheduler.after(random.float() * pauseMsMax, () => {
          if (running.has(calls)) void this.#call(name, call).then(next);
        });
      };
      next();
    }
  }

  async #call(name: string, call: Calls[string]): Promise<void> {
    const { db, store, run, random, answered } = this.#deps;
    const open = { name, sinceMs: run.scheduler.nowMs };
    const key = keys[random.below(keys.length)] as string;
    this.#open.add(open);
    try {
      await call({ db, store, key, timed: (step) => this.#timed(name, step) });
      answered();
    } catch (error) {
      if (isDefect({ code: codeOf(error) ?? null, text: messageOf(error) })) run.fail(error);
    }
    this.#open.delete(open);
  }

  #timed<T>(name: string, step: Promise<T>): Promise<T> {
    const { run, timeoutMs } = this.#deps;
    if (timeoutMs === undefined) return step;
    const alarm = run.scheduler.after(timeoutMs + graceMs, () => {
      run.fail(new Error(`deadline: ${name} outlasts timeoutMs (${timeoutMs})`));
    });
    return step.finally(() => {
      alarm.isCancelled = true;
    });
  }
}
