/** docs/learn/LEASES.md. The table of options covers which methods take a lease. */
import { once as fired } from 'node:events';
import * as assert from 'uvu/assert';
import type { Lease, Themis } from '../../src/index.ts';
import {
  all,
  codeOf,
  del,
  hourMs,
  large,
  once,
  protocols,
  put,
  refused,
  type Topic,
  times,
  until,
  wrong,
} from './trial.ts';

const fenced = 'THEMIS_FENCED';
const held = 'THEMIS_LEASE_HELD';
const lasting = { ttlMs: hourMs };

/** Blocks the event loop, as a stopped process or a long collection does. */
function stall(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** A lease of the shortest TTL that this host grants in time. */
async function briefLease(db: Themis, name: string, ttlMs = 100): Promise<[Lease, ttlMs: number]> {
  try {
    return [await db.lease(name, { ttlMs }), ttlMs];
  } catch (error) {
    if (!/choose a longer ttlMs/.test(String(error))) throw error;
    return briefLease(db, name, 2 * ttlMs);
  }
}

function waiters(db: Themis, name: string, count: number): Promise<void> {
  return until(`${count} wait`, async () => (await db.leases.get(name))?.waiting === count);
}

export const leases: Topic = {
  'await using releases a lease': async ({ db, prefix }) => {
    {
      await using lease = await db.lease(prefix, lasting);
      assert.is((await db.leases.get(prefix))?.token, lease.token);
    }
    assert.is(await db.leases.get(prefix), undefined);
  },

  'one holder at a time, and each has a higher token': async ({ db, another, prefix }) => {
    const other = await another();
    const tokens: number[] = [];
    let holders = 0;
    const work = async (handle: Themis) => {
      const lease = await handle.lease(prefix, lasting);
      assert.is(++holders, 1);
      tokens.push(lease.token);
      await handle.put(prefix, `${lease.token}`, { lease });
      holders--;
      await lease.release();
    };
    await all(times(6, (at) => work(at % 2 === 0 ? db : other)));
    await work(db);
    assert.equal(
      tokens,
      [...new Set(tokens)].sort((a, b) => a - b),
    );
    assert.is(await db.leases.get(prefix), undefined);
  },

  'waiters are served in order, and one that gives up is passed over': async (trial) => {
    const { db, prefix } = trial;
    const other = await trial.another();
    const first = await db.lease(prefix, lasting);
    const served: number[] = [];
    const giveUp = new AbortController();
    const waits: Promise<unknown>[] = [];
    for (const at of [0, 1, 2, 3]) {
      const signal = at === 1 ? giveUp.signal : undefined;
      const wait = (at % 2 === 0 ? other : db).lease(prefix, { ...lasting, signal });
      const use = (lease: Lease) => {
        served.push(at);
        return lease.release();
      };
      waits.push(wait.then(use, codeOf));
      await waiters(db, prefix, at + 1);
    }
    giveUp.abort();
    await refused(held, other.lease(prefix, { waitMs: 0 }));
    await refused(held, other.lease(prefix, { waitMs: 30 }));
    await first.release();
    assert.is((await all(waits))[1], 'THEMIS_ABORTED');
    assert.equal(served, [0, 2, 3]);
  },

  'the longest batch is applied in any shard, and a longer one is refused': async ({
    db,
    keys: [a, b],
  }) => {
    const lease = await db.lease(`{${a}}`, lasting);
    const longest = (tag: string) => times(65_536, (at) => del(`{${tag}}${at}`));
    await refused('THEMIS_BATCH_TOO_LARGE', db.batch([...longest(a), del(`{${a}}`)], { lease }));
    await refused('THEMIS_BATCH_TOO_LARGE', db.batch([...longest(a), del(`{${a}}`), del(b)]));
    // The shard of the lease, and another one.
    for (const tag of [a, b]) {
      await db.put(`{${tag}}0`, 'v');
      await db.batch(longest(tag), { lease });
      assert.is(await db.get(`{${tag}}0`), undefined);
    }
    await lease.release();
  },

  'a lease renews itself, and is listed': async ({ db, prefix }) => {
    const lease = await db.lease(prefix, { ttlMs: 8_000, holder: 'ada' });
    let leftMs = Number.POSITIVE_INFINITY;
    await until('it is renewed', async () => {
      const before = leftMs;
      leftMs = (await db.leases.get(prefix))?.remainingMs ?? 0;
      return leftMs > before;
    });
    const listed = (await db.leases.list()).find(({ name }) => name === prefix);
    const expected = { name: prefix, token: lease.token, holder: 'ada', ttlMs: 8_000, waiting: 0 };
    assert.equal({ ...listed, remainingMs: 0 }, { ...expected, remainingMs: 0 });
    assert.equal(await db.keys({ gte: '\u{ff}' }).all(), []);
    assert.not(lease.signal.aborted);
    await lease.release();
    await lease.release();
    assert.is(codeOf(lease.signal.reason), fenced);
  },

  'a holder that was paused is fenced, and its signal aborts first': async (trial) => {
    const { db, prefix, keys } = trial;
    const other = await trial.another();
    const [lease, ttlMs] = await briefLease(db, prefix, 200);
    const { signal, name, token } = lease;
    const next = other.lease(prefix, lasting);
    stall(ttlMs + 50);
    const successor = await next;
    assert.ok(signal.aborted);
    assert.ok(successor.token > token);
    await refused(fenced, db.put(keys[0], 'late', { lease }));
    await refused(fenced, other.put(keys[0], 'late', { lease: { name, token } }));
    await lease.release();
    await db.put(keys[1], 'v', { lease: { name, token: successor.token } });
    assert.equal(await db.getMany([keys[0], keys[1]]), [undefined, 'v']);
    await successor.release();
  },

  'a lease that expires without a successor is fenced, too': async ({ db, prefix }) => {
    const [{ signal, name, token }, ttlMs] = await briefLease(db, prefix);
    stall(ttlMs + 20);
    await refused(fenced, db.put(prefix, 'late', { lease: { name, token } }));
    if (!signal.aborted) await fired(signal, 'abort');
  },

  'a signal that was passed on is aborted right after a pause': async ({ db, prefix }) => {
    const reads: ((signal: AbortSignal) => void)[] = [
      (signal) => assert.ok(signal.aborted),
      (signal) => assert.is(codeOf(signal.reason), fenced),
      (signal) => assert.throws(() => signal.throwIfAborted(), /not renewed/),
    ];
    for (const [at, read] of reads.entries()) {
      const [{ signal }, ttlMs] = await briefLease(db, `${prefix}${at}`, 200);
      stall(ttlMs);
      read(signal);
    }
  },

  'a call that changes nothing fences its transaction, too': async ({ db, prefix }) => {
    const released = await db.lease(prefix, lasting);
    await released.release();
    for (const [lease, code] of [
      [released, fenced],
      [wrong(null), 'THEMIS_CONFIG_INVALID'],
    ] as [Lease, string][]) {
      for (const method of ['update', 'batch']) {
        const commit = db.transaction(async (tx) => {
          if (method === 'batch') await tx.batch([], { lease });
          else await tx.update(prefix, () => undefined, { lease });
          await tx.put(prefix, 'stale');
        });
        await refused(code, commit);
      }
    }
    assert.is(await db.get(prefix), undefined);
  },

  'the storage refuses a commit whose lease ended after its check': async (trial) => {
    const { db, prefix, keys } = trial;
    const other = await trial.another();
    for (const protocol of protocols) {
      for (const written of [[keys[0]], [keys[1]], [...keys]]) {
        const lease = await db.lease(prefix, lasting);
        const { name, token } = lease;
        const release = once(() => lease.release());
        const commit = other.transaction(
          async (tx) => {
            await tx.batch(written.map((key) => put(key)));
            await release();
          },
          { lease: { name, token }, protocol },
        );
        await refused(fenced, commit);
      }
    }
    assert.equal(await db.keys(trial.range).all(), []);
  },

  'writes under a lease reach every shard, with every protocol': async ({ db, prefix, keys }) => {
    const lease = await db.lease(prefix, lasting);
    await db.put(keys[0], large, { lease });
    assert.is((await db.get(keys[0]))?.length, large.length);
    await db.batch(
      keys.map((key) => put(key, '')),
      { lease },
    );
    const append = (key: string, protocol: (typeof protocols)[number]) =>
      db.update(key, (value) => `${value}|`, { lease, protocol });
    await all(protocols.flatMap((protocol) => keys.map((key) => append(key, protocol))));
    assert.equal(
      await db.getMany([...keys]),
      keys.map(() => '|||'),
    );
    await lease.release();
  },

  'close releases, ends waits, and tokens rise after it': async ({ db, site, prefix }) => {
    const lease = await db.lease(prefix, lasting);
    const wait = db.lease(prefix).catch(codeOf);
    await waiters(db, prefix, 1);
    const again = await site.reopen();
    assert.equal([lease.signal.aborted, await wait], [true, 'THEMIS_CLOSED']);
    const next = await again.lease(prefix, { waitMs: 0 });
    assert.ok(next.token > lease.token);
    await next.release();
  },

  'close leaves no lease to a call that it rejects, nor one whose release has begun': async ({
    site,
    prefix,
  }) => {
    const take = (db: Themis, name: string, signal?: AbortSignal) =>
      db.lease(name, { ...lasting, signal }).catch(codeOf);
    const lastCalls: Record<string, (db: Themis, name: string) => Promise<Promise<unknown>[]>> = {
      'beside an update': async (db, name) => [db.update(name, () => 'v'), take(db, name)],
      'after a release': async (db, name) => {
        const lease = await db.lease(name, lasting);
        const wait = take(db, name);
        await waiters(db, name, 1);
        return [lease.release(), wait];
      },
      aborted: async (db, name) => {
        const lease = await db.lease(name, lasting);
        const stop = new AbortController();
        const wait = take(db, name, stop.signal);
        await waiters(db, name, 1);
        await lease.release();
        stop.abort();
        return [wait];
      },
      released: async (db, name) => [(await db.lease(name, lasting)).release()],
    };
    const left: string[] = [];
    for (const [what, call] of Object.entries(lastCalls)) {
      const ended = Promise.allSettled(await call(site.db, prefix + what));
      const again = await site.reopen();
      const isRejected = (await ended).some(({ status }) => status === 'rejected');
      if (isRejected || (await again.leases.get(prefix + what)) !== undefined) left.push(what);
    }
    assert.equal(left, []);
  },

  'names and options that are none are refused': async ({ db, prefix }) => {
    const invalid = 'THEMIS_CONFIG_INVALID';
    for (const name of ['', 'x'.repeat(257), '\ud800', 5, undefined]) {
      await refused(invalid, db.lease(wrong(name)));
      await refused(invalid, db.leases.get(wrong(name)));
    }
    const times = [{ ttlMs: 99 }, { ttlMs: '500' }, { ttlMs: Infinity }, { waitMs: -1 }];
    for (const options of [...times, { ttl: 500 }, { holder: '' }, { signal: 1 }, null]) {
      await refused(invalid, db.lease(prefix, wrong(options)));
    }
    await refused('THEMIS_ABORTED', db.lease(prefix, { signal: AbortSignal.abort() }));
    for (const lease of [null, 7, prefix, Promise.resolve(), { name: prefix, token: '1' }]) {
      await refused(invalid, db.put(prefix, 'v', { lease: wrong(lease) }));
      await refused(
        invalid,
        db.transaction(() => 0, { lease: wrong(lease) }),
      );
    }
    for (const name of [`}${prefix}`, `${prefix}{}`, `${prefix}{é}}`]) {
      const lease = await db.lease(name, { waitMs: 0 });
      assert.ok((await db.leases.list()).some((one) => one.name === name));
      await lease.release();
    }
  },
};
