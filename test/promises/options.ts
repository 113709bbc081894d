/**
 * Every writing method with every option. A cell is honoured, or refused with a code before
 * anything is written; it is never ignored. Cells that the docs promise must be honoured.
 */
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { steady } from './forms.ts';
import {
  type Check,
  chunks,
  del,
  hourMs,
  marked,
  outcome,
  put,
  type Topic,
  type Trial,
  wrong,
} from './trial.ts';

/** Sublevels have the methods that are used here. */
type Level = Themis;

interface Call {
  readonly db: Themis;
  readonly level: Level;
  readonly key: string;
  readonly value: string;
  readonly options: object;
}

type Family = 'put' | 'del' | 'stream' | 'update' | 'clear';
type Method = readonly [family: Family, write: (call: Call) => Promise<unknown>];

function inTransaction(family: Family, write: (tx: Level, call: Call) => Promise<unknown>): Method {
  return [
    family,
    (call) =>
      call.db.transaction((tx) =>
        write(wrong(call.level === call.db ? tx : tx.in(wrong<never>(call.level))), call),
      ),
  ];
}

function chained(level: Level, add: (batch: ReturnType<Level['batch']>) => unknown, options = {}) {
  const batch = level.batch();
  return (async () => {
    add(batch);
    await batch.write(options);
  })().finally(() => batch.close());
}

/** A batch has a second operation, so that it usually spans two shards. */
const other = ({ key }: Call) => del(`${key}00`);

export const methods = {
  put: ['put', ({ level, key, value, options }) => level.put(key, value, options)],
  del: ['del', ({ level, key, options }) => level.del(key, options)],
  'batch put': [
    'put',
    (call) => call.level.batch([{ ...put(call.key, call.value), ...call.options }, other(call)]),
  ],
  'batch del': [
    'del',
    (call) => call.level.batch([{ ...del(call.key), ...call.options }, other(call)]),
  ],
  'whole batch': [
    'put',
    ({ level, key, value, options }) => level.batch([put(key, value)], options),
  ],
  'chained put': [
    'put',
    ({ level, key, value, options }) => chained(level, (batch) => batch.put(key, value, options)),
  ],
  'chained del': [
    'del',
    ({ level, key, options }) => chained(level, (batch) => batch.del(key, options)),
  ],
  'chained write': [
    'put',
    ({ level, key, value, options }) => chained(level, (batch) => batch.put(key, value), options),
  ],
  putStream: [
    'stream',
    ({ level, key, value, options }) => level.putStream(key, chunks(value), options),
  ],
  update: ['update', ({ level, key, value, options }) => level.update(key, () => value, options)],
  clear: ['clear', ({ level, key, options }) => level.clear({ gte: key, lte: key, ...options })],
  'tx.put': inTransaction('put', (tx, { key, value, options }) => tx.put(key, value, options)),
  'tx.del': inTransaction('del', (tx, { key, options }) => tx.del(key, options)),
  'tx.batch put': inTransaction('put', (tx, call) =>
    tx.batch([{ ...put(call.key, call.value), ...call.options }, other(call)]),
  ),
  'tx.batch del': inTransaction('del', (tx, call) =>
    tx.batch([{ ...del(call.key), ...call.options }, other(call)]),
  ),
  'whole tx.batch': inTransaction('put', (tx, { key, value, options }) =>
    tx.batch([put(key, value)], options),
  ),
  'tx.update': inTransaction('update', (tx, { key, value, options }) =>
    tx.update(key, () => value, options),
  ),
} as const satisfies Record<string, Method>;

export type MethodName = keyof typeof methods;

/** One method on one level, with a key that holds `old`. */
interface Cell {
  readonly level: Level;
  readonly key: string;
  /** The key's value after a write that took effect. */
  readonly written: string | undefined;
  /** Resolves with `ok` or a code. */
  write(options: object, key?: string, value?: string): Promise<string>;
}

interface Option {
  /** The methods for which the docs promise it. */
  readonly promised: RegExp;
  /** It describes a value, so deletes have no such cell. */
  readonly isOfValue?: boolean;
  /** Asserts that the option is honoured. A refusal ends it early. */
  check(cell: Cell, trial: Trial): Promise<void>;
}

class Refusal extends Error {}

/** Expects a code. `THEMIS_CONFIG_INVALID` in its place refuses the option itself. */
async function gives(expected: string, write: Promise<string>): Promise<void> {
  const code = await write;
  if (code !== expected && code === 'THEMIS_CONFIG_INVALID') throw new Refusal();
  assert.is(code, expected);
}

async function holds({ level, key }: Cell, value: string | undefined): Promise<void> {
  assert.is(await level.get(key), value);
}

function invalid(options: object, { promised, isOfValue = false }: Omit<Option, 'check'>): Option {
  const check = async (cell: Cell) => {
    await gives('THEMIS_CONFIG_INVALID', cell.write(options));
    await holds(cell, 'old');
  };
  return { promised, isOfValue, check };
}

const timed = {
  promised: /./,
  isOfValue: true,
};
const conditional = { promised: /^(?!clear)/ };
const conflict = 'THEMIS_VERSION_CONFLICT';
const hex = (text: string) => Buffer.from(text).toString('hex');

export const optionChecks = {
  lease: {
    ...conditional,
    async check(cell, { db, prefix }) {
      const lease = await db.lease(`${prefix}${cell.key}`);
      const stale = { name: lease.name, token: lease.token + 1 };
      try {
        await gives('THEMIS_FENCED', cell.write({ lease: stale }));
        await holds(cell, 'old');
        await gives('ok', cell.write({ lease }));
        await holds(cell, cell.written);
      } finally {
        await lease.release();
      }
    },
  },
  ttlMs: {
    ...timed,
    async check(cell) {
      const earliest = Date.now() + hourMs;
      await gives('ok', cell.write({ ttlMs: hourMs }));
      const expiresMs = (await cell.level.getEntry(cell.key))?.expiresMs ?? 0;
      assert.ok(expiresMs >= earliest && expiresMs <= Date.now() + hourMs + 1, `${expiresMs}`);
    },
  },
  expiresMs: {
    ...timed,
    async check(cell) {
      const expiresMs = Date.now() + hourMs;
      await gives('ok', cell.write({ expiresMs }));
      assert.is((await cell.level.getEntry(cell.key))?.expiresMs, expiresMs);
    },
  },
  'a negative ttlMs': invalid({ ttlMs: -1 }, timed),
  ifAbsent: {
    ...conditional,
    async check(cell) {
      await gives(conflict, cell.write({ ifAbsent: true }));
      await holds(cell, 'old');
      await gives('ok', cell.write({ ifAbsent: true }, `${cell.key}+`));
      assert.is(await cell.level.get(`${cell.key}+`), cell.written);
    },
  },
  ifVersion: {
    ...conditional,
    async check(cell) {
      const version = (await cell.level.getEntry(cell.key))?.version ?? 0;
      await gives(conflict, cell.write({ ifVersion: version + 1 }));
      await holds(cell, 'old');
      await gives('ok', cell.write({ ifVersion: version }));
      await holds(cell, cell.written);
    },
  },
  'an ifVersion that is undefined': invalid({ ifVersion: undefined }, conditional),
  'an ifVersion of 0': invalid({ ifVersion: 0 }, conditional),
  'an ifAbsent that is no boolean': invalid({ ifAbsent: 'yes' }, conditional),
  keyEncoding: {
    promised: /^(?!chained write)/,
    async check(cell) {
      await gives('ok', cell.write({ keyEncoding: 'hex' }, hex(cell.key)));
      await holds(cell, cell.written);
    },
  },
  valueEncoding: {
    promised: /^(?!chained write|putStream)/,
    isOfValue: true,
    async check(cell) {
      await gives('ok', cell.write({ valueEncoding: 'hex' }, cell.key, hex('new')));
      await holds(cell, 'new');
    },
  },
  sublevel: {
    promised: /^(?!chained write)/,
    async check(cell, { prefix }) {
      const sublevel = cell.level.sublevel(`${prefix}below`);
      await sublevel.put(cell.key, 'old');
      await gives('ok', cell.write({ sublevel }));
      assert.is(await sublevel.get(cell.key), cell.written);
      await holds(cell, 'old');
    },
  },
  signal: {
    promised: /./,
    async check(cell) {
      await gives('THEMIS_ABORTED', cell.write({ signal: AbortSignal.abort() }));
      await holds(cell, 'old');
      await gives('ok', cell.write({ signal: new AbortController().signal }));
      await holds(cell, cell.written);
    },
  },
  // These stores sync every write, so accepting the option honours it.
  sync: {
    promised: /./,
    async check(cell) {
      await gives('ok', cell.write({ sync: true }));
      await holds(cell, cell.written);
    },
  },
} satisfies Record<string, Option>;

export type OptionName = keyof typeof optionChecks;

type Place = '' | 'sublevel ';

function isDelete(method: MethodName): boolean {
  return ['del', 'clear'].includes(methods[method][0]);
}

function checkCell(method: MethodName, option: Option, isInSublevel: boolean): Check {
  return async (trial) => {
    const { db, keys, prefix } = trial;
    const level = isInSublevel ? wrong<Level>(db.sublevel(prefix)) : db;
    const own = keys[prefix.charCodeAt(prefix.length - 2) % keys.length] ?? '';
    const cell: Cell = {
      level,
      key: own,
      written: isDelete(method) ? undefined : 'new',
      write: (options, key = own, value = 'new') =>
        outcome(() => methods[method][1]({ db, level, key, value, options })),
    };
    await level.put(own, 'old');
    try {
      await option.check(cell, trial);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      assert.not.match(method, option.promised, 'The docs promise this option here.');
      await holds(cell, 'old');
    }
  };
}

function cellsOf(methodNames: readonly MethodName[], optionNames: readonly OptionName[]) {
  const places: readonly Place[] = ['', 'sublevel '];
  return optionNames.flatMap((name) => {
    const option: Option = optionChecks[name];
    return methodNames
      .filter((method) => option.isOfValue !== true || !isDelete(method))
      .flatMap((method) =>
        places.map(
          (place) =>
            [
              `${place}${method} with ${name}`, // Sublevels add nothing to a change of leader.
              marked(
                place === '' ? {} : { forms: steady },
                checkCell(method, option, place !== ''),
              ),
            ] as const,
        ),
      );
  });
}

const allMethods = Object.keys(methods) as MethodName[];

const cells: Topic = Object.fromEntries(
  cellsOf(allMethods, Object.keys(optionChecks) as OptionName[]),
);

export const options: Topic = {
  ...cells,

  'a snapshot is refused where it cannot be read': async ({ db, own, takeSnapshot, keys: [a] }) => {
    const at = { snapshot: own(await takeSnapshot()) };
    for (const call of [
      () => db.getEntry(a, wrong(at)),
      () => db.update(a, () => 'v', wrong(at)),
      () => db.transaction((tx) => tx.get(a, at)),
      () => db.transaction((tx) => tx.getMany([a], at)),
      () => db.transaction((tx) => tx.has(a, at)),
      () => db.transaction((tx) => tx.keys(at).all()),
    ]) {
      assert.is(await outcome(call), 'THEMIS_CONFIG_INVALID');
    }
  },

  'a transaction refuses the options of its writes': async ({ db, keys: [a] }) => {
    for (const given of [{ ttlMs: 5 }, { expiresMs: 5 }, { ifAbsent: true }, { ifVersion: 1 }]) {
      const call = () => db.transaction((tx) => tx.put(a, 'v'), wrong(given));
      assert.is(await outcome(call), 'THEMIS_CONFIG_INVALID');
    }
  },

  'an option of an operation that is undefined leaves that of its batch': async ({ db, keys }) => {
    const unset = (key: string) => [
      wrong<never>({ ...put(key), ttlMs: undefined, ifAbsent: undefined }),
    ];
    const defaults = { ttlMs: hourMs, ifAbsent: true };
    const writes = [
      () => db.batch(unset(keys[0]), defaults),
      () => db.transaction((tx) => tx.batch(unset(keys[1]), defaults)),
    ];
    for (const [at, write] of writes.entries()) {
      await write();
      assert.ok((await db.getEntry(keys[at] ?? ''))?.expiresMs);
      assert.is(await outcome(write), 'THEMIS_VERSION_CONFLICT');
    }
  },

  'the lifetime and condition of an operation replace those of its batch': async ({
    db,
    prefix,
  }) => {
    const level = db.sublevel(prefix);
    await level.put('a', 'v');
    const defaults = { ttlMs: hourMs, ifAbsent: true };
    type Own = { expiresMs: number; ifVersion: number };
    const writes = [
      (own: Own) => level.batch([{ ...put('a'), ...own }], defaults),
      (own: Own) => level.batch().put('a', 'v', own).write(defaults),
      (own: Own) => db.transaction((tx) => tx.in(level).batch([{ ...put('a'), ...own }], defaults)),
    ];
    for (const [at, write] of writes.entries()) {
      const expiresMs = Date.now() + (100 + at) * hourMs;
      await write({ expiresMs, ifVersion: (await level.getEntry('a'))?.version ?? 0 });
      assert.is((await level.getEntry('a'))?.expiresMs, expiresMs);
    }
  },
};
