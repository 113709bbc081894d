/**
 * docs/run/SIZING.md: nothing that lasts keeps a block of Node's buffer pool, or a read of a
 * socket, for a few bytes. Each row is made many times, each in a new block; the blocks must go.
 */
import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as assert from 'uvu/assert';
import { openQueue } from '../../src/modules/queue/index.ts';
import { steady } from './forms.ts';
import { fill, gate, hourMs, KiB, large, marked, type Topic, type Trial } from './trial.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

const count = 24;

/** Makes one thing, with this name for its keys. The result stays referenced until the count. */
type Make = (trial: Trial, name: string) => Promise<unknown>;

async function startedWatch({ db, own }: Trial, prefix: string) {
  const watch = own(db.watch({ prefix }));
  await watch.started();
  return watch;
}

/** Leaves the promise pending until the trial ends. */
function pending(work: Promise<unknown>): void {
  void Promise.allSettled([work]);
}

const perTrial = new WeakMap<Trial, Promise<unknown>>();

function first<T>(trial: Trial, make: () => Promise<T>): Promise<T> {
  return perTrial.getOrInsertComputed(trial, make) as Promise<T>;
}

const text = 'v'.repeat(100);

const things: Record<string, Make> = {
  'a put': ({ db }, name) => db.put(name, text),
  'a put with a TTL': ({ db }, name) => db.put(name, text, { ttlMs: hourMs }),
  'an increment': ({ db }, name) => db.increment(name, 1),
  'a batch over shards': ({ db, keys }, name) => fill(db, keys, name),
  'a transaction over shards': ({ db, keys }, name) =>
    db.transaction(async (tx) => {
      await tx.getMany([...keys]);
      for (const key of keys) await tx.put(key, name);
    }),
  'a value in the cache': async ({ db }, name) => {
    await db.put(name, text);
    await db.get(name);
    await db.get(`${name}absent`);
  },
  'a replaced large value': async (trial) => {
    await first(trial, () => startedWatch(trial, 'none'));
    await trial.db.put(
      trial.prefix,
      trial.site.access.kind === 'plain' ? large.slice(-80 * KiB) : large,
    );
  },
  'a commit beside a watch': async (trial, name) => {
    await first(trial, async () => pending((await startedWatch(trial, 'none')).next()));
    await trial.db.put(name, text);
  },
  'a commit that a watch has not taken': async (trial, name) => {
    const watch = await startedWatch(trial, name);
    await Promise.all([watch.next(), trial.db.put(name, text), trial.db.put(name, text)]);
  },
  'a waiting watch': async (trial, name) => pending((await startedWatch(trial, name)).next()),
  'a lease': async ({ db, own }, name) => {
    const lease = await db.lease(name, { ttlMs: hourMs });
    own({ close: () => lease.release() });
  },
  'a snapshot': async ({ db, own }, name) => db.has(name, { snapshot: own(db.snapshot()) }),
  'a sublevel': async ({ db }, name) => {
    const sublevel = db.sublevel(name);
    await sublevel.put('key', text);
    return sublevel;
  },
  'a collection': async ({ db }, name) => {
    const spec = { key: ['id'], indexes: { byAge: ['age'] } } as const;
    const people = await db.collection(name, spec);
    await people.put({ id: 1, age: 2 });
    return people;
  },
  'a queue with a worker': async ({ db, own }, name) => {
    const queue = openQueue<string>(db, name);
    const [stop, handled] = [new AbortController(), gate()];
    const working = queue.work(handled.open, { signal: stop.signal });
    own({ close: () => Promise.all([stop.abort(), working]) });
    await queue.add(text);
    await handled.opened;
  },
};

/** Calls `seen` with the memory of each read of a socket, until the result is disposed. */
function watchSockets(seen: (memory: ArrayBufferLike) => void): Disposable {
  const { push } = Socket.prototype;
  Socket.prototype.push = function (this: Socket, chunk, encoding) {
    if (Buffer.isBuffer(chunk)) seen(chunk.buffer);
    return push.call(this, chunk, encoding);
  };
  return { [Symbol.dispose]: () => Reflect.deleteProperty(Socket.prototype, 'push') };
}

/** Fills the present block of the pool, and returns the next one. */
function nextBlock(): ArrayBufferLike {
  const { buffer } = Buffer.allocUnsafe(1);
  for (;;) {
    const next = Buffer.allocUnsafe(4 * KiB).buffer;
    if (next !== buffer) return next;
  }
}

async function checkRetention(trial: Trial, make: Make): Promise<void> {
  const blocks: WeakRef<ArrayBufferLike>[] = [];
  const made = [await make(trial, `${trial.prefix}first`)];
  {
    using _ = watchSockets((memory) => blocks.push(new WeakRef(memory)));
    for (let at = 0; at < count; at++) {
      blocks.push(new WeakRef(nextBlock()));
      made.push(await make(trial, `${trial.prefix}n${at}-`));
    }
  }
  nextBlock();
  let kept = Number.POSITIVE_INFINITY;
  // Work that follows an answer, such as the end of a commit over shards, may still hold blocks.
  for (let round = 0; round < 3 && kept >= count / 2; round++) {
    await trial.db.hasMany([...trial.keys]);
    await setImmediate();
    collectGarbage();
    const bytes = blocks.reduce((sum, block) => sum + (block.deref()?.byteLength ?? 0), 0);
    kept = Math.floor(bytes / Buffer.poolSize);
  }
  assert.ok(kept < count / 2, `${made.length - 1} of them keep ${kept} blocks`);
}

export const retention: Topic = Object.fromEntries(
  Object.entries(things).map(([name, make]) => {
    const check = marked({ forms: steady }, (trial) => checkRetention(trial, make));
    return [`${name} keeps no block of other bytes`, check];
  }),
);
