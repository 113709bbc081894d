/**
 * docs/learn/TRANSACTIONS.md: the callback, single keys and errors. Isolation has a file of its
 * own.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import type { Themis, Transaction, TransactionBatch } from '../../src/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';
import { clustered, openNew, steady } from './forms.ts';
import {
  all,
  alone,
  asAnother,
  type Check,
  del,
  failure,
  fill,
  gate,
  large,
  leaveRunning,
  marked,
  once,
  outcome,
  protocols,
  put,
  refused,
  type Topic,
  times,
  until,
  wrong,
} from './trial.ts';

const conflict = 'THEMIS_VERSION_CONFLICT';

function underEachProtocol(
  name: string,
  check: (options: { protocol: (typeof protocols)[number] }) => Check,
): Topic {
  return Object.fromEntries(
    protocols.map((protocol) => [`${name} (${protocol})`, check({ protocol })]),
  );
}

/** The transaction writes to all shards, misbehaves, and leaves nothing behind. */
function writesNothing(
  code: string,
  misuse: (tx: Transaction, db: Themis) => unknown,
  options = {},
): Check {
  return async ({ db, keys, range }) => {
    const work = db.transaction(async (tx) => {
      await tx.batch(keys.map((key) => put(key)));
      await misuse(tx, db);
    }, options);
    assert.equal([await outcome(work), await db.keys(range).all()], [code, []]);
    await db.transaction((tx) => tx.batch(keys.map((key) => put(key))));
  };
}

export const transactions: Topic = {
  ...underEachProtocol(
    'all writes take effect, and the result is returned',
    (options) =>
      async ({ db, keys, range }) => {
        const [a, b, c, d] = keys;
        await fill(db, [a, b], 'old');
        const result = await db.transaction(async (tx) => {
          await tx.put(c, `${await tx.get(a)} moved`);
          await tx.del(a);
          await tx.batch([put(d, 'new'), del(b)]);
          return 'result';
        }, options);
        assert.is(result, 'result');
        assert.equal(await db.getMany([...keys]), [undefined, undefined, 'old moved', 'new']);
        await until('a scan shows it', async () => `${await db.keys(range).all()}` === `${[c, d]}`);
      },
  ),

  ...underEachProtocol(
    'a write in between makes the callback run again',
    (options) =>
      async ({ db, keys: [a, b, c] }) => {
        await db.put(a, 'first');
        const interfere = once(() => asAnother(() => db.put(a, 'second')));
        const result = await db.transaction(async (tx) => {
          const value = await tx.get(a);
          await tx.batch([a, b, c].map((key) => put(key, `${value}, seen`)));
          await interfere();
          return value;
        }, options);
        assert.is(result, 'second');
        assert.equal(
          await db.getMany([a, b, c]),
          times(3, () => 'second, seen'),
        );
      },
  ),

  'reads include its own writes, which nobody else sees': async ({ db, keys, range }) => {
    const [a, b, c, d] = keys;
    await fill(db, [a, c, d], 'old');
    await db.transaction(async (tx) => {
      await tx.batch([put(b, 'new'), del(c), put(d, 'new')]);
      assert.equal(await tx.getMany([...keys]), ['old', 'new', undefined, 'new']);
      assert.equal([await tx.has(b), await tx.has(c)], [true, false]);
      assert.equal([(await tx.getEntry(b))?.value, await tx.getEntry(c)], ['new', undefined]);
      assert.equal(await tx.keys(range).all(), [a, b, d]);
      assert.equal(await tx.values({ ...range, reverse: true }).all(), ['new', 'new', 'old']);
      assert.equal(await tx.iterator({ gt: a, lt: range.lt, limit: 1 }).all(), [[b, 'new']]);
      const iterator = tx.iterator(range);
      iterator.seek(c);
      await tx.put(`${d}+`, 'after the call');
      assert.equal(await iterator.all(), [[d, 'new']]);
      assert.equal(await tx.keys({ ...range, reverse: true, limit: 2 }).all(), [`${d}+`, d]);
      assert.equal(await db.getMany([b, c]), [undefined, 'old']);
    });
    assert.equal(await db.keys(range).all(), [a, b, d, `${d}+`]);
  },

  'reads take the encodings of their call': async ({ db, keys: [a] }) => {
    await db.put(a, '{"n":1}');
    const [key, options] = [
      Buffer.from(a).toString('hex'),
      { keyEncoding: 'hex', valueEncoding: 'json' },
    ];
    const found = await db.transaction(async (tx) => [
      await tx.get(key, options),
      ...(await tx.getMany([key], options)),
      ...(await tx.values({ ...options, gte: key, lte: key }).all()),
      await tx.has(key, options),
    ]);
    assert.equal(found, [{ n: 1 }, { n: 1 }, { n: 1 }, true]);
  },

  'tx.in uses the prefix and the encodings of a sublevel': async ({ db, prefix, keys: [a] }) => {
    const users = db.sublevel<number, { n: number }>(prefix, {
      keyEncoding: 'json',
      valueEncoding: 'json',
    });
    await db.transaction(async (tx) => {
      await tx.in(users).put(7, { n: 1 });
      await tx.in(users).update(7, (user) => ({ n: (user?.n ?? 0) + 1 }));
      await tx.put(a, 'root');
      assert.equal(await tx.in(users).iterator().all(), [[7, { n: 2 }]]);
    });
    assert.equal(await db.getMany([a, `!${prefix}!7`]), ['root', '{"n":2}']);
  },

  'a large value is written and read like any other': alone(async ({ db, keys: [a, b], range }) => {
    await db.transaction(async (tx) => {
      await tx.batch([put(a, large), put(b)]);
      assert.ok((await tx.get(a)) === large);
    });
    assert.ok((await db.transaction((tx) => tx.values(range).all()))[0] === large);
  }),

  'hooks add to the transaction, and one write event follows its commit': alone(
    async ({ db, keys: [a, b, c] }) => {
      const events: number[] = [];
      const listener = (operations: unknown[]) => events.push(operations.length);
      const hook = (operation: { key: unknown }, batch: { add(operation: object): unknown }) => {
        if (`${operation.key}` === a) batch.add(put(c, 'by the hook'));
      };
      db.on('write', listener).hooks.prewrite.add(hook);
      const work = db.transaction(async (tx) => {
        await tx.batch([put(a), put(b)]);
        assert.equal(events, []);
      });
      await work.finally(() => db.off('write', listener).hooks.prewrite.delete(hook));
      assert.equal([events, await db.get(c)], [[3], 'by the hook']);
    },
  ),

  'hooks of a sublevel see its writes in a transaction, decoded': async ({ db, prefix }) => {
    const people = db.sublevel<string, { city: string }>(`${prefix}people`, {
      valueEncoding: 'json',
    });
    const cities = db.sublevel(`${prefix}cities`);
    people.hooks.prewrite.add(({ key, value }, batch) => {
      batch.add({ ...put(value.city, key), sublevel: wrong<never>(cities) });
    });
    await people.put('ada', { city: 'London' });
    await people.update('grace', () => ({ city: 'New York' }));
    await db.transaction((tx) => tx.in(people).put('konrad', { city: 'Berlin' }));
    assert.equal(await cities.values().all(), ['konrad', 'ada', 'grace']);
  },

  'hooks of the database see the keys of a transaction as those of put': alone(
    async ({ db, keys: [a, b] }) => {
      const seen = new Set<unknown>();
      const hook = ({ key }: { key: unknown }) => void seen.add(key);
      db.hooks.prewrite.add(hook);
      const work = all([db.put(a, 'v'), db.transaction((tx) => tx.put(b, 'v'))]);
      await work.finally(() => db.hooks.prewrite.delete(hook));
      assert.equal([...seen], [a, b]);
    },
  ),

  'reads see what hooks add; listeners get the writes as of put, if they are committed': alone(
    async ({ db, prefix }) => {
      const people = db.sublevel<string, { city: string }>(`${prefix}people`, {
        valueEncoding: 'json',
      });
      const cities = db.sublevel(`${prefix}cities`);
      people.hooks.prewrite.add(({ key, value }, batch) => {
        batch.add({ ...put(value.city, key), sublevel: wrong<never>(cities) });
      });
      const events: unknown[] = [];
      const listener = (operations: { key: unknown; value: unknown }[]) =>
        events.push(
          operations.map(({ key, value }) => [
            `${key}`,
            Buffer.isBuffer(value) ? `${value}` : value,
          ]),
        );
      people.on('write', listener);
      db.on('write', listener);
      const person = { city: 'London' };
      const write = async (tx: Transaction) => {
        // The first run finds the sublevels still opening.
        void tx.in(people).put('ada', person);
        assert.is(await tx.in(cities).get('London'), 'ada');
      };
      try {
        await refused(
          'MINE',
          db.transaction((tx) => write(tx).then(() => Promise.reject(failure('MINE')))),
        );
        await db.transaction(write);
        const ofTransaction = events.splice(0).reverse();
        await people.put('ada', person);
        assert.equal([ofTransaction.length, ofTransaction], [2, events]);
      } finally {
        db.off('write', listener);
      }
      await refused(
        'LEVEL_HOOK_ERROR',
        db.transaction((tx) => tx.in(people).del('ada')),
      );
    },
  ),

  'the condition of a write does not apply to the writes that its hooks add': async ({
    db,
    prefix,
  }) => {
    const people = db.sublevel(prefix);
    await people.put('count', 'old');
    people.hooks.prewrite.add((_, batch) => void batch.add(put('count', 'new')));
    await people.put('ada', 'v', { ifAbsent: true });
    await db.transaction((tx) => tx.in(people).put('grace', 'v', { ifAbsent: true }));
    assert.equal(await people.values().all(), ['v', 'new', 'v']);
  },

  'a condition sees the earlier writes of its transaction': async ({ db, keys: [a, b] }) => {
    await db.put(a, 'old');
    const ifVersion = (await db.getEntry(a))?.version ?? 0;
    const twice = (first: TransactionBatch<string, string>[0], second: typeof first) =>
      outcome(db.transaction((tx) => all([tx.batch([first]), tx.batch([second])])));
    const codes = [
      await twice(put(b), { ...put(b), ifAbsent: true }),
      await twice(del(a), { ...put(a), ifVersion }),
      await twice(put(a), { ...put(a), ifVersion }),
      await twice(del(a), { ...put(a, 'new'), ifAbsent: true }),
    ];
    assert.equal(
      [codes, await db.getMany([a, b])],
      [
        [conflict, conflict, 'ok', 'ok'],
        ['new', undefined],
      ],
    );
  },

  'the commit waits for an update that nobody awaits': async ({ db, keys: [a, b] }) => {
    await db.transaction((tx) => {
      for (const key of [a, b]) void tx.update(key, () => 'v');
    });
    assert.equal(await db.getMany([a, b]), ['v', 'v']);
  },

  'parallel updates of one key each see another value': async ({ db, keys: [a] }) => {
    const results = await all(
      times(20, () => db.update(a, (count = '0') => `${Number(count) + 1}`)),
    );
    assert.equal([new Set(results).size, await db.get(a)], [20, '20']);
  },

  'waiting updates of one key share a commit, and each has its own outcome': marked(
    { forms: steady },
    async ({ db, range, keys: [a] }) => {
      const watch = db.watch(range);
      const caller = new AsyncLocalStorage<number>();
      const change = (at: number) => (text?: string) => {
        if (at === 3) throw failure('MINE');
        return at === 5 ? undefined : `${text ?? ''}${caller.getStore()}`;
      };
      const updates = times(8, (at) =>
        caller.run(at, () => db.update(a, change(at)).catch(codeOf)),
      );
      const results = await all(updates).finally(() => caller.disable());
      assert.equal(results, ['0', '01', '012', 'MINE', '0124', undefined, '01246', '012467']);
      // The first runs alone, unless it waits for the start of the watch.
      const nextValue = async () => (await watch.next()).value?.changes.at(-1)?.value;
      const first = await nextValue();
      assert.is(first === '0' ? await nextValue() : first, '012467');
    },
  ),

  'a refused update fails no other update of its key': async ({ db, keys: [a] }) => {
    const add = (text = '') => `${text}+`;
    const updates = [add, add, () => wrong<string>(null), add].map((one) =>
      outcome(db.update(a, one)),
    );
    assert.equal(await all(updates), ['ok', 'ok', 'LEVEL_INVALID_VALUE', 'ok']);
    assert.is(await db.get(a), '+++');
  },

  'an update keeps its place among the calls of its key': async ({ db, prefix }) => {
    const add = (text = '') => `${text}+`;
    const calls: Record<
      string,
      [call: (key: string) => Promise<unknown>, effect: typeof add | (() => undefined)]
    > = {
      update: [(key) => db.update(key, add), add],
      'slow update': [(key) => db.update(key, (text) => setImmediate(add(text))), add],
      'update with options': [(key) => db.update(key, add, { attemptsMax: 50 }), add],
      put: [(key) => db.put(key, 'put'), () => 'put'],
      large: [(key) => db.put(key, large), () => large],
      batch: [(key) => fill(db, [key], 'batch'), () => 'batch'],
      del: [(key) => db.del(key), () => undefined],
      clear: [(key) => db.clear({ gte: key, lte: key }), () => undefined],
    };
    const names = Object.keys(calls);
    const orders = names.slice(0, 3).flatMap((update) =>
      names.flatMap((other) => [
        [update, other],
        [other, update],
        [update, update, other, update, update],
      ]),
    );
    for (const [at, order] of orders.entries()) {
      const steps = order.flatMap((name) => (calls[name] ? [calls[name]] : []));
      await all(steps.map(([call]) => call(`${prefix}${at}`)));
      const value = steps.reduce<string | undefined>((text, [, effect]) => effect(text), undefined);
      assert.ok((await db.get(`${prefix}${at}`)) === value, order.join(', '));
    }
  },

  'an update does not replace a stream that was called after it': async ({ db, keys: [a] }) => {
    const updated = db.update(a, () => setImmediate('updated'));
    async function* source() {
      yield `after ${await updated}`;
    }
    await db.putStream(a, source());
    assert.is(await db.get(a), 'after updated');
  },

  'hooks and listeners see each update in order, in the context of its caller': marked(
    { forms: steady },
    async ({ db, prefix }) => {
      const caller = new AsyncLocalStorage<string>();
      const [hooked, listened] = [db.sublevel(`${prefix}a`), db.sublevel(`${prefix}b`)];
      let seen: string[] = [];
      const note = (write: object) =>
        seen.push(`${Reflect.get(write, 'value')}${caller.getStore()}`);
      hooked.hooks.prewrite.add(note);
      listened.on('write', (writes: object[]) => writes.forEach(note));
      for (const level of [hooked, listened]) {
        seen = [];
        const write = (name: string) =>
          name === 'a' ? level.put('k', name) : level.update('k', () => name);
        await all<unknown>([...'abcde'].map((name) => caller.run(name, write, name)));
        assert.equal(seen, ['aa', 'bb', 'cc', 'dd', 'ee']);
      }
      caller.disable();
    },
  ),

  'an update that returns undefined writes nothing': async ({ db, keys: [a, b] }) => {
    await db.put(a, 'v');
    const before = await db.getEntry(a);
    for (const key of [a, b]) assert.is(await db.update(key, () => undefined), undefined);
    assert.equal([await db.getEntry(a), await db.getEntry(b)], [before, undefined]);
  },

  'an update that changes its value in place must return it': async ({ db, prefix }) => {
    const carts = db.sublevel<string, string[]>(prefix, { valueEncoding: 'json' });
    const forget = (cart: string[] = []): undefined => void cart.push('lost');
    const add = (cart: string[] = []) => (cart.push('tea') ? cart : undefined);
    await carts.put('a', []);
    const changes = [forget, add, forget, () => undefined, add];
    const ends = await all(changes.map((change) => carts.update('a', change).catch(codeOf)));
    const refusal = 'THEMIS_CONFIG_INVALID';
    assert.equal(
      ends.map((end) => end === refusal),
      changes.map((change) => change === forget),
    );
    await refused(
      refusal,
      carts.transaction((tx) => tx.update('a', forget)),
    );
    assert.equal(await carts.get('a'), ['tea', 'tea']);
    await carts.transaction((tx) => tx.update('a', () => tx.del('a').then(() => undefined)));
    assert.is(await carts.get('a'), undefined);
  },

  'an update as text keeps bytes that are no text': async ({ db, prefix }) => {
    const [files, bytes] = [db.sublevel(prefix), Buffer.of(255, 216, 255)];
    const [same, asBytes] = [(value?: string) => value, { valueEncoding: 'buffer' }];
    await files.put('photo', bytes, asBytes);
    for (const call of [
      () => files.update('photo', same),
      () => db.update(`${files.prefix}photo`, same),
      () => files.transaction((tx) => tx.update('photo', same)),
    ]) {
      await refused('THEMIS_CONFIG_INVALID', call);
    }
    await files.update('photo', () => undefined);
    await files.update('photo', same, asBytes);
    assert.equal(await files.get('photo', asBytes), bytes);
    await files.put('text', '\ufffd');
    assert.is(await files.update('text', (text) => `${text}!`), '\ufffd!');
  },

  'the condition of an update counts though it writes nothing': async ({ db, keys: [a, b] }) => {
    await db.put(a, 'v');
    const { version = 0 } = (await db.getEntry(a)) ?? {};
    const keep = () => undefined;
    for (const options of [{ ifAbsent: true }, { ifVersion: version + 1 }]) {
      await refused('THEMIS_VERSION_CONFLICT', db.update(a, keep, options));
      const inside = db.transaction((tx) => all([tx.put(b, 'v'), tx.update(a, keep, options)]));
      await refused('THEMIS_VERSION_CONFLICT', inside);
    }
    await db.update(a, keep, { ifVersion: version });
    await db.update(b, keep, { ifAbsent: true });
  },

  'every write of a key gives it a higher version': async ({ db, keys: [a, b] }) => {
    let last = 0;
    for (const write of [
      () => db.put(a, 'v'),
      () => db.put(a, 'v'),
      () => fill(db, [b, a]),
      () => db.del(a).then(() => db.put(a, 'v')),
      ...protocols.map(
        (protocol) => () => db.transaction((tx) => tx.batch([put(b), put(a)]), { protocol }),
      ),
    ]) {
      await write();
      const version = (await db.getEntry(a))?.version ?? 0;
      assert.ok(version > last, `${version} after ${last}`);
      last = version;
    }
  },

  'a batch is written only if all its conditions hold': async ({ db, keys }) => {
    const [a, b, c, d] = keys;
    await fill(db, [a, d], 'old');
    const ifVersion = (await db.getEntry(a))?.version ?? 0;
    const held = [{ ...del(a), ifVersion }, { ...put(b), ifAbsent: true }, put(c)];
    await refused(conflict, db.batch([...held, { ...put(d), ifAbsent: true }]));
    assert.equal(await db.getMany([...keys]), ['old', undefined, undefined, 'old']);
    await db.batch(held);
    assert.equal(await db.getMany([...keys]), [undefined, 'v', 'v', 'old']);
    await refused(conflict, db.put(a, 'v', { ifVersion }));
    await db.put(a, 'deleted is absent', { ifAbsent: true });
  },

  'an ifAbsent put does not replace an earlier put of its batch': async ({ db, keys, prefix }) => {
    const [a, b] = keys;
    const claim = (key: string, value: string) => ({ ...put(key, value), ifAbsent: true });
    const users = db.sublevel(`${prefix}users`);
    users.hooks.prewrite.add((_, batch) => void batch.add(claim('email', 'taken')));
    const twice = [claim(a, 'first'), put(b), claim(a, 'second')];
    await refused(conflict, db.batch(twice));
    await refused(conflict, db.batch([put(a), claim(a, 'second')]));
    await refused(conflict, db.batch().put(a, '1').put(a, '2').write({ ifAbsent: true }));
    await refused(conflict, users.batch([put('ada'), put('bob')]));
    assert.is(await outcome(db.transaction((tx) => tx.batch(twice))), conflict);
    assert.equal([await db.hasMany([a, b]), await users.count()], [[false, false], 0]);

    await db.batch([claim(a, 'first'), del(a), claim(a, 'second'), claim(b, '1'), put(b, '2')]);
    assert.equal(await db.getMany([a, b]), ['second', '2']);
  },

  'one of many writers with the same condition wins': async ({ db, another, keys: [a] }) => {
    const other = await another();
    const codes = await all(
      times(10, (at) => outcome((at % 2 ? db : other).put(a, `${at}`, { ifAbsent: true }))),
    );
    assert.equal(codes.toSorted(), [...times(9, () => conflict), 'ok']);
    assert.is(await db.get(a), `${codes.indexOf('ok')}`);
  },

  'a callback that throws writes nothing': writesNothing('MINE', () =>
    Promise.reject(failure('MINE')),
  ),
  'a callback that exceeds timeoutMs writes nothing': writesNothing(
    'THEMIS_DEADLINE_EXCEEDED',
    () => gate().opened,
    { timeoutMs: 20 },
  ),
  'more than 65,536 writes are refused': alone(
    writesNothing('THEMIS_BATCH_TOO_LARGE', (tx) =>
      tx.batch(times(65_537, (at) => del(`{many}${at}`))),
    ),
  ),
  'a refused write fails its transaction, even if nobody awaits it': writesNothing(
    'LEVEL_INVALID_VALUE',
    (tx) => void tx.put('refused', wrong(undefined)),
  ),
  'a refused write fails its transaction, even if the callback catches it': writesNothing(
    'THEMIS_KEY_TOO_LARGE',
    (tx) => outcome(tx.del('k'.repeat(20_000))),
  ),
  'a write after the callback has returned fails its transaction': async ({ db, keys, range }) => {
    const read = async (tx: Transaction, key: string) => (await tx.get(key)) ?? 'v';
    const lateWrites = [
      async (tx: Transaction, key: string) => tx.put(key, await read(tx, key)),
      (tx: Transaction, key: string) => tx.put(key, 'v').then(() => tx.del(key)),
    ];
    for (const write of lateWrites) {
      const work = async (tx: Transaction) => {
        await tx.put(keys[0], 'early');
        for (const key of keys) leaveRunning(write(tx, key));
      };
      await refused('THEMIS_TRANSACTION_ENDED', db.transaction(work));
    }
    assert.equal(await db.keys(range).all(), []);
  },
  'a condition that nobody awaits fails its transaction': writesNothing(
    conflict,
    (tx) => void tx.put('refused', 'v', { ifVersion: 1 }),
  ),
  'getEntry of a sublevel is no nested transaction': async ({ db, prefix }) => {
    assert.is(await db.transaction(() => db.sublevel(prefix).getEntry('none')), undefined);
  },

  'a conflict in every attempt ends it after attemptsMax': async ({ db, keys: [a, b] }) => {
    let runs = 0;
    const work = async (tx: Transaction) => {
      runs++;
      await tx.put(b, `${await tx.get(a)}`);
      await asAnother(() => db.put(a, `${runs}`));
    };
    await refused('THEMIS_TRANSACTION_CONFLICT', db.transaction(work, { attemptsMax: 3 }));
    assert.ok(runs >= 1 && runs <= 4, `${runs} runs`);
    assert.is(await db.get(b), undefined);
  },

  'tx is refused after its callback has ended': async ({ db, keys: [a, b], own }) => {
    const tx = await db.transaction((open) => open.put(a, 'v').then(() => open));
    for (const use of [
      () => tx.get(a),
      () => tx.put(b, 'v'),
      () => tx.del(a),
      () => own(tx.iterator()).all(),
    ]) {
      await refused('THEMIS_TRANSACTION_ENDED', use);
    }
    assert.equal(await db.getMany([a, b]), ['v', undefined]);
  },

  // On a store of its own, because the shared one could never be closed again.
  'a refused call of keys leaves the database closable': marked({ forms: ['plain'] }, async () => {
    const db = await openNew('plain');
    const tx = await db.transaction((open) => open);
    await refused('THEMIS_TRANSACTION_ENDED', () => tx.keys().all());
    await refused('ok', db.close());
  }),

  'isolation is accepted only where the protocol gives it': async ({ db }) => {
    for (const protocol of protocols) {
      for (const isolation of ['serializable', 'snapshot'] as const) {
        const isGiven = (protocol === 'percolator') === (isolation === 'snapshot');
        await refused(
          isGiven ? 'ok' : 'THEMIS_CONFIG_INVALID',
          db.transaction(() => 1, { protocol, isolation }),
        );
      }
    }
  },

  'another store is no part of a transaction': async ({ db, own, keys: [a] }) => {
    const other = own(await openNew('plain'));
    await db.transaction((tx) => all<unknown>([tx.put(a, 'here'), other.update(a, () => 'there')]));
    assert.equal([await db.get(a), await other.get(a)], ['here', 'there']);
    await refused(
      'THEMIS_CONFIG_INVALID',
      db.transaction((tx) => tx.in(other.sublevel('s'))),
    );
    await refused('THEMIS_CONFIG_INVALID', db.get(a, { snapshot: other.snapshot() }));
  },

  // While leaders change without pause, the list need not be empty at any moment.
  'no transaction stays unfinished': marked(
    { isAlone: true, forms: steady },
    async ({ db, keys }) => {
      for (const protocol of protocols) {
        await db.transaction((tx) => tx.batch(keys.map((key) => put(key))), { protocol });
      }
      await until('the list is empty', async () => (await db.transactions.list()).length === 0);
      assert.is(await db.transactions.get('1-1-1'), undefined);
      await refused('THEMIS_TRANSACTION_ENDED', db.transactions.resolve('1-1-1'));
    },
  ),

  'conflicts under percolator are counted': alone(async ({ db, keys: [a] }) => {
    const count = async () =>
      Number(/^themis_percolator_conflicts_total (\d+)$/m.exec(await db.metrics())?.[1]);
    const before = await count();
    const interfere = once(() => asAnother(() => db.put(a, 'between')));
    const update = (tx: Transaction) => tx.update(a, () => interfere().then(() => 'v'));
    await db.transaction(update, { protocol: 'percolator' });
    assert.ok((await count()) > before);
  }),

  'keys with the same part in braces lie in one shard': marked(
    { forms: clustered },
    async ({ db, range, keys }) => {
      const watch = db.watch(range);
      await fill(
        db,
        keys.map((key) => `${key}{tag}`),
      );
      assert.is((await watch.next()).value?.changes.length, keys.length);
    },
  ),
};
