/**
 * The table in docs/reference/FORMS.md is the suite's only source of differences. Each row is
 * measured here, or names a value that other promises read with `meant`.
 */
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import * as assert from 'uvu/assert';
import type { ThemisOptions, Transaction } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Access } from './access.ts';
import { kinds, openNew } from './forms.ts';
import {
  asAnother,
  fill,
  gate,
  KiB,
  MiB,
  marked,
  outcome,
  put,
  type Topic,
  type Trial,
  take,
} from './trial.ts';

export function readDoc(name: string): string {
  return readFileSync(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8');
}

/** The table under a heading: the other cells by the first cell of their row, as plain text. */
function readTable(doc: string, heading: string): ReadonlyMap<string, readonly string[]> {
  return new Map(
    (readDoc(doc).split(`# ${heading}`)[1]?.split('\n## ')[0] ?? '')
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .replaceAll('`', '')
      .split('\n')
      .filter((line) => line.startsWith('|'))
      .slice(2)
      .map((line) => line.split('|').map((cell) => cell.trim()))
      .map(([, row = '', ...cells]) => [row, cells.slice(0, -1)]),
  );
}

/** A cell for each of `kinds`. */
export const table = readTable('reference/FORMS', 'Differences between the forms');
/** The rows in which a store in memory is not like a plain one. */
export const memoryTable = readTable('learn/TESTING', 'Differences from a plain store');

export function meantIn(kind: Access['kind']): (row: string) => string {
  return (row) => {
    assert.ok(row in probes || readRows.includes(row), `"${row}" is no known difference`);
    if (kind === 'memory') return (memoryTable.get(row) ?? table.get(row))?.[0] ?? '';
    return table.get(row)?.[kinds.indexOf(kind)] ?? '';
  };
}

/** Rows that the runner and the promises of sagas read. */
export const readRows = [
  'Snapshot or iterator whose node is lost',
  'Commit whose node dies',
  'Saga of a process that died goes on',
];

async function worksOr(work: () => unknown): Promise<string> {
  const code = await outcome(work);
  return code === 'ok' ? 'works' : code;
}

export const probes: Readonly<Record<string, (trial: Trial) => Promise<string>>> = {
  getSync: async ({ db, keys: [a] }) => {
    await db.put(a, 'v');
    return worksOr(() => assert.is(db.getSync(a), 'v'));
  },
  "durability: 'buffered'": ({ site, own }) =>
    worksOr(async () => own(await openNew(site.access, { durability: 'buffered' }))),
  inlineCommit: ({ site, own }) =>
    worksOr(async () => own(await openNew(site.access, { inlineCommit: true }))),
  'redundancy, redundancyByPrefix': async ({ site: { access } }) => {
    const folder = temporaryFolder();
    const redundancyByPrefix = { k: 'MIRROR:2', 'kept/': 'MIRROR:3' } as const;
    const parities = async (options: ThemisOptions): Promise<unknown[]> => {
      const db = await openNew(access, { inlineBytesMax: 100, ...options }, folder);
      await db.put('other', 'x'.repeat(101));
      await db.putStream('k', Readable.from(['x'.repeat(101)]));
      await db.update('kept/1', () => 'x'.repeat(101));
      const stats = await Promise.all(['other', 'k', 'kept/1'].map((key) => db.stat(key)));
      await db.close();
      return stats.map((stat) => stat?.large?.parity);
    };
    const given = { redundancy: 'NONE', redundancyByPrefix } as const;
    const first = await worksOr(async () => assert.equal(await parities(given), [0, 1, 2]));
    if (first !== 'works') return first;
    return (await parities({})).join() === '0,1,2' ? 'remembered' : 'for one open';
  },
  'An ordered watch outside a sublevel in braces': async ({ db, prefix, own }) => {
    const levels = [db, db.sublevel(prefix), db.sublevel(`x{${prefix}}`)];
    const watched = levels.map((level) => worksOr(() => own(level.watch({ ordered: true }))));
    return [...new Set(await Promise.all(watched))].join();
  },
  'A transaction writes the key of a running putStream': async ({ db, keys: [a] }) => {
    const [begun, rest] = [gate(), gate()];
    async function* slow() {
      yield 'the stream';
      begun.open();
      await rest.opened;
    }
    const streamed = db.putStream(a, slow());
    await begun.opened;
    await db.update(a, () => 'it').finally(rest.open);
    await streamed;
    return `${await db.get(a)} wins`;
  },
  'Devices of large values (addDevice)': ({ db }) => {
    return worksOr(async () => {
      await db.removeDevice((await db.addDevice(temporaryFolder(), { spare: true })).number);
      assert.match(String(await db.removeDevice('0' as never).catch(String)), 'type string');
    });
  },
  'batchVersioned over several shards': async ({ db, keys }) => {
    const result = await worksOr(() => db.batchVersioned(keys.map((key) => put(key))));
    assert.equal(new Set(await db.hasMany([...keys])), new Set([result === 'works']));
    return result;
  },
  'putVersioned with a lease of another shard': async ({ db, keys: [a, b] }) => {
    const lease = await db.lease(`{${a}}`);
    const result = await worksOr(() => db.putVersioned(b, 'v', { lease })).finally(() =>
      lease.release(),
    );
    assert.is(await db.has(b), result === 'works');
    return result;
  },
  'Longest value in the log, by default': async ({ db, keys: [a] }) => {
    const isInLog = async (bytes: number): Promise<boolean> => {
      await db.put(a, 'x'.repeat(bytes));
      return (await db.stat(a))?.large === null;
    };
    for (const [text, bytes] of Object.entries({ '64 KiB': 64 * KiB, '1 MiB': MiB })) {
      if ((await isInLog(bytes)) && !(await isInLog(bytes + 1))) return text;
    }
    return 'another length';
  },
  'getEntry, update, and get and getMany of tx, for a value above 16 MiB': async ({
    db,
    keys: [a],
  }) => {
    await db.put(a, 'x'.repeat(16 * MiB + 1));
    const reads = [
      await worksOr(() => db.getEntry(a)),
      await worksOr(() => db.update(a, () => undefined)),
      await worksOr(() => db.transaction((tx) => tx.get(a))),
      await worksOr(() => db.transaction((tx) => tx.getMany([a]))),
    ];
    await db.del(a);
    return [...new Set(reads)].join();
  },
  // Also shows that the keys of a trial lie in four shards.
  'Commits of a watch for one batch or transaction': async ({ db, keys, range }) => {
    const watch = db.watch(range);
    await fill(db, keys);
    const { length } = await take(watch, keys.length);
    return { 1: 'one', [keys.length]: 'one a shard' }[length] ?? `${length}`;
  },
  'A closed snapshot as since of a watch': async ({ db, keys: [a], own }) => {
    const since = db.snapshot();
    await Promise.all([since.close(), db.put(a, 'v')]);
    return worksOr(() => own(db.watch({ since, gte: a, lte: a })).next());
  },
  'A serializable callback sees two shards at different times, and runs again': async (trial) => {
    const { db, keys } = trial;
    await fill(db, keys, 'old');
    const seen: Set<string | undefined>[] = [];
    await db.transaction(async (tx) => {
      const first = await tx.get(keys[0]);
      if (seen.push(new Set()) === 1) await asAnother(() => fill(db, keys, 'new'));
      seen
        .at(-1)
        ?.add(first)
        .add(await tx.get(keys[1]));
    });
    assert.equal(seen.at(-1), new Set(['new']));
    return seen.some(({ size }) => size > 1) ? 'may happen' : 'never';
  },
  'percolator: a key that it only writes was changed after its first read': async (trial) => {
    const { db, keys } = trial;
    let runs = 0;
    const write = async (tx: Transaction): Promise<void> => {
      await tx.get(keys[0]);
      if (++runs === 1) await asAnother(() => db.put(keys[1], 'other'));
      await tx.put(keys[1], 'own');
    };
    await db.transaction(write, { protocol: 'percolator' });
    assert.is(await db.get(keys[1]), 'own');
    return runs === 1 ? 'may commit' : 'runs again';
  },
  'diskBytes of contents()': async ({ db }) => {
    const [low, high] = [Buffer.alloc(0), Buffer.alloc(16 * KiB, 0xff)];
    const entries = () => db.approximateSize(low, high, { keyEncoding: 'buffer' });
    // A flush or compaction may end between two of these calls.
    const [before, { diskBytes }, after] = [await entries(), await db.contents(), await entries()];
    return diskBytes > Math.max(before, after) ? 'of the folder' : 'approximateSize of all keys';
  },
  'Buffers, open snapshots and recovery in info()': async ({ db }) => {
    const { ringBytes, recovery, liveSnapshots } = await db.info();
    if (ringBytes > 0 && recovery.durationMs > 0) return 'reported';
    const sum = ringBytes + recovery.durationMs + liveSnapshots;
    return sum === 0 ? '0 or empty' : 'partly';
  },
  'metrics()': async ({ db }) => {
    return /^themis_log_/m.test(await db.metrics()) ? 'of the store' : 'of this client';
  },
};

export const differences: Topic = Object.fromEntries(
  Object.entries(probes).map(([row, probe]) => {
    // These rows count the runs of a callback, to which a change of leader adds one.
    const marks = /^(A serializable callback|percolator:)/.test(row) ? { movesMax: 0 } : {};
    return [row, marked(marks, async (trial) => assert.is(await probe(trial), trial.meant(row)))];
  }),
);
