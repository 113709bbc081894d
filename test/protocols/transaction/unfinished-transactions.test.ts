/** Transactions that nobody ends, listed and ended over all of their shards. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Answerer, Caller } from '../../../src/network/frames/index.ts';
import { atShard, proxyOf, serviceHandlers } from '../../../src/network/session/calls/binding.ts';
import {
  type CommandOperation,
  defineTransactionMetrics,
  KeyLocks,
  nameOf,
  Participant,
  type ShardCommits,
  type TransactionPeer,
  unfinishedOver,
} from '../../../src/protocols/transaction/index.ts';
import { codeOf, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { memoryFramePorts, nodeTimers } from '../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

const key = Buffer.from('k');
const keys = { writes: [nameOf(key)], reads: { keys: [], spans: [] } };
const operations = [{ type: 'put', key, value: Buffer.from('v') }] as const;
const unchecked = { check: () => undefined };

/** Shards whose logs are written at once, under a clock that stands unless it is moved. */
class Shards {
  readonly clock = new ManualClock();
  readonly locks: KeyLocks[] = [];
  readonly participants: Participant[] = [];
  readonly written: CommandOperation[][] = [];
  writes = 0;
  /** Shards without a leader. */
  readonly lost = new Set<number>();
  /** Shards that do not answer at all. */
  readonly silent = new Set<number>();
  /** Transactions that a shard was asked about and has not answered. */
  readonly #asked = new Map<number, number>();
  /** The most of them that a shard had. */
  askedAtOnce = 0;
  questions = 0;

  constructor(count: number) {
    const meter = defineTransactionMetrics(new MetricsArena());
    for (let shard = 0; shard < count; shard++) {
      const locks = new KeyLocks();
      const written: CommandOperation[] = [];
      const participant = new Participant({
        locks,
        write: async (all, { check }) => {
          this.#checkLeading(shard);
          check();
          this.writes++;
          written.push(...all);
        },
        hasRoom: () => true,
        nextIndex: () => written.length + 1,
        confirm: async () => this.#checkLeading(shard),
        timers: memoryTimers(this.clock),
        meter,
        nowMs: () => this.clock.monotonicMs(),
      });
      participant.start((other) => this.#peer(other));
      this.locks.push(locks);
      this.written.push(written);
      this.participants.push(participant);
    }
  }

  get unfinished() {
    return unfinishedOver(async () => new Map(this.participants.entries()));
  }

  /** Locks a key at each shard for a transaction whose coordinator then says no more. */
  async prepare(name: string): Promise<Participant> {
    const [home, ...others] = this.participants;
    must(home, 'it exists').lock(name, { keys, operations });
    for (const other of others) {
      await other.prepare(name, { home: 0, keys, operations }, () => undefined);
    }
    return must(home, 'it exists');
  }

  /** How many shards have written the value. */
  get values(): number {
    return this.written.filter((all) => all.some((one) => one.key === key)).length;
  }

  #peer(shard: number): TransactionPeer {
    const peer = must(this.participants[shard], 'it exists');
    return {
      areStaged: (transactions) => peer.areStaged(transactions),
      areCommitted: async (transactions) => {
        this.questions++;
        const asked = (this.#asked.get(shard) ?? 0) + transactions.length;
        this.#asked.set(shard, asked);
        this.askedAtOnce = Math.max(this.askedAtOnce, asked);
        await new Promise((resolve) => setImmediate(resolve));
        if (this.silent.has(shard)) await new Promise(() => undefined);
        this.#asked.set(shard, (this.#asked.get(shard) ?? 0) - transactions.length);
        return peer.areCommitted(transactions);
      },
      finishAll: async (ends) => {
        if (this.silent.has(shard)) await new Promise(() => undefined);
        return peer.finishAll(ends);
      },
      ask: (transaction, message) => peer.ask(transaction, message),
    };
  }

  #checkLeading(shard: number): void {
    if (!this.lost.has(shard)) return;
    throw new ThemisError('THEMIS_UNAVAILABLE', `Shard ${shard} has no leader.`);
  }
}

/** Nobody begins a commit here. */
function commitsOf(participant: Participant): ShardCommits {
  const refuse = async (): Promise<never> => {
    throw new ThemisError('THEMIS_ASSERTION', 'Nobody calls it here.');
  };
  return {
    track: refuse,
    takeTurn: refuse,
    leaveTurn: refuse,
    checkReads: refuse,
    prepare: refuse,
    outlast: refuse,
    decide: refuse,
    stage: refuse,
    forget: refuse,
    areStaged: (transactions) => participant.areStaged(transactions),
    areCommitted: (transactions) => participant.areCommitted(transactions),
    finishAll: (ends) => participant.finishAll(ends),
    ask: refuse,
    parts: (wanted) => participant.parts(wanted),
    resolve: (transaction) => participant.resolve(transaction),
  };
}

test('one that is not committed is given up', async () => {
  const shards = new Shards(3);
  await shards.prepare('a');
  shards.clock.advance(300);
  const reader = must(shards.locks[1], 'it exists').whenReleased(keys.writes);
  const status = { id: 'a', protocol: 'two-phase', state: 'preparing', home: 0, shards: [0, 1, 2] };
  const listed = { ...status, ageMs: 300, waiting: 1 };
  assert.equal(await shards.unfinished.list(), [listed]);
  assert.equal(await shards.unfinished.get('a'), listed);
  assert.is(await shards.unfinished.resolve('a'), 'aborted');
  await reader;
  assert.is(shards.values, 0);
  assert.equal(await shards.unfinished.list(), []);
  assert.is(await shards.unfinished.get('a'), undefined);
  assert.is(await shards.unfinished.resolve('a').catch(codeOf), 'THEMIS_TRANSACTION_ENDED');
});

test('one that is committed is written everywhere', async () => {
  const shards = new Shards(3);
  const home = await shards.prepare('a');
  await home.decide('a', [1, 2], unchecked);
  assert.is((await shards.unfinished.get('a'))?.state, 'committed');
  assert.is(await shards.unfinished.resolve('a'), 'committed');
  assert.is(shards.values, 3);
  assert.equal(await shards.unfinished.list(), []);
});

test('nobody guesses while the shard that decides has no leader', async () => {
  const shards = new Shards(2);
  const home = await shards.prepare('a');
  await home.decide('a', [1], unchecked);
  shards.lost.add(0);
  const away = unfinishedOver(
    async () => new Map([[1, must(shards.participants[1], 'it exists')]]),
  );
  assert.is((await away.get('a'))?.state, 'prepared');
  assert.is(await away.resolve('a').catch(codeOf), 'THEMIS_UNAVAILABLE');
  assert.is(await shards.unfinished.resolve('a').catch(codeOf), 'THEMIS_UNAVAILABLE');
  shards.lost.clear();
  assert.is(await shards.unfinished.resolve('a'), 'committed');
  assert.is(shards.values, 2);
});

test('under three-phase commit a majority ends it', async () => {
  const shards = new Shards(3);
  for (const [rank, shard] of shards.participants.entries()) {
    shard.lock('a', { keys, operations });
    await shard.ask('a', { kind: 'prepare', position: { shards: [0, 1, 2], rank } });
  }
  await shards.participants[2]?.ask('a', { kind: 'attempt', number: 1, verdict: 'commit' });
  const status = { id: 'a', protocol: 'three-phase', state: 'preparing', home: 0 };
  const listed = { ...status, shards: [0, 1, 2], ageMs: 0, waiting: 0 };
  assert.equal(await shards.unfinished.list(), [listed]);
  shards.lost.add(0);
  let outcome = '';
  shards.unfinished.resolve('a').then((ended) => {
    outcome = ended;
  });
  while (outcome === '') {
    await new Promise((resolve) => setImmediate(resolve));
    shards.clock.advance(10);
  }
  assert.equal([outcome, shards.values], ['committed', 2]);
  assert.is((await shards.participants[1]?.parts({ id: 'a' }))?.[0]?.state, 'committed');
  shards.lost.clear();
  while (shards.participants.some(({ open }) => open > 0)) {
    await new Promise((resolve) => setImmediate(resolve));
    shards.clock.advance(500);
  }
  assert.is(shards.values, 3);
});

test('resolve gives up while the shards wait for each other', async () => {
  const clock = new ManualClock();
  const waiting = { parts: async () => [], resolve: () => new Promise<null>(() => undefined) };
  const unfinished = unfinishedOver(async () => new Map([[1, waiting]]), memoryTimers(clock));
  const resolved = unfinished.resolve('a');
  await new Promise(setImmediate);
  clock.advance(12_000);
  assert.is(await resolved.catch(codeOf), 'THEMIS_UNAVAILABLE');
});

test('long lists come in pages, the oldest first', async () => {
  const shards = new Shards(1);
  const [home] = shards.participants;
  for (let i = 0; i < 11_000; i++) {
    const own = { writes: [`${i}`], reads: { keys: [], spans: [] } };
    home?.lock(`t${i}`, { keys: own, operations: [] });
    if (i % 1_000 === 0) shards.clock.advance(1);
  }
  const listed = await shards.unfinished.list();
  assert.is(listed.length, 10_000);
  assert.equal([listed[0]?.id, listed.at(-1)?.id], ['t0', 't9999']);
});

test('thousands that nobody ends are ended a few at a time, whatever one shard does', async () => {
  const shards = new Shards(3);
  const [, , third] = shards.participants;
  const prepared = Array.from({ length: 6_000 }, async (_, i) => {
    const own = { writes: [`${i}`], reads: { keys: [], spans: [] } };
    const part = { home: i % 2, keys: own, operations: [] };
    await third?.prepare(`t${i}`, part, () => undefined);
  });
  await Promise.all(prepared);
  shards.silent.add(1);
  for (let look = 0; look < 5; look++) shards.clock.advance(500);
  while ((third?.open ?? 0) > 3_000) await new Promise((resolve) => setImmediate(resolve));
  assert.is(shards.askedAtOnce, 1_024);
  const left = await shards.unfinished.list();
  assert.ok(
    left.every(({ home }) => home === 1),
    'the others have ended',
  );
});

test('a shard without a leader is asked once at a time, however much waits for it', async () => {
  const shards = new Shards(3);
  const third = must(shards.participants[2], 'it exists');
  const prepared = Array.from({ length: 5_000 }, async (_, i) => {
    const own = { writes: [`${i}`], reads: { keys: [], spans: [] } };
    await third.prepare(`t${i}`, { home: 1, keys: own, operations: [] }, () => undefined);
  });
  await Promise.all(prepared);
  const look = async (): Promise<void> => {
    shards.clock.advance(500);
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
  };
  shards.lost.add(1);
  for (let looks = 0; looks < 7; looks++) await look();
  assert.is(shards.questions, 3, 'the fifth look finds them');
  assert.is(third.open, 5_000);
  shards.lost.clear();
  await look();
  assert.is(third.open, 0);
});

test('a shard that does not answer keeps no key locked at home', async () => {
  const shards = new Shards(2);
  const [home] = shards.participants;
  for (let i = 0; i < 1_000; i++) {
    const own = { writes: [`${i}`], reads: { keys: [], spans: [] } };
    const put = [{ type: 'put', key: Buffer.from(`${i}`), value: Buffer.from('v') }] as const;
    home?.lock(`t${i}`, { keys: own, operations: put });
    await home?.decide(`t${i}`, [1], unchecked);
  }
  shards.silent.add(1);
  for (let look = 0; look < 5; look++) shards.clock.advance(500);
  for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
  assert.ok(shards.locks[0]?.isEmpty, 'home has written all of them');
  assert.is(home?.open, 1_000, 'and keeps them for the other shard');
});

test('many that were left take few writes', async () => {
  const shards = new Shards(2);
  const [home, other] = shards.participants;
  const count = 1_000;
  for (let i = 0; i < count; i++) {
    const own = { writes: [`${i}`], reads: { keys: [], spans: [] } };
    const put = [{ type: 'put', key: Buffer.from(`${i}`), value: Buffer.from('v') }] as const;
    home?.lock(`t${i}`, { keys: own, operations: put });
    const part = { home: 0, keys: own, operations: put };
    await other?.prepare(`t${i}`, part, () => undefined);
    if (i % 2 === 0) await home?.decide(`t${i}`, [1], unchecked);
  }
  const before = shards.writes;
  while (shards.participants.some(({ open }) => open > 0)) {
    shards.clock.advance(500);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.ok(shards.writes - before < count / 50, `${shards.writes - before} writes`);
  for (const written of shards.written) {
    const values = written.filter((one) => one.type === 'put' && one.key.length < 4);
    const keysWritten = values.map((one) => Number(one.key)).sort((a, b) => a - b);
    assert.equal(
      keysWritten,
      Array.from({ length: count / 2 }, (_, i) => 2 * i),
      'what is committed is written once, and nothing else',
    );
  }
  assert.ok(shards.locks.every((locks) => locks.isEmpty));
});

test('many that were left under three-phase commit take few writes, too', async () => {
  const shards = new Shards(3);
  const count = 1_000;
  for (let i = 0; i < count; i++) {
    const own = { writes: [`${i}`], reads: { keys: [], spans: [] } };
    const put = [{ type: 'put', key: Buffer.from(`${i}`), value: Buffer.from('v') }] as const;
    for (const [rank, shard] of shards.participants.entries()) {
      shard.lock(`t${i}`, { keys: own, operations: put });
      await shard.ask(`t${i}`, { kind: 'prepare', position: { shards: [0, 1, 2], rank } });
      if (i % 2 === 1) continue;
      await shard.ask(`t${i}`, { kind: 'attempt', number: 1, verdict: 'commit' });
    }
  }
  const before = shards.writes;
  while (shards.participants.some(({ open }) => open > 0)) {
    shards.clock.advance(500);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.ok(shards.writes - before < count / 20, `${shards.writes - before} writes`);
  for (const written of shards.written) {
    const values = written.filter((one) => one.type === 'put' && one.key.length < 4);
    assert.is(values.length, count / 2, 'what is committed is written once, and nothing else');
  }
  assert.ok(shards.locks.every((locks) => locks.isEmpty));
});

/** Calls to shards over a connection. */
function connected(shards: Shards) {
  const timers = nodeTimers();
  const [near, far] = memoryFramePorts({ defer: setImmediate });
  const find = (shard: number) => commitsOf(must(shards.participants[shard], 'it exists'));
  const handlers = serviceHandlers('commits', find);
  new Answerer(far, {
    timers,
    serve: (method, body) => must(handlers[method], 'there is such a call')(body),
    ended: () => undefined,
  });
  const caller = new Caller(near, { timers, keepAlive: () => () => undefined });
  const commitsAt = (shard: number) =>
    proxyOf(
      'commits',
      atShard(async (work) => work(caller), shard),
    );
  return { caller, commitsAt };
}

test('several transactions end in one call', async () => {
  const shards = new Shards(1);
  const [home] = shards.participants;
  const { caller, commitsAt } = connected(shards);
  for (const name of ['a', 'b', 'c']) {
    const own = { writes: [name], reads: { keys: [], spans: [] } };
    home?.lock(name, { keys: own, operations });
  }
  await home?.decide('b', [1], unchecked);
  const commits = commitsAt(0);
  assert.equal(await commits.areCommitted(['a', 'b', 'c', 'd']), [false, true, false, false]);
  assert.equal(await commits.areStaged(['a', 'b']), [false, false]);
  await commits.finishAll(['a', 'b'].map((transaction) => ({ transaction, isCommitted: true })));
  assert.is(shards.values, 1);
  caller.close();
});

test('a connection gives the same answers', async () => {
  const shards = new Shards(2);
  const { caller, commitsAt } = connected(shards);
  const remote = unfinishedOver(
    async () => new Map([0, 1].map((shard) => [shard, commitsAt(shard)])),
  );
  await shards.prepare('a');
  assert.equal(await remote.list(), await shards.unfinished.list());
  assert.equal(await remote.get('a'), await shards.unfinished.get('a'));
  assert.is(await remote.resolve('a'), 'aborted');
  assert.is(await remote.resolve('a').catch(codeOf), 'THEMIS_TRANSACTION_ENDED');
  caller.close();
});

test.run();
