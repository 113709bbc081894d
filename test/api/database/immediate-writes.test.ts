/**
 * Writes that are proposed within their call act like those of the general path. Each random
 * program runs on two stores, and one has neither immediate writes nor lean attempts. fast-check
 * prints the seed.
 */
import { deepStrictEqual } from 'node:assert';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storeOf } from '../../../src/api/database/copied-store.ts';
import { open, type Themis, type Transaction } from '../../../src/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { hashBytes } from '../../../src/storage/state/index.ts';
import type { PlainStore } from '../../../src/store/core/plain/plain-store.ts';
import {
  findAnomalies,
  type ListStep,
  type RecordedTransaction,
} from '../../../src/tools/checker/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { asAnother } from '../../promises/trial.ts';

type Level = Pick<Themis<unknown, string>, 'put' | 'del' | 'batch' | 'clear' | 'getEntry'> &
  Pick<Themis<unknown, string>, 'putVersioned' | 'transaction'>;

const inlineBytesMax = 1_024;
const key = fc.nat(2);
const write = fc.record({
  kind: fc.constantFrom('put', 'put', 'del', 'batch', 'putVersioned', 'clear'),
  key,
  condition: fc.constantFrom('none', 'absent', 'current', 'current', 'stale'),
  value: fc.constantFrom('small', 'small', 'small', 'timed', 'large'),
});
const txCall = fc.record({
  kind: fc.oneof(
    fc.constantFrom('get', 'get', 'getMany', 'put', 'put', 'del', 'batch', 'update', 'unawaited'),
    fc.constantFrom('get', 'put', 'scan', 'getEntry', 'pause', 'beside', 'throw'),
  ),
  key,
  write,
});
const step = fc.oneof(
  /** Writes of one key that are not awaited. */
  fc.record({ key, writes: fc.array(write, { minLength: 1, maxLength: 4 }) }),
  fc.record({ calls: fc.array(txCall, { maxLength: 6 }) }),
  fc.record({
    saves: fc.array(fc.record({ seat: key, isNew: fc.boolean() }), { maxLength: 3 }),
    key,
  }),
);
const program = fc.record({
  level: fc.constantFrom('root', 'sublevel', 'tuple', 'ttl'),
  steps: fc.array(step, { minLength: 4, maxLength: 12 }),
});

type ValueOf<T> = T extends fc.Arbitrary<infer Value> ? Value : never;

const outcome = (call: Promise<unknown>) =>
  call.catch((error: Error) => `${codeOf(error)}: ${error.message}`);

async function openSubject(isImmediate: boolean) {
  const db = await open(temporaryFolder(), { inlineBytesMax, durability: 'buffered' });
  const { immediate } = storeOf(db) as PlainStore;
  const commit = immediate.commit.bind(immediate);
  const indexes = { seat: { fields: ['seat'], unique: true } } as const;
  const tickets = await db.collection('tickets', { key: ['id'], indexes });
  const subject = { db, tickets, watch: db.watch(), proposed: 0 };
  if (!isImmediate) Object.assign(storeOf(db).transactions, { runLean: undefined });
  immediate.commit = (...write) => {
    const written = isImmediate ? commit(...write) : null;
    if (written !== null) subject.proposed++;
    return written;
  };
  await subject.watch.started();
  return subject;
}

/** Returns the outcomes of all calls, the entries at the end, and the log with its versions. */
async function run(
  { db, tickets, watch }: Awaited<ReturnType<typeof openSubject>>,
  { level: kind, steps }: ValueOf<typeof program>,
  name: string,
): Promise<unknown[]> {
  const options = { tuple: { keyEncoding: 'tuple' }, ttl: { ttlMs: 3_600_000 } }[kind as string];
  const named: object = kind === 'root' ? db : db.sublevel(name, options as object);
  const level = named as Level;
  const keyAt = (at: number) => (kind === 'tuple' ? [name, at] : `${name}-${at}`);
  const range = { gte: keyAt(0), lte: keyAt(2) };
  const seen: unknown[] = [];
  let values = 0;

  const send = (one: ValueOf<typeof write>, at: number, version: number): Promise<unknown> => {
    const value = `${values++}`.padEnd(one.value === 'large' ? inlineBytesMax + 1 : 0);
    const ifVersion = { current: version, stale: version + 1_000 }[one.condition as string];
    const terms =
      ifVersion === undefined ? { ifAbsent: one.condition === 'absent' } : { ifVersion };
    const timed = one.value === 'timed' ? { ...terms, ttlMs: 60_000_000 } : terms;
    if (one.kind === 'del') return level.del(keyAt(at), terms);
    if (one.kind === 'clear') return level.clear({ gte: keyAt(at), lte: keyAt(at) });
    if (one.kind !== 'batch') return level[one.kind](keyAt(at), value, timed);
    return level.batch([
      { type: 'put', key: keyAt(at), value, ...timed },
      { type: 'del', key: keyAt((at + 1) % 3) },
    ]);
  };
  const versionAt = async (at: number) => (await level.getEntry(keyAt(at)))?.version ?? 1;

  const transact = (calls: ValueOf<typeof txCall>[]) => {
    const done = new Set<object>();
    let unawaited: Promise<unknown> | undefined;
    const committed = level.transaction(async (tx: Transaction<unknown, string>) => {
      const read: unknown[] = [];
      seen.push('run');
      for (const call of calls) {
        const own = keyAt(call.key);
        if (call.kind === 'get') read.push(await tx.get(own));
        else if (call.kind === 'put') await tx.put(own, `${read.length} ${values++}`);
        else if (call.kind === 'del') await tx.del(own);
        else if (call.kind === 'getMany') read.push(await tx.getMany([own, keyAt(0)]));
        else if (call.kind === 'batch') {
          const value = `${values++}`.padEnd(call.write.value === 'large' ? inlineBytesMax + 1 : 0);
          const ttlMs = call.write.value === 'timed' ? 60_000_000 : undefined;
          await tx.batch([
            { type: 'put', key: own, value, ttlMs },
            { type: 'del', key: keyAt(0) },
          ]);
        } else if (call.kind === 'getEntry') read.push((await tx.getEntry(own))?.version);
        else if (call.kind === 'pause') await setImmediate();
        else if (call.kind === 'unawaited')
          unawaited ??= outcome(asAnother(() => level.put(own, `${values++}`)));
        else if (call.kind === 'scan') read.push(await tx.values(range).all());
        else if (call.kind === 'update') read.push(await tx.update(own, (old) => `${old?.length}`));
        else if (call.kind === 'throw' && call.key === 0) throw new Error(`after ${read}`);
        else if (call.kind === 'beside' && done.size === 0) {
          done.add(call);
          const version = await asAnother(() => versionAt(call.key));
          seen.push(await outcome(asAnother(() => send(call.write, call.key, version))));
        }
      }
      return read;
    });
    return committed.finally(() => unawaited);
  };

  for (const one of steps) {
    if ('calls' in one) seen.push(await outcome(transact(one.calls)));
    else if ('writes' in one) {
      const version = await versionAt(one.key);
      // The deletes of a clear have no fixed place in the log among later writes.
      const last = one.writes.findIndex(({ kind }) => kind === 'clear');
      const writes = last < 0 ? one.writes : one.writes.slice(0, last + 1);
      seen.push(await Promise.all(writes.map((each) => outcome(send(each, one.key, version)))));
    } else {
      const saves = one.saves.map(({ seat, isNew }) => {
        const ticket = { id: `${name}-${one.key}`, seat: `${name}-${seat}` };
        return outcome(tickets.put(ticket, { ifAbsent: isNew }).then(() => 'saved'));
      });
      seen.push(await Promise.all(saves));
    }
  }
  for (const at of [0, 1, 2]) {
    const entry = await level.getEntry(keyAt(at));
    seen.push([entry?.value, entry?.version, entry?.expiresMs !== undefined]);
  }
  await db.put('end', name);
  for (let isEnd = false; !isEnd;) {
    const { version, changes } = must((await watch.next()).value, 'the watch is open');
    seen.push([version, changes.map(({ type, key }) => `${type} ${key}`)]);
    isEnd = changes[0]?.key === 'end';
  }
  return seen;
}

test('results, errors and logs are the same with and without immediate writes', async () => {
  const subjects = await Promise.all([true, false].map(openSubject));
  let programs = 0;
  const property = fc.property(program, async (one) => {
    const name = `p${programs++}`;
    const [immediate, general] = await Promise.all(subjects.map((each) => run(each, one, name)));
    deepStrictEqual(immediate, general);
  });
  try {
    await fc.assert(property, { numRuns: 30, endOnFailure: true });
    assert.ok((subjects[0]?.proposed ?? 0) > 0, 'writes were immediate');
  } finally {
    for (const { db } of subjects) await db.close();
  }
});

/** Two starts of keys. With the same four further characters, the keys have the same hash. */
function collidingStarts(): string[] {
  const byHash = new Map<number, string>();
  for (let at = 0; ; at++) {
    const start = (Math.imul(at, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0');
    const hash = hashBytes(Buffer.from(`${start}0000`), 0, 12);
    const other = byHash.get(hash);
    if (other !== undefined) return [other, start];
    byHash.set(hash, start);
  }
}

test('lean and general transactions and conditional writes are serializable together', async () => {
  const subject = await openSubject(true);
  await using db = subject.db;
  const listOf = (text = '[]'): number[] => JSON.parse(text);
  const call = fc.record({
    kind: fc.constantFrom('lean', 'lean', 'lean', 'upgraded', 'paused', 'general', 'conditional'),
    /** Microtasks after the reads, in which other transactions commit. */
    delay: fc.nat(12),
    read: key,
    written: key,
    isLarge: fc.nat(9).map((one) => one === 0),
  });
  const starts = [...collidingStarts(), 'other'];
  let rounds = 1_000;
  const property = fc.property(fc.array(call, { minLength: 30, maxLength: 40 }), async (calls) => {
    const round = rounds++;
    const keyAt = (at: number) => `${starts[at]}${round}`;
    const history: RecordedTransaction[] = [];
    let time = 0;
    const append = async (process: number, one: ValueOf<typeof call>): Promise<void> => {
      const [read, written, invokedAt] = [keyAt(one.read), keyAt(one.written), time++];
      let steps: ListStep[] = [];
      const appended = (list: number[]): string => {
        steps.push(
          { f: 'read', key: written, list },
          { f: 'append', key: written, value: invokedAt },
        );
        return JSON.stringify([...list, invokedAt]).padEnd(one.isLarge ? inlineBytesMax + 1 : 0);
      };
      const callback = async (tx: Transaction): Promise<void> => {
        steps = [{ f: 'read', key: read, list: listOf(await tx.get(read)) }];
        const old = listOf(await tx.get(written));
        for (let left = one.delay; left > 0; left--) await null;
        if (one.kind === 'upgraded') await tx.has(written);
        if (one.kind === 'paused') await setImmediate();
        await tx.put(written, appended(old));
        steps.push({ f: 'read', key: read, list: listOf(await tx.get(read)) });
      };
      let outcome: 'committed' | 'aborted' = 'committed';
      if (one.kind === 'conditional') {
        const old = await db.getEntry(written);
        const terms = old === undefined ? { ifAbsent: true } : { ifVersion: old.version };
        await db.put(written, appended(listOf(old?.value)), terms).catch((error: unknown) => {
          assert.is(codeOf(error), 'THEMIS_VERSION_CONFLICT');
          outcome = 'aborted';
        });
      } else {
        const signal = one.kind === 'general' ? new AbortController().signal : undefined;
        await db.transaction(callback, { signal });
      }
      history.push({ process, steps, outcome, invokedAt, returnedAt: time++ });
    };
    const processes = [0, 1, 2, 3].map(async (process) => {
      for (const one of calls.filter((_, at) => at % 4 === process)) await append(process, one);
    });
    await Promise.all(processes);
    deepStrictEqual(findAnomalies(history), []);
  });
  await fc.assert(property, { numRuns: 30, endOnFailure: true });
});

test('a write of the same tick conflicts, even below another key with its hash', async () => {
  await using db = await open(temporaryFolder(), { durability: 'buffered' });
  const [own = '', twin = ''] = collidingStarts().map((start) => `${start}0000`);
  for (const isUpgraded of [false, true]) {
    for (const written of [[twin], [own, twin]]) {
      await db.put(own, '');
      let runs = 0;
      let beside: Promise<unknown> | undefined;
      await db.transaction(async (tx) => {
        runs++;
        await tx.get(own);
        beside ??= asAnother(() => Promise.all(written.map((key) => db.put(key, 'beside'))));
        if (isUpgraded) await beside;
        await tx.put('result', '');
      });
      await beside;
      assert.is(runs, written.length);
    }
  }
});

test('sublevels, tuple keys, TTLs, versions and collections have immediate writes', async () => {
  const subject = await openSubject(true);
  await using db = subject.db;
  const levels = [{}, { keyEncoding: 'tuple' }, { ttlMs: 3_600_000 }].map((options, at) => {
    return db.sublevel<unknown, string>(`s${at}`, options as object);
  });
  // The first version reads the floor.
  await db.putVersioned('floor', '');
  for (const [at, level] of levels.entries()) {
    const key = at === 1 ? ['a', 1] : 'a';
    await level.put(key, '');
    const before = subject.proposed;
    const version = await level.putVersioned(key, '1');
    await level.put(key, '2', { ifVersion: version });
    await level.transaction(async (tx) => tx.put(key, `${await tx.get(key)}3`));
    await db.transaction(async (tx) => {
      const [value] = await tx.in(level).getMany([key]);
      await tx.in(level).batch([{ type: 'put', key, value: `${value}` }]);
    });
    await level.update(key, (old) => `${old}`);
    await level.del(key);
    await level.put(key, '4', { ifAbsent: true });
    assert.is(subject.proposed - before, 6);
  }
  await subject.tickets.put({ id: 1, seat: 1 });
  const before = subject.proposed;
  await subject.tickets.put({ id: 1, seat: 1 });
  assert.is(subject.proposed - before, 1);
});

test.run();
