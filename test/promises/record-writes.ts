/** The store's promises on order, close, signals and arguments, for the calls of a collection. */
import { deepStrictEqual } from 'node:assert';
import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import { z } from 'zod';
import type { SignalOptions, StandardSchema, Themis } from '../../src/index.ts';
import { call } from './arguments.ts';
import { steady } from './forms.ts';
import {
  all,
  alone,
  codeOf,
  errorOf,
  gate,
  hourMs,
  marked,
  outcome,
  refused,
  type Topic,
  times,
  until,
} from './trial.ts';

interface Note {
  id: string;
  text: string;
  more?: unknown;
}

/** Reads its record late, and changes the key. `wait` decides whether it answers with a promise. */
function lowerCase(wait: (note: Note) => Promise<unknown> | null): StandardSchema<Note> {
  const validate = (given: unknown) => {
    const note = given as Note;
    const result = () => ({ value: { ...note, id: note.id.toLowerCase() } });
    return wait(note)?.then(result) ?? result();
  };
  return { '~standard': { validate } };
}

const schemas = { sync: lowerCase(() => null), async: lowerCase(() => setImmediate()) };

function openNotes(db: Themis, name: string, schema = schemas.async) {
  return db.collection(name, { schema, key: ['id'], indexes: { byText: ['text'] } });
}

type Notes = Awaited<ReturnType<typeof openNotes>>;
type NoteWrite = (notes: Notes, id: string, options?: SignalOptions) => Promise<unknown>;

const append = (note: Note): Note => ({ ...note, text: `${note.text}+` });
const ending = (work: Promise<unknown>) => work.then(() => 'ok', codeOf);

/** Each write, and what it makes of the stored text. */
const writes: readonly (readonly [NoteWrite, (text?: string) => string | undefined])[] = [
  [(notes, id, options) => notes.put({ id: id.toUpperCase(), text: 'put' }, options), () => 'put'],
  [(notes, id, options) => notes.putMany([{ id, text: 'many' }], options), () => 'many'],
  [(notes, id, options) => notes.update([id], append, options), (text) => text && `${text}+`],
  [
    (notes, id, options) => notes.upsert([id], (old = { id, text: '' }) => append(old), options),
    (text = '') => `${text}+`,
  ],
  [(notes, id, options) => notes.del([id], options), () => undefined],
  [(notes, id, options) => notes.clear({ prefix: [id], ...options }), () => undefined],
];

const reads: readonly NoteWrite[] = [
  (notes, id, options) => notes.get([id], options),
  (notes, id, options) => notes.getMany([[id]], options),
  (notes, id, options) => notes.getEntry([id], options),
  (notes, id, options) => notes.by('byText').get([id], options),
  (notes, _, options) => notes.page(options),
  (notes, _, options) => notes.count(options),
  (notes, _, options) => notes.values(options).next(),
];

export const recordWrites: Topic = {
  'any two writes of a key take effect in call order, through any handles': alone(
    async ({ db, prefix }) => {
      const slow = await openNotes(db, prefix);
      const fast = await openNotes(db, prefix, schemas.sync);
      const pairs = writes.flatMap((first) => writes.map((second) => [first, second] as const));
      await fast.putMany(pairs.map((_, at) => ({ id: `k${at}`, text: 'old' })));
      await all(
        pairs.flatMap(([[first], [second]], at) => [first(slow, `k${at}`), second(fast, `k${at}`)]),
      );
      const found = await fast.getMany(pairs.map((_, at) => [`k${at}`]));
      assert.equal(
        found.map((note) => note?.text),
        pairs.map(([[, first], [, second]]) => second(first('old'))),
      );
    },
  ),

  'a write follows the put of a new record that was not awaited': async ({ db, prefix }) => {
    const notes = await openNotes(db, prefix, schemas.sync);
    for (const [at, [write, after]] of writes.entries()) {
      const id = `k${at}`;
      await all([notes.put({ id, text: 'new' }), write(notes, id)]);
      assert.is((await notes.get([id]))?.text, after('new'), `write ${at}`);
    }
  },

  'conditions, large records and failed writes keep the order, too': async ({ db, prefix }) => {
    for (const [id, schema] of Object.entries(schemas)) {
      const notes = await openNotes(db, prefix, schema);
      const calls = [
        notes.put({ id, text: 'large', more: 'x'.repeat(200_000) }),
        notes.put({ id, text: 'refused' }, { ifAbsent: true }),
        notes.put({ id, text: 'invalid', more: Symbol() }),
        notes.del([id]),
        notes.put({ id, text: 'claimed' }, { ifAbsent: true }),
      ];
      assert.equal(await all(calls.map(outcome)), [
        'ok',
        'THEMIS_VERSION_CONFLICT',
        'THEMIS_RECORD_INVALID',
        'ok',
        'ok',
      ]);
      const [before] = await Promise.all([notes.get([id]), notes.del([id])]);
      assert.is(before?.text, 'claimed');
    }
  },

  'a slow update holds back only the writes of its key': async ({ db, prefix }) => {
    const notes = await openNotes(db, prefix);
    const rest = gate();
    await all<unknown>([
      notes.upsert(['a'], () => rest.opened.then(() => ({ id: 'a', text: 'first' }))),
      notes.put({ id: 'a', text: 'second' }),
      notes.put({ id: 'b', text: 'beside' }).finally(rest.open),
    ]);
    assert.is((await notes.get(['a']))?.text, 'second');
  },

  'close waits for every write that was called, and refuses later ones': marked(
    { isAlone: true, forms: steady },
    async ({ db, prefix }) => {
      const notes = await openNotes(db, prefix);
      const calls = writes.flatMap(([write], at) => [
        notes.put({ id: `k${at}`, text: 'old' }),
        write(notes, `k${at}`),
      ]);
      const closed = db.close();
      const late = writes.map(([write]) => refused('THEMIS_CLOSED', write(notes, 'late')));
      await all([...calls, ...late, closed]);
      for (const [write] of writes) await refused('THEMIS_CLOSED', write(notes, 'late'));
      await all<unknown>([
        db.open(),
        notes.put({ id: 'z', text: 'opening' }),
        notes.update(['z'], append),
      ]);
      const wanted = [...writes.flatMap(([, effect]) => effect('old') ?? []), 'opening+'];
      assert.equal(
        (await notes.page()).records.map(({ text }) => text),
        wanted,
      );
    },
  ),

  'a signal that has fired refuses every call, and no call leaves a listener': async ({
    db,
    prefix,
  }) => {
    const notes = await openNotes(db, prefix);
    const { signal } = new AbortController();
    for (const use of [...reads, ...writes.map(([write]) => write)]) {
      assert.match(
        await outcome(use(notes, 'a', { signal: AbortSignal.abort() })),
        /^(THEMIS|LEVEL)_ABORTED$/,
      );
      await use(notes, 'b', { signal });
    }
    assert.is(await notes.count(), 0);
    await until('the listener is removed', () => getEventListeners(signal, 'abort').length === 0);
  },

  'a signal ends a write that waits, and later writes keep their order': async ({ db, prefix }) => {
    for (const id of ['schema', 'update']) {
      const rest = gate();
      const notes = await openNotes(
        db,
        prefix,
        lowerCase(({ text }) => (text === 'slow' ? rest.opened : null)),
      );
      const note = { id, text: 'slow' };
      const first = id === 'schema' ? notes.put(note) : notes.upsert([id], () => note);
      const stop = new AbortController();
      const aborted = writes.map(([write]) =>
        write(notes, id, { signal: stop.signal }).catch((error) => [error.code, error.cause]),
      );
      const last = notes.update([id], append);
      stop.abort('why');
      assert.equal(
        await all(aborted),
        writes.map(() => ['THEMIS_ABORTED', 'why']),
      );
      rest.open();
      await all<unknown>([first, last]);
      assert.is((await notes.get([id]))?.text, 'slow+');
    }
  },

  'an aborted write says whether it was sent, and precedes later writes': marked(
    { forms: steady },
    async ({ db, prefix }) => {
      const notes = await openNotes(db, prefix, schemas.sync);
      for (const ticks of [0, 1, 4, 16, 64]) {
        const stop = new AbortController();
        const put = ending(notes.put({ id: 'a', text: 'put' }, { signal: stop.signal }));
        const deleted = notes.del(['a']);
        for (let tick = 0; tick < ticks; tick++) await setImmediate();
        stop.abort();
        assert.match(
          `${await put} ${await deleted}`,
          /^(ok true|THEMIS_ABORTED false|THEMIS_OUTCOME_UNKNOWN \w+)$/,
        );
        assert.is(await notes.get(['a']), undefined);
      }
    },
  ),

  'records, keys, bounds and options may be overwritten after the call': marked(
    { forms: steady },
    async ({ db, prefix }) => {
      const notes = await openNotes(db, prefix);
      const lease = await db.lease(prefix, { ttlMs: hourMs });
      const { signal } = new AbortController();
      const options = () => ({ lease: { name: lease.name, token: lease.token }, signal });
      const note = (id: string) => ({
        id,
        text: 't',
        more: [Buffer.of(1), new Date(1), new Set([1])] as const,
      });
      const use = async (on: object): Promise<void> => {
        const given = note('a');
        const [, date, set] = given.more;
        const written = all([
          call(on, 'put', given, options()),
          call(on, 'putMany', ['b', 'c', 'd'].map(note), options()),
          call(on, 'update', ['b'], append, options()),
          call(on, 'upsert', ['b'], append, options()),
          call(on, 'del', ['c'], options()),
          call(on, 'clear', { gte: ['d'], signal }),
        ]);
        date.setTime(2);
        set.clear();
        await written;
        const stored = [note('a'), { ...note('b'), text: 't++' }];
        const index = call<object>(on, 'by', 'byText');
        const bounds = () => ({ gte: ['t+'], signal });
        deepStrictEqual(await call(on, 'getMany', [['a'], ['b'], ['c'], ['d']], { signal }), [
          ...stored,
          undefined,
          undefined,
        ]);
        deepStrictEqual(await call(on, 'get', ['a'], { signal }), stored[0]);
        deepStrictEqual(Object(await call(index, 'page', bounds())).records, [stored[1]]);
        assert.is(await call(index, 'count', bounds()), 1);
        const texts: string[] = [];
        for await (const { text } of call<AsyncIterable<Note>>(index, 'values', bounds()))
          texts.push(text);
        assert.equal(texts, ['t++']);
      };
      await use(notes);
      await db.transaction((tx) => use(tx.in(notes)));
      await lease.release();
      await refused(
        'THEMIS_FENCED',
        notes.upsert(['a'], () => note('a'), options()),
      );
    },
  ),

  'upserts of two processes create a record once, and keep its key and expiry': async ({
    db,
    prefix,
    another,
  }) => {
    const notes = await openNotes(db, prefix);
    const other = await openNotes(await another(), prefix);
    const count = (old: Note = { id: 'a', text: '' }) => append(old);
    await all(times(4, (at) => (at % 2 ? notes : other).upsert(['a'], count, { ttlMs: hourMs })));
    const { expiresMs } = await notes.getEntry(['a']);
    assert.equal(await notes.upsert(['a'], count), { id: 'a', text: '+++++' });
    assert.is((await notes.getEntry(['a'])).expiresMs ?? 'none', expiresMs);
    await refused('THEMIS_RECORD_INVALID', notes.upsert(['b'], count));
    await refused('THEMIS_VERSION_CONFLICT', notes.upsert(['a'], count, { ifAbsent: true }));
  },

  'a failed putMany names the record, and the whole path of each issue': async ({ db, prefix }) => {
    const plain = z.object({
      id: z.number(),
      code: z.unknown().optional(),
      lines: z.array(z.object({ sku: z.string() })),
    });
    const rows: [fault: object, message: RegExp, paths?: unknown][] = [
      [
        { lines: [{ sku: 1 }, {}] },
        /at lines\.0\.sku: .*; at lines\.1\.sku: /,
        [
          ['lines', 0, 'sku'],
          ['lines', 1, 'sku'],
        ],
      ],
      [{ code: { deep: Symbol() } }, /code\.deep/],
      [{ code: {} }, /cannot be sorted.*key is \[2\]/],
      [{ code: 'a' }, /is unique/],
      [{ id: 1 }, /given twice/],
    ];
    for (const schema of [plain, plain.refine(async () => true)]) {
      const orders = await db.collection(prefix, {
        schema,
        key: ['id'],
        indexes: { byCode: { fields: ['code'], unique: true } },
      });
      for (const [fault, message, paths] of rows) {
        const records = [{ id: 1, code: 'a' }, { id: 2, ...fault }, { id: 3 }].map((one) => ({
          lines: [],
          ...one,
        }));
        const error = await errorOf(orders.putMany(records, { ifAbsent: true }));
        assert.match(error.message, new RegExp(`^records\\[1\\]: .*${message.source}`));
        assert.equal([error.hints.record, error.hints.paths], [1, paths]);
      }
      assert.is(await orders.count(), 0);
    }
  },
};
