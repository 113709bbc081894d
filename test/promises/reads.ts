/** Iterators, snapshots, sublevels and `clear`: abstract-level's promises, over all shards. */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import * as assert from 'uvu/assert';
import { openNew, steady } from './forms.ts';
import {
  all,
  chunks,
  del,
  fill,
  large,
  marked,
  numbered,
  protocols,
  put,
  refused,
  type Topic,
  times,
  until,
} from './trial.ts';

export const reads: Topic = {
  'the option sublevel reads what a write with it has written': async ({
    db,
    prefix,
    keys: [a],
  }) => {
    const options = { sublevel: db.sublevel(prefix) };
    await db.put(a, 'v', options as object);
    const found = [
      await db.get(a, options as object),
      ...(await db.values(options as object).all()),
      (await db.getEntry(a, options))?.value,
      `${await db.getStream(a, options).toArray()}`,
      await db.transaction((tx) => tx.get(a, options as object)),
    ];
    assert.equal([found, await db.has(a)], [['v', 'v', 'v', 'v', 'v'], false]);
  },

  'getSync sees a commit over shards at once, and a snapshot keeps its answer': marked(
    { forms: steady },
    async ({ db, keys }) => {
      if (!Reflect.get(db.supports, 'getSync')) return assert.throws(() => db.getSync(keys[0]));
      const read = (options = {}) => keys.map((key) => db.getSync(key, options));
      for (const protocol of protocols) {
        const whole = keys.map(() => protocol);
        await db.transaction((tx) => tx.batch(keys.map((key) => put(key, protocol))), { protocol });
        assert.equal(read(), whole);
        const snapshot = db.snapshot();
        assert.equal(read({ snapshot }), whole);
        await db.batch(keys.map(del));
        assert.equal([read(), read({ snapshot })], [keys.map(() => undefined), whole]);
        await snapshot.close();
      }
    },
  ),

  'get, getMany, has and hasMany agree, in the order of their keys': async ({
    db,
    keys: [a, b, c, d],
  }) => {
    await db.batch([put(a, 'a'), put(b, ''), put(d, 'd')]);
    const asked = [d, c, a, b, a];
    const values = ['d', undefined, 'a', '', 'a'];
    assert.equal(
      [await db.getMany(asked), await all(asked.map((key) => db.get(key)))],
      [values, values],
    );
    const present = values.map((value) => value !== undefined);
    assert.equal(
      [await db.hasMany(asked), await all(asked.map((key) => db.has(key)))],
      [present, present],
    );
    assert.equal([await db.getMany([]), await db.hasMany([])], [[], []]);
  },

  'scans give the keys between their bounds, in order, both ways, up to a limit': async ({
    db,
    prefix,
  }) => {
    const keys = numbered(prefix, 12);
    await db.batch(keys.map((key) => put(key, `of ${key}`)));
    const [low = '', high = ''] = [keys[2], keys[9]];
    for (const [bounds, inside] of [
      [{ gt: low, lt: high }, keys.slice(3, 9)],
      [{ gte: low, lte: high }, keys.slice(2, 10)],
      [{ gte: `${low}+`, lte: `${high}+` }, keys.slice(3, 10)],
      [{ gte: low, lte: low }, [low]],
      [{ gt: high, lt: low }, []],
    ] as const) {
      for (const [reverse, limit] of [
        [false, Infinity],
        [true, Infinity],
        [false, 2],
        [true, 2],
        [false, 0],
      ] as const) {
        const expected = (reverse ? inside.toReversed() : inside).slice(0, limit);
        const options = { ...bounds, reverse, limit };
        const found = await all<unknown>([
          db.keys(options).all(),
          db.values(options).all(),
          db.iterator(options).all(),
        ]);
        assert.equal(found, [
          expected,
          expected.map((key) => `of ${key}`),
          expected.map((key) => [key, `of ${key}`]),
        ]);
      }
    }
  },

  'keys are ordered by their bytes': async ({ db, prefix }) => {
    const level = db.sublevel(prefix, { keyEncoding: 'hex' });
    const keys = ['00', '0000', '01', '7b7d', '7f', '80', 'c3a9', 'ff', 'ff00', 'ffff'];
    await level.batch(keys.toReversed().map((key) => put(key)));
    assert.equal(await level.keys().all(), keys);
  },

  'nextv takes any size': async ({ db, keys, range, own }) => {
    await fill(db, keys);
    assert.is((await own(db.keys(range)).nextv(1e300))[0], keys[0]);
  },

  'next, nextv and seek lose nothing over many pages': async ({ db, prefix, range, own }) => {
    const keys = numbered(prefix, 3_000);
    await fill(db, keys, 'x'.repeat(100));
    const iterator = own(db.keys(range));
    const found = [await iterator.next(), ...(await iterator.nextv(7)), await iterator.next()];
    for (let page = await iterator.nextv(700); page.length > 0; page = await iterator.nextv(700))
      found.push(...page);
    assert.ok(`${found}` === `${keys}`);
    for (const reverse of [false, true]) {
      const seeking = own(db.keys({ ...range, reverse }));
      for (const at of [2_000, 5, 2_998]) {
        seeking.seek(`${keys[at]}+`);
        assert.is(await seeking.next(), keys[reverse ? at : at + 1]);
      }
    }
  },

  'scans of long values lose nothing, and fill the pages of a transaction': async (trial) => {
    const { db, prefix, range } = trial;
    const keys = Array.from({ length: 60 }, (_, at) => `${prefix}${100 + at}`);
    await db.batch(keys.map((key) => put(key, 'v'.repeat(50_000))));
    const found: string[] = [];
    for await (const [key] of db.iterator(range)) found.push(key);
    const page = await db.transaction((tx) => tx.keys(range).nextv(50));
    assert.equal([found, page], [keys, keys.slice(0, 50)]);
  },

  'a seek outside of the range ends an iterator': async ({ db, prefix, own }) => {
    const keys = numbered(prefix, 12);
    await fill(db, keys);
    for (const reverse of [false, true, false, true]) {
      for (const target of [prefix, `${prefix}~`]) {
        const iterator = own(db.keys({ gte: `${keys[2]}`, lte: `${keys[9]}`, reverse }));
        await iterator.next();
        iterator.seek(target);
        assert.equal(await iterator.all(), []);
      }
    }
  },

  'a seek backwards from a reserved key finds the last key, unless it leaves the range': async ({
    db,
  }) => {
    const [last, reserved] = [`${'ff'.repeat(15)}feff`, 'ff'.repeat(17)];
    const options = { keyEncoding: 'hex', reverse: true };
    const after = (
      iterator: Pick<ReturnType<typeof db.keys<string>>, 'seek' | 'next' | 'close'>,
    ) => {
      iterator.seek(reserved);
      return iterator.next().finally(() => iterator.close());
    };
    await db.put(last, 'v', { keyEncoding: 'hex' });
    try {
      for (const [range, found] of [
        [{}, last],
        [{ lte: reserved }, last],
        [{ lt: `${reserved}00` }, last],
        [{ lt: reserved }, undefined],
        [{ lte: last }, undefined],
        [{ reverse: false }, undefined],
      ] as const) {
        assert.is(await after(db.keys({ ...options, ...range })), found);
        assert.is(await db.transaction((tx) => after(tx.keys({ ...options, ...range }))), found);
      }
    } finally {
      await db.del(last, { keyEncoding: 'hex' });
    }
  },

  'an iterator does not show writes after its first entry': async ({ db, prefix, range, own }) => {
    const keys = numbered(prefix, 1_500);
    await fill(db, keys, 'old');
    const iterator = own(db.values(range));
    await iterator.next();
    await db.batch([
      ...keys.slice(-20).map(del),
      ...keys.slice(-40, -20).map((key) => put(key, 'new')),
      put(`${prefix}z`),
    ]);
    assert.ok(`${await iterator.all()}` === `${times(1_499, () => 'old')}`);
  },

  'an iterator does not show writes after its call': async ({ db, keys, range, own }) => {
    await fill(db, keys, 'old');
    const iterator = own(db.values(range));
    await all(keys.map((key) => db.put(key, 'new')));
    assert.equal(
      await iterator.all(),
      times(4, () => 'old'),
    );
  },

  'a read of keys shows no write after its call': async ({ db, keys, range }) => {
    const [a] = keys;
    let version = 0;
    const writes = {
      put: () => db.put(a, 'new'),
      del: () => db.del(a),
      batch: () => fill(db, keys, 'new'),
      conditional: () => db.put(a, 'new', { ifVersion: version }),
      stream: () => db.putStream(a, Readable.from(['new'])),
      transaction: () => db.transaction((tx) => tx.put(a, 'new')),
      clear: () => db.clear(range),
    };
    for (const [name, write] of Object.entries(writes)) {
      for (const read of [[a], [a], [a], [...keys]]) {
        await fill(db, keys, 'old');
        version = (await db.getEntry(a))?.version ?? 0;
        // The later reads wait until the first one's round of confirmations has ended.
        const reads = [db.get(a), db.has(a), db.getMany(read), db.get(a)];
        const [seen] = await all<unknown>([all<unknown>(reads), write()]);
        assert.equal(seen, ['old', true, read.map(() => 'old'), 'old'], name);
      }
    }
  },

  'a signal ends an iterator': async ({ db, keys, range, own }) => {
    await fill(db, keys);
    const abort = new AbortController();
    const iterator = own(db.iterator({ ...range, signal: abort.signal }));
    await iterator.next();
    abort.abort();
    await refused('LEVEL_ABORTED', iterator.next());
  },

  'a snapshot serves every kind of read, large values included': async ({
    db,
    keys,
    range,
    takeSnapshot,
  }) => {
    const [a, b, c, d] = keys;
    await db.batch([put(a, 'old'), put(b, 'old'), put(d, large)]);
    const snapshot = await takeSnapshot();
    await db.batch([put(a, 'new'), del(b), put(c, 'new'), del(d)]);
    assert.equal([await db.get(a, { snapshot }), await db.has(c, { snapshot })], ['old', false]);
    assert.equal(await db.getMany([a, b, c], { snapshot }), ['old', 'old', undefined]);
    assert.equal(await db.hasMany([...keys], { snapshot }), [true, true, false, true]);
    assert.ok(`${await db.values({ ...range, snapshot }).all()}` === `old,old,${large}`);
    assert.ok((await text(db.getStream(d, { snapshot }))) === large);
    await db.clear({ ...range, snapshot });
    assert.equal(await db.keys(range).all(), [c], 'clear deletes the keys that the snapshot has');
  },

  'all() that is running ends before its snapshot or its database closes': async (trial) => {
    const { db, keys, range } = trial;
    await db.batch(keys.map((key) => put(key, 'v')));
    const lengths = (options: object) => {
      const iterators = [db.keys(options), db.values(options), db.iterator(options)];
      return Promise.all(iterators.map(async (iterator) => (await iterator.all()).length));
    };
    const snapshot = db.snapshot();
    const [atSnapshot] = await Promise.all([lengths({ ...range, snapshot }), snapshot.close()]);
    const [atClose] = await Promise.all([lengths(range), db.close()]);
    await db.open();
    assert.equal([...atSnapshot, ...atClose], Array(6).fill(keys.length));
  },

  'getMany of thousands of keys keeps their order, and that of the calls': async (trial) => {
    const { db, prefix } = trial;
    const keys = times(9_000, (at) => `${prefix}${at}`);
    const present = keys.filter((_, at) => at % 4_096 < 2 || at % 4_096 === 4_095);
    const write = (round: string) => db.batch(present.map((key) => put(key, key + round)));
    await write('a');
    const [values] = await Promise.all([db.getMany(keys), write('b')]);
    const expected = keys.map((key) => (present.includes(key) ? `${key}a` : undefined));
    assert.equal(values, expected);
  },

  'a closed snapshot is refused': async ({ db, keys: [a], own }) => {
    const snapshot = db.snapshot();
    await db.get(a, { snapshot }).finally(() => snapshot.close());
    for (const read of [
      () => db.get(a, { snapshot }),
      () => db.getMany([a], { snapshot }),
      () => db.has(a, { snapshot }),
      () => own(db.keys({ snapshot })).all(),
    ]) {
      await refused('LEVEL_SNAPSHOT_NOT_OPEN', read);
    }
  },

  'clear deletes a range, from either end up to a limit': async ({ db, prefix, range }) => {
    const keys = numbered(prefix, 12);
    await fill(db, [...keys, range.lt]);
    for (const [options, left] of [
      [{ ...range, limit: 0 }, keys],
      [{ ...range, limit: 2 }, keys.slice(2)],
      [{ ...range, limit: 3, reverse: true }, keys.slice(2, 9)],
      [{ gt: keys[4] ?? '', lte: keys[8] ?? '' }, keys.slice(2, 5)],
      [range, []],
    ] as const) {
      await db.clear(options);
      assert.equal(await db.keys(range).all(), left);
    }
    assert.ok(await db.has(range.lt));
  },

  'sublevels keep their keys and encodings apart': async ({ db, prefix, takeSnapshot }) => {
    const outer = db.sublevel(prefix);
    const inner = db.sublevel<number, object>([prefix, 'inner'], {
      keyEncoding: 'json',
      valueEncoding: 'json',
    });
    const neighbour = db.sublevel(`${prefix}x`);
    await all([
      outer.put('7', 'outer'),
      inner.put(7, { n: 7 }),
      neighbour.put('7', 'neighbour'),
      inner.putStream(8, chunks('[8]')),
    ]);
    const snapshot = await takeSnapshot();
    assert.equal(await inner.iterator().all(), [
      [7, { n: 7 }],
      [8, [8]],
    ]);
    assert.equal(await outer.keys().all(), ['!inner!7', '!inner!8', '7']);
    assert.equal([(await inner.getEntry(7))?.value, (await inner.stat(8))?.bytes], [{ n: 7 }, 3]);
    await outer.clear();
    assert.equal([await inner.has(7), await neighbour.get('7')], [false, 'neighbour']);
    assert.equal(
      [await inner.get(7, { snapshot }), await text(inner.getStream(8, { snapshot }))],
      [{ n: 7 }, '[8]'],
    );
  },

  'a read has the key of its call, though the buffer changes': async ({ db, keys: [a] }) => {
    await db.put(a, 'v');
    const [key, raw] = [Buffer.from(a), { keyEncoding: 'buffer' }];
    const found = all<unknown>([
      db.get(key, raw),
      db.getMany([key], raw),
      db.has(key, raw),
      db.hasMany([key], raw),
      db.values({ ...raw, gte: key, lte: key }).all(),
      text(db.getStream(key)),
      db.stat(key).then((stat) => stat?.bytes),
    ]);
    key.fill('?');
    assert.equal(await found, ['v', ['v'], true, [true], ['v'], 'v', 1]);
  },

  'health says what is weaker without the addon, and stays healthy': marked(
    { forms: ['plain', 'replicas'] },
    async ({ site }) => {
      const db = await openNew(site.access, { kernel: 'portable' });
      const { verdict, caveats } = await db.health().finally(() => db.close());
      assert.is(verdict, 'healthy');
      assert.match(caveats.join(), 'runs without the addon');
    },
  ),

  'health has caveats only without the addon': marked({ movesMax: 1 }, async ({ db }) => {
    const [{ kernel }, { caveats }] = [await db.info(), await db.health()];
    assert.is(caveats.length === 0, kernel.name.startsWith('addon/'));
  }),

  'the verdict counts the nodes that may fail, and events tell of a clear': async ({
    db,
    keys: [a],
    range,
  }) => {
    // During a change of leader, a replica that has given the old one up does not count.
    await until('it is healthy, and counts its spare node', async () => {
      const { verdict, mayFail, nodes } = await db.health();
      const spare = nodes.length < 3 ? 0 : 1;
      assert.ok(mayFail <= spare, `${mayFail} of ${nodes.length} nodes may fail`);
      return verdict === 'healthy' && mayFail === spare;
    });
    await db.put(a, 'value');
    await db.clear(range);
    const [last] = (await db.events()).filter(({ event }) => event === 'keys cleared').slice(-1);
    assert.equal(
      [last?.level, last?.details['from'], last?.details['keys']],
      ['info', range.gte, 1],
    );
    await db.clear({ gt: '\u{10ffff}' });
    const events = await db.events({ level: 'debug' });
    const open = events.findLast(({ event }) => event === 'keys cleared');
    assert.equal([open?.details['from'], open?.details['to']], ['\u{10ffff}', null]);
  },

  'the end of a stream may be the largest safe number': async ({ db, keys: [a] }) => {
    await db.put(a, 'x'.repeat(2 << 20));
    let bytes = 0;
    for await (const chunk of db.getStream(a, { end: Number.MAX_SAFE_INTEGER }))
      bytes += chunk.length;
    assert.is(bytes, 2 << 20);
  },

  'reads of a long value in a circle let the event loop turn': async ({ db, keys: [a, b] }) => {
    await db.batch([a, b].map((key) => ({ type: 'put', key, value: 'x'.repeat(48_000) })));
    const scan = () => db.values({ gte: a, lte: a }).all();
    for (const read of [scan, () => db.get(a), () => db.getMany([a, b])]) {
      await read();
      let [reads, hasTurned] = [0, false];
      setImmediate(() => {
        hasTurned = true;
      });
      for (; !hasTurned; reads++) await read();
      assert.ok(reads <= 64, `${reads} reads in one turn`);
    }
  },

  'so do scans of an empty range': async ({ db, range }) => {
    for (const empty of [range, { gt: range.gte, lte: range.gte }]) {
      await db.keys(empty).all();
      let hasTurned = false;
      setImmediate(() => {
        hasTurned = true;
      });
      for (let scans = 0; scans < 1_000 && !hasTurned; scans++) await db.keys(empty).all();
      assert.ok(hasTurned, JSON.stringify(empty));
    }
  },

  'snapshots and iterators that are closed unread are not used up': async ({ db, keys: [a] }) => {
    await db.put(a, 'value');
    const range = { gte: a, lte: a };
    const unread = [() => db.keys({ ...range, limit: 0 }).all(), () => db.snapshot().close()];
    for (const openAndClose of unread) {
      let turns = 0;
      const timer = setImmediate(() => turns++);
      await openAndClose();
      clearImmediate(timer);
      assert.is(turns, 1, 'the shards get a turn to release what they hold');
    }
    assert.equal(await db.keys(range).all(), [a]);
  },

  'the store reports its contents, sizes and health': async ({ db, keys: [a], range }) => {
    await db.put(a, large);
    await db.compactRange(range.gte, range.lt);
    assert.type(await db.approximateSize(range.gte, range.lt), 'number');
    assert.ok((await db.contents()).diskBytes > 0);
    const { success, documentsScanned, documentsTotal, ...read } = await db.repair({ key: a });
    assert.equal([success, documentsScanned, documentsTotal], [true, 1, 1]);
    assert.ok(read.bytes > 0 && read.bytesTotal === read.bytes);
    await until('it is healthy', async () => (await db.health()).verdict === 'healthy');
  },
};
