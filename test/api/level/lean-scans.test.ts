/** Iterators that answer from memory against abstract-level's iterator, and against a history. */
import { AbstractIterator, AbstractKeyIterator } from 'abstract-level';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/index.ts';
import { findWrongKeys, type KeyEvent } from '../../../src/tools/checker/index.ts';
import { testAddon } from '../../fixtures/addon.ts';
import * as fc from '../../fixtures/properties.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

type Scan = ReturnType<Themis['iterator']>;

const small = { segmentBytes: 1 << 22 };

const Base: new (level: object, options: object) => Scan = AbstractKeyIterator as never;
const undecoded = { decode: (item: unknown) => item };

/** abstract-level's states, counts and loop, over a scan that its signal keeps from memory. */
class Reference extends Base {
  readonly #scan: Scan;
  #target = '';

  constructor(level: Themis, name: 'iterator', range: { readonly limit?: number }) {
    super(level, { limit: range.limit, [Reflect.get(AbstractIterator, 'keyEncoding')]: undecoded });
    this.#scan = level[name]({ ...range, signal: new AbortController().signal });
  }

  override seek(target: string): void {
    this.#target = target;
    super.seek('', { keyEncoding: 'utf8' });
  }

  _seek = () => this.#scan.seek(this.#target);
  _next = () => this.#scan.next();
  _nextv = (size: number) => this.#scan.nextv(size);
  _all = () => this.#scan.all();
  _close = () => this.#scan.close();
}

const number = fc.nat(29);
const textKey = (at: number) => `${at % 7 === 0 ? 'é' : 'k'}${String(at).padStart(2, '0')}`;
const tupleKey = (at: number) => [at < 15 ? 'a' : 'é\0', (at % 15) - 5];
const levels = [
  { path: [], keyEncoding: 'utf8', keyOf: textKey, prefix: 'k1' },
  { path: ['a'], keyEncoding: 'utf8', keyOf: textKey, prefix: 'k' },
  { path: ['a', 'b'], keyEncoding: 'buffer', keyOf: textKey, prefix: 'k2' },
  { path: ['t'], keyEncoding: 'tuple', keyOf: tupleKey, prefix: ['a'] },
] as const;

/** JSON but for one; the long values fill several slices, and the longest lies on the devices. */
const values = ['1', '"é"', '{', `"${'v'.repeat(300)}"`, `"${'w'.repeat(30_000)}"`];
const largeValue = `"${'x'.repeat(70_000)}"`;
const write = fc.record({
  at: number,
  value: fc.oneof(
    { weight: 30, arbitrary: fc.constantFrom(null, ...values) },
    fc.constant(largeValue),
  ),
  lifetime: fc.constantFrom({}, {}, { ttlMs: 1e9 }, { expiresMs: 1e12 }),
});

const call = fc.constantFrom('all', 'next', 'nextv', 'seek', 'close', 'closeLevel');
const step = fc.oneof(
  fc.record({ kind: fc.constant('write' as const), write }),
  fc.record({ kind: fc.constant('call' as const), call, at: number }),
  fc.record({ kind: fc.constant('duringAll' as const), call, at: number }),
  fc.record({ kind: fc.constantFrom('all', 'loop', 'break', 'throw'), at: number }),
  fc.record({ kind: fc.constant('loop' as const), at: number }),
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

const program = fc.record({
  level: fc.constantFrom(...levels),
  name: fc.constantFrom('iterator', 'iterator', 'keys', 'values'),
  writes: fc.array(write, { maxLength: 8 }),
  bounds: fc.dictionary(fc.constantFrom('gte', 'lt'), number),
  isFlipped: fc.boolean(),
  hasPrefix: fc.boolean(),
  options: fc.record(
    {
      limit: fc.integer({ min: -1, max: 12 }),
      reverse: fc.boolean(),
      valueEncoding: fc.constantFrom('json', 'buffer'),
      keys: fc.boolean(),
      largeValues: fc.boolean(),
    },
    { requiredKeys: [] },
  ),
  /** Gets before each step: 25 spend the budget of the event loop, and 50 overdraw it. */
  gets: fc.constantFrom(0, 0, 25, 50),
  steps: fc.array(step, { minLength: 1, maxLength: 5 }),
});

async function outcomeOf(run: () => unknown): Promise<unknown> {
  try {
    return { result: await run() };
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    return code?.startsWith('LEVEL_ITERATOR_') ? { code } : { code, message };
  }
}

/** One iterator, with its level and a `for await` that the steps advance. */
class Reader {
  readonly #level: Themis;
  readonly #scan: Scan;
  readonly #keyOf: (at: number) => unknown;
  readonly #loop: AsyncGenerator<unknown, void>;
  /** A read has found no further item. */
  #isAtEnd = false;

  constructor(level: Themis, scan: Scan, keyOf: (at: number) => unknown) {
    [this.#level, this.#scan, this.#keyOf] = [level, scan, keyOf];
    this.#loop = scan[Symbol.asyncIterator]();
  }

  async run(step: Exclude<Step, { kind: 'write' }>): Promise<unknown[]> {
    return [await outcomeOf(() => this.#step(step)), this.#scan.count];
  }

  async #step(step: Exclude<Step, { kind: 'write' }>): Promise<unknown> {
    if (step.kind === 'all') return this.#scan.all();
    if (step.kind === 'call') {
      const result = await this.#call(step.call, step.at);
      if (step.call === 'seek') this.#isAtEnd = false;
      else if (step.call.startsWith('next')) this.#isAtEnd = [result ?? []].flat().length === 0;
      return result;
    }
    if (step.kind === 'duringAll') {
      // At the end, abstract-level refuses a second call as closed, and Themis as busy.
      if (this.#isAtEnd || this.#scan.count >= this.#scan.limit) return this.#scan.all();
      const all = outcomeOf(() => this.#scan.all());
      return Promise.all([all, outcomeOf(() => this.#call(step.call, step.at))]);
    }
    const results = [];
    // abstract-level does not close a loop that ends before its first step.
    for (let left = 1 + (step.at % 14); left > 0; left--) results.push(await this.#loop.next());
    if (step.kind === 'break') results.push(await this.#loop.return());
    if (step.kind === 'throw') results.push(await this.#loop.throw(new Error('of the caller')));
    return results;
  }

  async #call(name: string, at: number): Promise<unknown> {
    const scan = this.#scan;
    if (name === 'seek') return scan.seek(this.#keyOf(at) as string);
    // A longer page may be cut short.
    if (name === 'nextv') return scan.nextv(1);
    if (name !== 'closeLevel') return scan[name as 'all' | 'next' | 'close']();
    return 'db' in this.#level ? this.#level.close() : undefined;
  }
}

test('random programs have the outcomes of abstract-level', async () => {
  await using db = await open(temporaryFolder(), small);
  await db.put('~ballast', 'b'.repeat(60_000));
  const property = fc.property(program, async (given) => {
    const { path, keyEncoding, keyOf, prefix } = given.level;
    const levelOf = async (): Promise<Themis> => {
      const parent = (path.length > 1 ? db.sublevel(path[0] as string) : db) as Themis;
      const level = path.length > 0 ? parent.sublevel(path.at(-1) as string, { keyEncoding }) : db;
      await level.open();
      return level as Themis;
    };
    const [writer, lean, general] = [await levelOf(), await levelOf(), await levelOf()];
    const operationOf = ({ at, value, lifetime }: (typeof given.writes)[number]) =>
      ({ type: value === null ? 'del' : 'put', key: keyOf(at), value, ...lifetime }) as never;
    await writer.batch(given.writes.map(operationOf));

    const isWithin = (at: number) => String(keyOf(at)).startsWith(String(prefix));
    const hasPrefix = given.hasPrefix && Object.values(given.bounds).every(isWithin);
    const range: Record<string, unknown> = { ...given.options, ...(hasPrefix && { prefix }) };
    for (const [name, at] of Object.entries(given.bounds)) {
      range[given.isFlipped ? { gte: 'gt', lt: 'lte' }[name as 'lt'] : name] = keyOf(at);
    }
    const name = given.name as 'iterator';
    const scans = [lean[name](range), new Reference(general, name, range)];
    const readers = [lean, general].map((level, at) => new Reader(level, scans[at] as Scan, keyOf));

    for (const step of given.steps) {
      if (step.kind === 'write') {
        await writer.batch([operationOf(step.write)]);
        continue;
      }
      const outcomes = [];
      for (const reader of readers) {
        const gets = Array.from({ length: given.gets }, () => db.get('~ballast'));
        outcomes.push(await reader.run(step));
        await Promise.all(gets);
      }
      assert.equal(outcomes[0], outcomes[1]);
    }
    for (const scan of scans) await scan.close();
    assert.is((await db.info()).oldestSnapshot, null);
  });
  await fc.assert(property, { numRuns: 200 });
});

test('an entry that cannot be decoded counts toward the limit', async () => {
  await using db = await open(temporaryFolder(), small);
  const inner = db.sublevel('inner');
  for (const level of [db, inner] as Themis[]) {
    await level.batch(
      ['1', '{', '3', '4'].map((value, at) => ({ type: 'put', key: `k${at}`, value })),
    );
    for (const signal of [undefined, new AbortController().signal]) {
      const scan = level.values({ gte: 'k', limit: 3, valueEncoding: 'json', signal });
      assert.is(await scan.next(), 1);
      assert.is(await scan.next().catch(({ code }) => code), 'LEVEL_DECODE_ERROR');
      assert.equal(await scan.all(), [3]);
    }
  }
});

test('a close waits for a scan that has its entries, and waits for the event loop', async () => {
  await using db = await open(temporaryFolder(), small);
  const level = db.sublevel('s');
  await level.put('k', 'v'.repeat(60_000));
  let answered = 0;
  for (let at = 0; at < 30; at++)
    void level
      .values()
      .all()
      .then(() => answered++);
  await level.close();
  assert.is(answered, 30);
});

testAddon(
  'scans that wait for the event loop share the resources that a close waits for',
  async () => {
    await using db = await open(temporaryFolder(), small);
    await db.put('k', 'v'.repeat(60_000));
    const attached = new Set<object>();
    db.attachResource = (resource) => void attached.add(resource);
    db.detachResource = (resource) => void attached.delete(resource);
    const scans = Array.from({ length: 30 }, () => db.values().all());
    assert.ok(attached.size <= 3, `${attached.size} resources`);
    await Promise.all(scans);
    assert.is(attached.size, 0);
  },
);

test('short scans beside writers show one point in time of the history', async () => {
  await using db = await open(temporaryFolder(), small);
  const keys = [...'abcdefgh'];
  const events: KeyEvent[] = [];
  let nowMs = 0;
  const writeAll = async (): Promise<void> => {
    const id = `write ${nowMs}`;
    const changes = keys.map((key) => [key, id, { kind: 'never' }] as const);
    events.push({ kind: 'write', id, startMs: nowMs++, changes });
    await db.batch(keys.map((key) => ({ type: 'put', key, value: id })));
    events.push({ kind: 'done', id, endMs: nowMs++ });
  };
  /** Writes after so many entries; -1 for never. */
  const scan = async (call: 'all' | 'for await', writtenAt: number): Promise<void> => {
    const [startMs, iterator, endMs] = [nowMs++, db.iterator(), nowMs++];
    if (writtenAt === 0) await writeAll();
    const seen = new Map(call === 'all' ? await iterator.all() : []);
    for await (const [key, value] of call === 'all' ? [] : iterator) {
      if (seen.set(key, value).size === writtenAt) await writeAll();
    }
    const found = keys.map((key) => [key, seen.get(key) ?? null] as const);
    events.push({ kind: 'read', call, startMs, endMs, found });
  };
  const worker = async (call: 'all' | 'for await'): Promise<void> => {
    for (let round = 0; round < 20; round++) await scan(call, (round % 4) - 1);
  };
  await writeAll();
  await Promise.all([worker('all'), worker('for await')]);
  assert.equal(findWrongKeys(events, { offsetMs: 0, errorMs: 0 }), []);
});

test.run();
