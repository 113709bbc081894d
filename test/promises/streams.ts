/** "Streams" of docs/learn/LARGE-VALUES.md. */
import { Blob } from 'node:buffer';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import * as assert from 'uvu/assert';
import {
  all,
  chunks,
  del,
  failure,
  gate,
  hourMs,
  large,
  MiB,
  numbered,
  outcome,
  put,
  refused,
  type Topic,
  until,
  wrong,
} from './trial.ts';

const invalid = 'THEMIS_CONFIG_INVALID';

/** Gives one chunk and never ends. */
function stalled(): PassThrough {
  const stream = new PassThrough();
  stream.write('begun');
  return stream;
}

export const streams: Topic = {
  'a stream whose bytes flow to another reader is stored whole, or refused': async ({
    db,
    keys: [a],
  }) => {
    const [heard, piped] = [stalled(), stalled()];
    piped.pipe(new PassThrough({ highWaterMark: 1 }));
    await Promise.all([once(heard, 'data'), once(piped, 'data')]);
    for (const source of [heard, piped]) await refused(invalid, db.putStream(a, source.end('!')));
    assert.is(await db.get(a), undefined);

    let seen = '';
    const observed = stalled().end('!');
    observed.on('data', (chunk) => {
      seen += chunk;
    });
    await db.putStream(a, observed);
    assert.equal([await db.get(a), seen], ['begun!', 'begun!']);

    const headed = stalled();
    headed.read(2);
    await db.putStream(a, headed.end('!'));
    assert.is(await db.get(a), 'gun!');
  },

  'of two calls with one stream, the first stores all of it': async ({ db, keys: [a, b] }) => {
    const parts = ['x', 'y', 'z'];
    for (const source of [Readable.from(parts), chunks(...parts), new Blob(parts).stream()]) {
      await Promise.all([db.putStream(a, source), refused(invalid, db.putStream(b, source))]);
      assert.equal(await db.getMany([a, b]), ['xyz', undefined]);
    }
  },

  'a file that a form parser has cut leaves the old value': async ({ db, keys: [a] }) => {
    await db.put(a, 'old');
    for (const head of ['short', large]) {
      const cut = Object.assign(Readable.from([head]), { truncated: true });
      await refused('THEMIS_VALUE_TOO_LARGE', db.putStream(a, cut));
    }
    assert.is(await db.get(a), 'old');
  },

  'putStream takes a Blob, as often as it is given': async ({ db, keys: [a, b] }) => {
    const file = new Blob(['one ', 'two']);
    await Promise.all([db.putStream(a, file), db.putStream(b, file)]);
    assert.equal(await db.getMany([a, b]), ['one two', 'one two']);
  },

  'the TTL of a stream begins at its end': async ({ db, keys: [a, b] }) => {
    const expiryNow = async () => {
      await db.put(b, '', { ttlMs: hourMs });
      return (await db.getEntry(b))?.expiresMs ?? Number.NaN;
    };
    const source = stalled();
    const streamed = db.putStream(a, source, { ttlMs: hourMs });
    const atBegin = await expiryNow();
    await until('time has passed', async () => (await expiryNow()) > atBegin + 20);
    source.end();
    await streamed;
    assert.ok(Number((await db.stat(a))?.expiresMs) > atBegin + 10);
  },

  'the condition and the lease of a large stream are checked at its end': async ({
    db,
    prefix,
  }) => {
    const key = `${prefix}{video}`;
    const lease = await db.lease(key);
    const late = async (options: object, meanwhile: () => Promise<unknown>) => {
      const source = stalled();
      const streamed = outcome(db.putStream(key, source, options));
      await meanwhile();
      source.end(large);
      return streamed;
    };
    const overtake = () => db.put(key, 'other');
    assert.is(await late({ ifAbsent: true }, overtake), 'THEMIS_VERSION_CONFLICT');
    const ifVersion = (await db.stat(key))?.version;
    assert.is(await late({ ifVersion }, overtake), 'THEMIS_VERSION_CONFLICT');
    const current = { ifVersion: (await db.stat(key))?.version, lease };
    assert.is(await late(current, async () => undefined), 'ok');
    assert.ok((await db.get(key)) === `begun${large}`);
    await overtake();
    assert.is(await late({ lease }, () => lease.release()), 'THEMIS_FENCED');
    assert.is(await db.get(key), 'other');
  },

  'stat has the version and expiry of getEntry, and the length at a snapshot': async ({
    db,
    keys: [a, b],
    takeSnapshot,
  }) => {
    for (const value of ['short', large]) {
      await db.put(a, value, { ttlMs: hourMs });
      const { version, expiresMs } = (await db.getEntry(a)) ?? {};
      const { large: _, ...newest } = (await db.stat(a)) ?? { large: null };
      assert.equal(newest, { bytes: value.length, version, expiresMs });
      await using snapshot = await takeSnapshot(db);
      assert.equal(await db.stat(a, { snapshot }), newest);
      await db.put(a, 'replaced');
      assert.equal(await db.stat(a, { snapshot }), { ...newest, version: undefined });
      assert.is(await db.stat(b, { snapshot }), undefined);
    }
  },

  'commit checks that a key exists, whatever its value': async ({ db, keys: [a, b] }) => {
    const present = { type: 'check', key: a, ifPresent: true } as const;
    const reasonOf = (...operations: object[]) =>
      db.commit(wrong<[]>(operations)).then(
        () => 'ok',
        (error) => `${error.hints.reason} at ${error.hints.at}`,
      );
    assert.is(await reasonOf(put(b, 'v'), present), 'absent at 1');
    assert.is(await db.get(b), undefined);
    assert.is(await reasonOf(put(a, large), present), 'ok');
    assert.is(await reasonOf(present), 'ok');
    assert.is(await reasonOf(present, put(b, 'v')), 'ok');
    assert.is(await reasonOf(del(a), present), 'absent at 1');
    await refused(invalid, db.commit([wrong({ ...present, ifAbsent: true })]));
  },

  'getStream refuses a closed snapshot': async ({ db, keys: [a], takeSnapshot }) => {
    await db.put(a, 'v');
    const snapshot = await takeSnapshot(db);
    await snapshot.close();
    await refused('LEVEL_SNAPSHOT_NOT_OPEN', text(db.getStream(a, { snapshot })));
  },

  'a source is a Readable, a web stream or an async iterable, of bytes or text': async ({
    db,
    keys: [a],
  }) => {
    for (const [source, value] of [
      [Readable.from(['é', Buffer.from('b')]), 'éb'],
      [new Blob(['web']).stream(), 'web'],
      [chunks<string | Uint8Array>('a', '', Uint8Array.of(98)), 'ab'],
      [Readable.from([]), ''],
    ] as const) {
      await db.putStream(a, source, { bytesMax: 3 });
      assert.equal([await db.get(a), await text(db.getStream(a))], [value, value]);
      const stat = await db.stat(a);
      assert.equal([stat?.bytes, stat?.large], [Buffer.byteLength(value), null]);
    }
  },

  'a large value that repeats itself takes less disk than its bytes': async ({ db, keys }) => {
    const [a, b] = keys;
    const value = Buffer.alloc(2 * MiB, numbered('', 999).join());
    await db.put(a, value.toString());
    await db.putStream(b, chunks(value));
    for (const key of [a, b]) {
      const part = await buffer(db.getStream(key, { start: MiB - 3, end: MiB + 3 }));
      assert.ok(part.equals(value.subarray(MiB - 3, MiB + 3)));
      assert.ok((await db.get(key)) === value.toString());
      assert.is((await db.stat(key))?.bytes, value.length);
      if ((await db.info()).kernel.name === 'portable') continue;
      assert.ok((await db.approximateSize({ gte: key, lte: key })) < MiB);
    }
  },

  'a value longer than a batch is stored, found, and read whole or in parts': async ({
    db,
    keys: [a],
  }) => {
    const value = Buffer.alloc(17 * MiB + 5, numbered('', 999).join());
    await db.putStream(a, chunks(value.subarray(0, 70_000), value.subarray(70_000)));
    assert.ok((await buffer(db.getStream(a))).equals(value));
    const stat = await db.stat(a);
    assert.equal([stat?.bytes, stat?.large === null], [value.length, false]);
    assert.equal([await db.has(a), await db.transaction((tx) => tx.has(a))], [true, true]);
    await refused('THEMIS_VERSION_CONFLICT', db.put(a, 'v', { ifAbsent: true }));
    const { length } = value;
    for (const [start, end] of [
      [0, 6],
      [16 * MiB - 3, 16 * MiB + 3],
      [length - 2, length + 9],
      [5, 5],
    ] as const) {
      assert.equal(await buffer(db.getStream(a, { start, end })), value.subarray(start, end));
    }
    await db.del(a);
    await refused('THEMIS_KEY_NOT_FOUND', text(db.getStream(a)));
  },

  'a source that fails or is none is refused, and the old value stays': async ({
    db,
    keys: [a],
  }) => {
    await db.put(a, 'old');
    const used = Readable.from(['used']);
    await text(used);
    const mine = failure('MINE');
    const failing = chunks(large, mine);
    const sources: (readonly [code: string, source: unknown, options?: object])[] = [
      ['MINE', chunks(mine)],
      ['MINE', failing],
      [invalid, failing],
      ['MINE', Readable.from(chunks(large, mine))],
      ['ERR_STREAM_PREMATURE_CLOSE', new PassThrough().destroy()],
      ['THEMIS_VALUE_TOO_LARGE', chunks('12345'), { bytesMax: 4 }],
      ['THEMIS_VALUE_TOO_LARGE', chunks(large, large), { bytesMax: large.length }],
      [invalid, chunks('v'), { bytesMax: -1 }],
      [invalid, chunks('v'), { signal: {} }],
      ...[used, chunks(1), chunks({}), undefined, null, 5, 'text', {}].map(
        (one) => [invalid, one] as const,
      ),
    ];
    for (const [at, [code, source, options]] of sources.entries()) {
      assert.equal(
        [at, await outcome(db.putStream(a, wrong(source), options)), await db.get(a)],
        [at, code, 'old'],
      );
    }
  },

  'a signal gives up a stalled stream and destroys its source': async ({ db, keys: [a] }) => {
    const [abort, source] = [new AbortController(), stalled()];
    const written = outcome(db.putStream(a, source, { signal: abort.signal }));
    await until('it is being read', () => source.readableLength === 0);
    abort.abort();
    assert.equal(
      [await written, source.destroyed, await db.has(a)],
      ['THEMIS_ABORTED', true, false],
    );
  },

  'a write of the same key wins over a stream that is still running': async ({ db, keys: [a] }) => {
    const [begun, overwritten] = [gate(), gate()];
    async function* source() {
      yield 'streamed';
      begun.open();
      await overwritten.opened;
    }
    await all([
      db.putStream(a, source()),
      begun.opened.then(() => db.put(a, 'later')).finally(overwritten.open),
    ]);
    assert.is(await db.get(a), 'later');
  },

  'stalled uploads beyond their memory hold up no other, and go on later': async ({
    db,
    prefix,
    keys: [a],
  }) => {
    // Together they exceed the 64 MiB that uploads share at most.
    const [keys, bytes] = [numbered(prefix, 48), randomBytes(1.5 * MiB)];
    const [resumed, stop] = [gate(), new AbortController()];
    let stalls = 0;
    async function* source(key: string) {
      yield* [bytes.subarray(0, 100), bytes.subarray(100)];
      stalls += 1;
      await resumed.opened;
      yield key;
    }
    // The last upload finds no memory left.
    const written = [];
    for (const [at, key] of keys.entries()) {
      const signal = at === 0 || at === keys.length - 1 ? undefined : stop.signal;
      written.push(outcome(db.putStream(key, source(key), { signal })));
      if (at === keys.length - 2) await until('all others stall', () => stalls === at + 1);
    }
    await until('all stall', () => stalls === keys.length);
    await db.putStream(a, Readable.from([bytes]));
    assert.ok((await buffer(db.getStream(a))).equals(bytes));
    stop.abort();
    resumed.open();
    assert.equal(await all(written), ['ok', ...keys.slice(2).map(() => 'THEMIS_ABORTED'), 'ok']);
    for (const key of [keys[0], keys.at(-1)] as string[]) {
      assert.ok((await buffer(db.getStream(key))).equals(Buffer.concat([bytes, Buffer.from(key)])));
    }
  },

  'many streams at once are all stored': async ({ db, prefix, range }) => {
    const keys = numbered(prefix, 40);
    await all(keys.map((key) => db.putStream(key, chunks(key))));
    assert.equal(await db.values(range).all(), keys);
  },
};
