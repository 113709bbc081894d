/** Durability and call order of docs/reference/GUARANTEES.md; README.md names the other tests. */
import * as assert from 'uvu/assert';
import type { Transaction } from '../../src/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';
import { lasting, openBy, steady } from './forms.ts';
import { spreadKeys } from './keys.ts';
import { runChild } from './run-child.ts';
import {
  all,
  asAnother,
  chunks,
  del,
  fill,
  gate,
  large,
  marked,
  numbered,
  outcome,
  protocols,
  put,
  refused,
  type Topic,
  times,
  until,
} from './trial.ts';

export const durability: Topic = {
  // The suite cannot move the leaders of a store that is embedded in a child.
  'a kill keeps every acknowledged batch, and the last one whole or not at all': marked(
    { forms: [...lasting, 'connect, changing leaders'] },
    async (trial) => {
      const { db, lines } = await runChild(trial, 'batches', 10);
      const [round, ...others] = await db.transaction((tx) => tx.getMany([...trial.keys]));
      assert.equal(
        others,
        times(3, () => round),
      );
      assert.ok([0, 1].includes(Number(round) - lines.length), `${round} after ${lines.length}`);
    },
  ),

  'a clear that a kill has interrupted is finished, and keeps a later write': marked(
    { forms: lasting, isAlone: true },
    async (trial) => {
      const { site, prefix, range } = trial;
      const keys = numbered(prefix, 12_000);
      const [first = '', later = ''] = [keys[0], keys.at(-2)];
      await fill(trial.db, keys);
      const beforeRepair = async (): Promise<void> => {
        if (!site.isExclusive) return;
        await using copy = await openBy(site.access, { readOnly: true });
        assert.equal(await copy.keys(range).all(), [later], 'with readOnly');
        assert.equal(await copy.getMany([later, ...keys.slice(-1)]), ['v', undefined]);
      };
      const job = { ...trial, keys: [first, later, first, later] } as const;
      const { db } = await runChild(job, 'clear', 1, beforeRepair);
      // The other processes have kept the store open.
      if (!site.isExclusive) await until('the clear ends', async () => (await db.count(range)) < 2);
      assert.equal(await db.keys(range).all(), [later]);
    },
  ),

  'the clear of a collection is finished after a kill, and keeps later writes': marked(
    { forms: lasting, isAlone: true },
    async (trial) => {
      const options = { key: ['id'], indexes: { byCode: ['code'] } } as const;
      const earlier = await trial.db.collection(trial.prefix, options);
      await earlier.putMany(times(1_500, (id) => ({ id, code: id })));
      const { db } = await runChild(trial, 'clear of records', 1);
      const left = await db.count({ prefix: `!$${trial.prefix}!` });
      assert.ok(left > 10 && left < 1_500, `the kill has left ${left} records`);
      // Only a handle that has outlived the child can write before the clear is finished.
      const writer = trial.site.isExclusive ? await db.collection(trial.prefix, options) : earlier;
      await writer.putMany([10, 1_499].map((id) => ({ id, code: id })));
      const items = await db.collection(trial.prefix, options);
      const ids = [...times(11, (id) => id), 1_499];
      for (const sorted of [items, items.by('byCode')])
        assert.equal(await Array.fromAsync(sorted.values(), ({ id }) => id), ids);
      assert.is(
        await db.count({ prefix: `!$${trial.prefix}$` }),
        ids.length,
        'only entries remain',
      );
    },
  ),

  'a program that never closes its store exits, and its write is kept': marked(
    { forms: lasting },
    async (trial) => {
      const { db } = await runChild(trial, 'one put');
      assert.is(await db.get(trial.keys[0]), 'v');
    },
  ),

  'writes of one key take effect in the order of the calls, whatever their size': async ({
    db,
    prefix,
    keys,
  }) => {
    const writes: Record<string, (key: string) => [Promise<void>, string | undefined]> = {
      small: (key) => [db.put(key, 'small'), 'small'],
      large: (key) => [db.put(key, large), large],
      timed: (key) => [db.put(key, 'timed', { ttlMs: 1e9 }), 'timed'],
      del: (key) => [db.del(key), undefined],
      clear: (key) => [db.clear({ gte: key, lte: key }), undefined],
      'limited clear': (key) => [db.clear({ gte: key, lte: key, limit: 1 }), undefined],
      batch: (key) => [fill(db, [key, ...keys], 'batch'), 'batch'],
    };
    for (const [first, before] of Object.entries(writes)) {
      for (const [second, after] of Object.entries(writes)) {
        if (first === second) continue;
        const key = `${prefix}${first}-${second}`;
        const [[earlier], [later, value]] = [before(key), after(key)];
        await all([earlier, later]);
        assert.ok((await db.get(key)) === value, `${first}, then ${second}`);
      }
    }
  },

  'conditional writes keep the order of the calls, too': async ({ db, keys: [a, b] }) => {
    const absent = { ifAbsent: true };
    const codes = await all(
      [db.put(a, 'v', absent), db.del(a), db.put(b, 'first', absent), db.put(b, 'second')].map(
        outcome,
      ),
    );
    assert.equal([codes, await db.getMany([a, b])], [times(4, () => 'ok'), [undefined, 'second']]);
  },

  'a condition is checked after the earlier writes of its key, and before later ones': async ({
    db,
    prefix,
    keys,
  }) => {
    /** Each write, and the value that it leaves. */
    const writes: readonly (readonly [(key: string) => Promise<void>, string | undefined])[] = [
      [(key) => db.put(key, 'v'), 'v'],
      [(key) => db.put(key, large), large],
      [(key) => fill(db, [key, ...keys]), 'v'],
      [(key) => db.del(key), undefined],
      [(key) => db.clear({ gte: key, lte: key }), undefined],
    ];
    const checks = writes.map(async ([write, value], at) => {
      const [first, second] = [`${prefix}first${at}`, `${prefix}second${at}`];
      const claim = (key: string) => db.put(key, 'claimed', { ifAbsent: true });
      if (value === undefined) await db.put(first, 'old');
      const calls = [write(first), claim(first), claim(second), write(second)];
      const code = value === undefined ? 'ok' : 'THEMIS_VERSION_CONFLICT';
      assert.equal(await all(calls.map(outcome)), ['ok', code, 'ok', 'ok'], `${write}`);
      const found = await db.getMany([first, second]);
      assert.ok(found[0] === (value ?? 'claimed') && found[1] === value, `${write}`);
    });
    await all(checks);
  },

  'a conditional write and a stream of its key keep their order': async ({ db, keys: [a, b] }) => {
    const rest = gate();
    const slow = async function* () {
      await rest.opened;
      yield 'stream';
    };
    const claim = (key: string) => db.put(key, 'claimed', { ifAbsent: true });
    const streamed = db.putStream(a, slow());
    await all([streamed, claim(a).finally(rest.open), claim(b), db.putStream(b, chunks('stream'))]);
    assert.equal(await db.getMany([a, b]), ['claimed', 'stream']);
  },

  'clears with a limit each delete keys of their own': async ({ db, keys, range }) => {
    const clear = () => db.clear({ ...range, limit: 1 });
    await all([fill(db, keys), clear(), clear()]);
    assert.equal(await db.keys(range).all(), keys.slice(2));
  },

  'later writes do not move the limit of a clear': async ({ db, keys, range }) => {
    const [a, b, c, d] = keys;
    const later: [write: () => Promise<void>, left: string[]][] = [
      [() => db.put(a, 'later'), [a, c, d]],
      [() => db.del(b), [c, d]],
      [() => db.put(range.gte, 'later'), [range.gte, c, d]],
    ];
    for (const [write, left] of later) {
      await fill(db, keys);
      await all([db.clear({ ...range, limit: 2 }), write()]);
      assert.equal(await db.keys(range).all(), left);
    }
  },

  'no update carries a value over a clear': async ({ db, keys, range }) => {
    const [a] = keys;
    const updates = [
      () => db.update(a, (value = '') => `${value}+`),
      () =>
        db.transaction(async (tx) =>
          tx.batch([put(a, `${(await tx.get(a)) ?? ''}+`), del(keys[3])]),
        ),
    ];
    for (const update of updates) {
      for (let turns = -1; turns < 6; turns++) {
        await db.put(a, 'old');
        const early = turns < 0 ? null : update();
        for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
        await Promise.all([db.clear(range), early ?? update()]);
        assert.is((await db.get(a)) ?? '+', '+', `after ${turns} turns`);
      }
    }
  },

  'clear replaces a running stream, unless it selects its keys': async (trial) => {
    const { db, keys, range, takeSnapshot } = trial;
    const snapshot = await takeSnapshot();
    for (const options of [{ snapshot }, { limit: 9 }, {}]) {
      const rest = gate();
      async function* slow() {
        await rest.opened;
        yield 'stream';
      }
      const streamed = db.putStream(keys[0], slow());
      await all([streamed, db.clear({ ...range, ...options }).finally(rest.open)]);
      assert.is(await db.has(keys[0]), Object.keys(options).length > 0);
    }
  },

  'a clear ends behind more transactions than may run at once': marked(
    { forms: steady },
    async ({ db, prefix, range }) => {
      const updates = times(1_100, (at) => db.update(`${prefix}{a}${at}`, () => 'v'));
      const claimed = db.put(`${prefix}claim`, 'v', { ifAbsent: true });
      const batch = db.batch(spreadKeys(prefix).map((key) => put(key, 'v')));
      await Promise.all([...updates, claimed, batch, db.clear(range)]);
      assert.not(await db.has(`${prefix}claim`));
    },
  ),

  'clears starve no transaction': async ({ db, prefix }) => {
    const clears: Promise<void>[] = [];
    for (const keyOf of [() => prefix, () => `${prefix}${clears.length}`]) {
      const write = (tx: Transaction): Promise<void> => {
        const key = keyOf();
        clears.push(asAnother(() => db.clear({ gte: key, lte: key })));
        return tx.put(key, 'v');
      };
      await db.transaction(write, { attemptsMax: 10 });
      await all(clears);
    }
  },

  'clear is ordered among the writes around it': async ({ db, keys: [a, b, c], range }) => {
    await all([db.put(a, 'v'), db.put(b, large), db.clear(range), db.put(c, 'v')]);
    assert.equal(await db.keys(range).all(), [c]);
  },

  'a long clear keeps the writes that are called after it': async ({ db, prefix, range }) => {
    const keys = numbered(prefix, 9_000);
    // Each of these keys lies in a later batch of the clear, in either direction.
    const later = keys.filter((_, at) => at % 100 === 0).slice(42, 48);
    for (const reverse of [false, true]) {
      for (const waits of [false, true]) {
        await fill(db, keys);
        const cleared = db.clear({ ...range, reverse });
        if (waits) await db.del(`${prefix}00000`);
        await all([cleared, ...later.map((key) => db.put(key, 'later'))]);
        assert.equal(await db.keys(range).all(), later, `reverse ${reverse}, waits ${waits}`);
      }
    }
  },

  'clear deletes the commits over shards that were acknowledged': async ({ db, keys, range }) => {
    for (const protocol of protocols) {
      for (let round = 0; round < 5; round++) {
        await db.transaction((tx) => tx.batch(keys.map((key) => put(key, 'v'))), { protocol });
        await db.clear(round % 2 === 0 ? range : { ...range, limit: keys.length });
        assert.equal(await db.keys(range).all(), [], protocol);
      }
    }
  },

  'one condition among thousands decides a batch': async ({ db, prefix, range }) => {
    const claims = Array.from({ length: 2_500 }, (_, at) => put(`${prefix}${at}`, 'claimed'));
    await db.put(`${prefix}2499`, 'taken');
    await refused('THEMIS_VERSION_CONFLICT', db.batch(claims, { ifAbsent: true }));
    await db.batch(claims.slice(0, -1), { ifAbsent: true });
    assert.is((await db.keys(range).all()).length, claims.length);
  },

  'the last operation of a batch on a key decides': async ({ db, keys: [a, b] }) => {
    await db.batch([put(a, large), put(b, '1'), put(a, '2'), del(b)]);
    assert.equal(await db.getMany([a, b]), ['2', undefined]);
  },

  'the caller may reuse its buffers once the call has returned': async ({ db, keys }) => {
    const raw = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
    const writes: ((key: Buffer, value: Buffer) => Promise<void>)[] = [
      (key, value) => db.put(key, value, raw),
      (key, value) => db.put(key, value, { ...raw, ifAbsent: true }),
      (key, value) => db.batch([{ type: 'put', key, value }], raw),
      (key, value) => {
        const batch = db.batch().put(key, value, raw);
        return Promise.resolve().then(() => batch.write());
      },
    ];
    for (const [at, write] of writes.entries()) {
      for (const text of ['small', large]) {
        const name = `${keys[at]}-${text.length}`;
        const [key, value] = [Buffer.from(name), Buffer.from(text)];
        const written = write(key, value);
        for (const bytes of [key, value]) bytes.fill('?');
        await written;
        assert.ok((await db.get(name)) === text, `${write} of ${text.length} bytes`);
      }
    }
  },

  'clear and seek keep the bounds of their call, though the buffer changes': async ({
    db,
    keys: [a, b],
    range,
    own,
  }) => {
    const [bound, raw] = [Buffer.from(a), { keyEncoding: 'buffer' }];
    const written = fill(db, [a, b]);
    const iterator = own(db.keys(range));
    const target = Buffer.from(b);
    iterator.seek(target, raw);
    const cleared = db.clear({ ...raw, gte: bound, lte: bound });
    bound.fill('?');
    target.fill('?');
    await all([written, cleared]);
    assert.equal([await db.keys(range).all(), (await iterator.all()).includes(a)], [[b], false]);
  },

  'close waits for the writes that were called before it': async ({
    db,
    site,
    prefix,
    keys: [a, b, c, d],
  }) => {
    const keys = numbered(`${prefix}n`, 1_000);
    const writes = all([
      ...keys.map((key) => db.put(key, 'v')),
      db.put(a, large),
      fill(db, [b, c]),
      db.putStream(d, chunks('v')),
    ]);
    await all<unknown>([writes, site.reopen()]);
    const again = site.db;
    assert.equal(
      await again.hasMany([...keys, a, b, c, d]),
      times(1_004, () => true),
    );
  },

  'close waits for a conditional write': async ({ db, site, keys: [a] }) => {
    const written = outcome(db.put(a, 'v', { ifAbsent: true }));
    await all<unknown>([written, site.reopen()]);
    assert.equal([await written, await site.db.get(a)], ['ok', 'v']);
  },

  'close waits for increments': async ({ db, site, prefix, keys: [a] }) => {
    const level = db.sublevel(prefix);
    const sums = all([db.increment(a), db.increment(a, -3), db.increment(a), level.increment(a)]);
    await all<unknown>([sums, site.reopen()]);
    const stored = await all([site.db.get(a), site.db.sublevel(prefix).get(a)]);
    assert.equal(
      [await sums, stored],
      [
        [1, -2, -1, 1],
        ['-1', '1'],
      ],
    );
  },

  'close waits for a put of a new sublevel': async ({ db, site, prefix }) => {
    const written = outcome(db.sublevel(prefix).put('key', 'v'));
    await all<unknown>([written, site.reopen()]);
    assert.equal([await written, await site.db.sublevel(prefix).get('key')], ['ok', 'v']);
  },

  'close waits for a put while a transaction is under way': async ({ site, keys: [a, b] }) => {
    const db = await site.reopen();
    const [written] = await Promise.allSettled([
      db.put(a, 'v'),
      db.update(b, () => 'v'),
      site.reopen(),
    ]);
    assert.equal([written.status, await site.db.get(a)], ['fulfilled', 'v']);
  },

  'close waits for transactions and a clear, and refuses later transactions': async ({
    db,
    site,
    prefix,
    keys: [a, b, c, d],
  }) => {
    await db.put(d, 'v');
    const calls = [
      db.update(a, () => 'v'),
      db.transaction(async (tx) => {
        await tx.in(db.sublevel(prefix)).has(a);
        await tx.batch([put(b), put(c)]);
      }),
      db.clear({ gte: d, lte: d }),
      db.close(),
      db.update(d, () => 'late'),
      db.open(),
    ];
    const codes = await all(calls.map(outcome));
    assert.equal([codes, db.status], [['ok', 'ok', 'ok', 'ok', 'THEMIS_CLOSED', 'ok'], 'open']);
    assert.equal(await site.db.hasMany([a, b, c, d]), [true, true, true, false]);
  },

  'db.open() refuses to change an option of the store': async ({ db }) => {
    await db.close();
    const readOnly = { createIfMissing: true, readOnly: true };
    const cause = await db.open(readOnly).catch((error: Error) => error.cause);
    assert.is(codeOf(cause), 'THEMIS_CONFIG_INVALID');
    await db.open();
  },

  'a closed database refuses every call, ends what was open, and opens again': async ({
    db,
    keys: [a],
    range,
  }) => {
    await db.put(a, 'v');
    const [iterator, snapshot] = [db.iterator(range), db.snapshot()];
    await all([db.close(), db.close()]);
    const codes = new Set<string>();
    for (const call of [
      () => db.put(a, 'w'),
      () => db.del(a),
      () => db.batch([put(a)]),
      () => db.batch(),
      () => db.clear(range),
      () => db.get(a),
      () => db.getMany([a]),
      () => db.has(a),
      () => db.getEntry(a),
      () => db.stat(a),
      () => db.iterator(),
      () => db.snapshot(),
      () => db.transaction(() => 1),
      () => db.update(a, () => 'w'),
      () => db.increment(a),
      () => db.saga(a, null, { id: a }),
      () => db.putStream(a, chunks('w')),
      () => db.getStream(a).toArray(),
      () => db.sagas.list(),
      () => db.health(),
      () => db.info(),
      () => db.metrics(),
      () => db.takeSnapshot(),
      () => db.backup('never'),
    ]) {
      codes.add(await outcome(call));
    }
    // A call during `open` waits for it.
    const [, value] = await Promise.all([db.open(), db.get(a)]);
    assert.equal([value, [...codes]], ['v', ['LEVEL_DATABASE_NOT_OPEN', 'THEMIS_CLOSED']]);
    await refused('LEVEL_ITERATOR_NOT_OPEN', iterator.next());
    await refused('LEVEL_SNAPSHOT_NOT_OPEN', db.get(a, { snapshot }));
  },
};
