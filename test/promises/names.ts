/** Different names never share data, and no key or value changes its type unnoticed. */
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { openQueue } from '../../src/modules/queue/index.ts';
import { chunks, fill, outcome, put, refused, type Topic, wrong } from './trial.ts';

const invalid = 'THEMIS_CONFIG_INVALID';
/** All of these have a string, which a read would return in their place. */
const scalars = wrong<string[]>([7, 7n, true, [1, 2]]);
const noStrings = [...scalars, wrong<string>(new URL('http://a/'))];

type Calls = readonly (() => unknown)[];

async function allRefused(code: string, calls: Calls): Promise<void> {
  for (const call of calls) assert.is(await outcome(call), code, String(call));
}

function callsOfKey(level: Themis, key: string): Calls {
  return [
    () => level.put(key, 'v'),
    () => level.get(key),
    () => level.getMany([key]),
    () => level.has(key),
    () => level.getEntry(key),
    () => level.del(key),
    () => level.batch([put(key)]),
    () => level.increment(key),
    () => level.update(key, () => 'v'),
    () => level.putStream(key, chunks('v')),
    () => level.transaction((tx) => tx.get(key)),
    () => level.transaction((tx) => tx.put(key, 'v')),
    ...callsOfRange(level, { gte: key }),
  ];
}

function callsOfRange(level: Themis, range: object): Calls {
  return [
    () => level.keys(range).all(),
    () => level.count(range),
    () => level.clear(range),
    () => level.watch(range).started(),
    () => level.transaction((tx) => tx.values(range).all()),
    () => level.transaction((tx) => tx.clear(range)),
  ];
}

function transactionalPuts(level: Themis, value: string): Calls {
  return [
    () => level.update('a', () => value),
    () => level.transaction((tx) => tx.put('a', value)),
    () => level.transaction((tx) => tx.batch([put('a', value)])),
    () => level.transaction((tx) => tx.update('a', () => value)),
  ];
}

function puts(level: Themis, value: string): Calls {
  return [
    () => level.put('a', value),
    () => level.put('a', value, { ttlMs: 60_000 }),
    () => level.batch([put('a', value)]),
    () => level.batch([{ ...put('a', value), sublevel: level.sublevel('below') }]),
    ...transactionalPuts(level, value),
  ];
}

export const names: Topic = {
  'a sublevel that could be taken to inherit an encoding takes only strings': async (trial) => {
    const below = (options: object) =>
      wrong<Themis>(trial.db.sublevel(trial.prefix, options).sublevel('s'));
    const [values, keys] = [below({ valueEncoding: 'json' }), below({ keyEncoding: 'tuple' })];
    for (const data of noStrings) {
      await allRefused(invalid, [...puts(values, data), ...callsOfKey(keys, data)]);
    }
    assert.is(await trial.db.sublevel(trial.prefix).count(), 0);
    // Its parent has no encoding for the other half of an entry.
    await values.put(wrong(1), 'one');
    await keys.put('2', wrong(2));
    await values.put('3', 3, { valueEncoding: 'utf8' });
    assert.equal(await values.values().all(), ['one', '2', '3']);
  },

  'entries that a sublevel stored as strings read as strings': async ({ db, prefix }) => {
    const parent = db.sublevel(prefix, { keyEncoding: 'tuple', valueEncoding: 'json' });
    await db.put(`!${prefix}!!s!1,500`, '50');
    assert.equal(await parent.sublevel('s').iterator({ prefix: '1,' }).all(), [['1,500', '50']]);
    const named = parent.sublevel('s', { keyEncoding: 'utf8', valueEncoding: 'json' });
    assert.is(await named.get(wrong([1, 500])), 50);
  },

  'a transaction stores no string in place of a value': async ({ db, prefix }) => {
    for (const valueEncoding of [undefined, 'utf8', 'buffer']) {
      const level = wrong<Themis>(db.sublevel(prefix, { valueEncoding }));
      for (const value of scalars) await allRefused(invalid, transactionalPuts(level, value));
    }
    const hooked = db.sublevel(prefix);
    hooked.hooks.prewrite.add((_, batch) => void batch.add(put('count', wrong(1))));
    await hooked.update('a', () => 'v');
    assert.equal(await hooked.values().all(), ['v', '1']);
  },

  'string keys take no number or array as a prefix or bound': async ({ db, prefix }) => {
    const level = wrong<Themis>(db.sublevel(prefix));
    await fill(level, wrong([1, 5, 10, [1, 500], [17, 500]]));
    for (const name of ['prefix', 'gt', 'gte', 'lt', 'lte']) {
      for (const key of [1, 5n, [1]])
        await allRefused(invalid, callsOfRange(level, { [name]: key }));
    }
    assert.is(await level.count(), 5);
    const json = db.sublevel<number, string>(`${prefix}json`, { keyEncoding: 'json' });
    await refused(invalid, json.count({ gte: 9, lt: 10 }));
  },

  'half a surrogate pair is refused in every name and value': async ({ db, prefix }) => {
    const half = `${prefix}\u{1F600}`.slice(0, -1);
    const level = wrong<Themis>(db.sublevel(prefix));
    const tuples = wrong<Themis>(db.sublevel(prefix, { keyEncoding: 'tuple' }));
    const records = await db.collection<{ id: string }, ['id']>(prefix, { key: ['id'] });
    await allRefused(invalid, [
      ...callsOfKey(db, half),
      ...callsOfKey(level, half.padStart(100)),
      ...callsOfKey(tuples, wrong([half])),
      ...callsOfRange(level, { prefix: half }),
      ...puts(level, half),
      () => level.putStream('a', chunks(half)),
      () => db.lease(half, { ttlMs: 1_000 }),
      () => db.sagas.get(half),
      () => records.get([half]),
      () => openQueue(db, half),
      () => openQueue(db, prefix).add(1, { id: half }),
    ]);
    // A key that was stored with such a half has U+FFFD in its place.
    await level.put(`${prefix}\ufffd`, '\u{1F600}');
    assert.is(await level.get(half.toWellFormed()), '\u{1F600}');
  },

  'a sublevel cannot have the name of another, or of a collection': async ({ db, prefix }) => {
    for (const parent of [db, wrong<Themis>(db.sublevel(prefix))]) {
      for (const name of ['a!', '!a', '!', '$a', '$$queue{a}', ['a', 'b!'], ['a', '$b']]) {
        await refused('LEVEL_INVALID_PREFIX', () => parent.sublevel(name));
      }
      await refused('LEVEL_INVALID_PREFIX', () => parent.sublevel('a#', { separator: '#' }));
    }
  },

  'entries under a reserved name can be copied through the parent': async ({ db, prefix }) => {
    const parent = db.sublevel(prefix);
    await parent.put('!$old!a', 'v');
    for await (const [key, value] of parent.iterator({ prefix: '!$old!' })) {
      await parent.sublevel('old$').put(key.slice('!$old!'.length), value);
    }
    assert.is(await parent.sublevel('old$').get('a'), 'v');
  },

  'a sublevel ends before the next key of its parent': async ({ db, prefix }) => {
    const parent = db.sublevel(prefix);
    await fill(wrong(parent), ['!s!a', '!s"']);
    await db.put(`!${prefix}"`, 'v');
    const level = parent.sublevel('s');
    for (const options of [{}, { gt: '' }, { reverse: true }]) {
      assert.equal(await level.keys(options).all(), ['a']);
      assert.equal(await level.transaction((tx) => tx.keys(options).all()), ['a']);
    }
    await level.clear();
    assert.equal(await parent.keys().all(), ['!s"']);
    await parent.clear();
    assert.ok(await db.has(`!${prefix}"`));
    await db.del(`!${prefix}"`);
  },
};
