/** Replicas that have lost blocks repair each other, beside writes and under further faults. */
// long: a simulated cluster for each seed
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { codeOf, MiB, messageOf, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { location } from '../engine/engine-disk.ts';
import { testProbes } from '../probe-table.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';
import { whyNotWhole } from './whole-nodes.ts';

const keys = 240;
/** Only every third key is written after the damage, so the others must come from a peer. */
const writtenEvery = 3;
const folder = `${location}/shards/group-1`;
const keyAt = (number: number): string => `key-${String(number).padStart(3, '0')}`;

class DamagedShard {
  readonly cluster: DirectedCluster;
  readonly draw: RandomStream;
  /** The values that each key may have; several after a write without an answer. */
  readonly #possible = new Map<string, (string | undefined)[]>();
  #writes = 0;

  /** Writes so much that the log no longer has its first entries. */
  constructor(cluster: DirectedCluster) {
    this.cluster = cluster;
    this.draw = cluster.run.random.stream('damage');
    for (let batch = 0; batch < 60; batch++) {
      const puts = Array.from({ length: 17 }, () => {
        const key = keyAt(this.#writes % keys);
        const value = `${this.#writes++}`.padEnd(3_000);
        this.#possible.set(key, [value]);
        return { type: 'put', key, value } as const;
      });
      cluster.wait(cluster.db.batch(puts));
    }
    cluster.pass(1_000);
  }

  /** The snapshots go too, since a linked one would share the block. */
  lose({ disk, healing }: SimMachine, first: number, last: number): void {
    healing.suffered('state');
    for (const name of disk.files.list(`${folder}/snapshots`)) {
      disk.remove(`${folder}/snapshots/${name}`);
    }
    disk.stores.loseBlock(`${folder}/state`, Buffer.from(keyAt(first)), Buffer.from(keyAt(last)));
  }

  async writeAndRead(): Promise<void> {
    const { db } = this.cluster;
    const key = keyAt(writtenEvery * this.draw.below(keys / writtenEvery));
    const value = this.draw.chance(0.3) ? undefined : `${this.#writes++}`;
    this.#possible.get(key)?.push(value);
    await (value === undefined ? db.del(key) : db.put(key, value)).then(
      () => this.#possible.set(key, [value]),
      (error: unknown) => assert.match(String(codeOf(error)), /UNAVAILABLE|OUTCOME_UNKNOWN/),
    );
    await this.read(this.draw.below(keys));
  }

  /** Returns the code of the error, if any. Throws at a wrong value. */
  read(number: number): Promise<unknown> {
    const key = keyAt(number);
    const check = (value?: string) =>
      assert.ok(this.#possible.get(key)?.includes(value), `${key} is right`);
    return this.cluster.db.get(key).then(check, codeOf);
  }

  get unreadable(): number[] {
    const numbers = Array.from({ length: keys }, (_, number) => number);
    const codes = this.cluster.wait(Promise.all(numbers.map((number) => this.read(number))));
    return numbers.filter((number) => codes[number] !== undefined);
  }

  /** Health and the error of the key 50 name the awaited nodes, and nothing announces a loss. */
  assertNoLoss(awaited: readonly SimMachine[]): void {
    const { cluster } = this;
    const { findings, verdict } = cluster.wait(cluster.db.health());
    const [outage = ''] = findings.filter((one) => /cannot be read yet/.test(one));
    const named = outage.replace(/.*waits for/, '').match(/\d/g);
    const nodes = awaited.map(({ node }) => node?.status().node);
    assert.deepEqual([verdict, named?.length], ['failed', awaited.length], `${findings}`);
    for (const node of nodes) assert.ok(node === undefined || named?.includes(`${node}`));
    const refusal = cluster.wait(cluster.db.get(keyAt(50)).catch(messageOf));
    assert.match(`${refusal}`, /repair waits for other replicas/);
    assert.doesNotMatch(`${findings} ${refusal}`, /accept-loss|No replica can give|lost keys/);
    assert.ok(!this.events.includes('ranges lost'));
  }

  get events(): string[] {
    return this.cluster.machines.flatMap(({ events }) => events.map(({ event }) => event));
  }

  assertWhole(): void {
    const { cluster } = this;
    cluster.pass(2 * limits.rangePatienceMs);
    cluster.run.until(60_000, 'all have everything', () => whyNotWhole(cluster.machines));
    assert.deepEqual(this.unreadable, []);
    const [first, ...others] = cluster.machines.map(({ disk }) => {
      const entries = disk.stores.entries(`${folder}/state`).filter(([key]) => key[0] !== 0xff);
      return entries.map((entry) => Buffer.concat(entry).toString('latin1'));
    });
    for (const state of others) assert.deepEqual(state, first);
  }
}

/** Every fourth seed has no tables, and so nothing to salvage. */
function withShard(
  seed: number,
  script: (shard: DamagedShard) => void,
  engine = {},
  layout = {},
): Promise<void> {
  const run = (cluster: DirectedCluster) => script(new DamagedShard(cluster));
  return DirectedCluster.with(4 * seed + 1, run, engine, { layout: { shards: 1, ...layout } });
}

const seeds = Number(process.argv[2]) || 6;

for (let seed = 0; seed < seeds; seed++) {
  test(`one sound copy of each key suffices, over power cuts and cut links: ${seed}`, () =>
    withShard(seed, (shard) => {
      const { cluster, draw } = shard;
      const anyMachine = () => must(cluster.machines[draw.below(3)], 'there are three');
      const stop = cluster.repeat(1, () => shard.writeAndRead());
      // Each range overlaps the next one.
      for (const [at, machine] of cluster.machines.entries()) {
        shard.lose(machine, 70 * at + draw.below(10), 70 * at + 85 + draw.below(10));
        cluster.pass(draw.below(30));
      }
      for (let fault = 0; fault < 4; fault++) {
        cluster.pass(draw.below(150));
        const victim = anyMachine();
        const isCut = draw.chance(0.3);
        if (isCut) cluster.land.cut(victim.address, anyMachine().address);
        else victim.end('power');
        cluster.pass(draw.below(500));
        if (isCut) cluster.land.heal();
        else victim.start();
      }
      cluster.pass(2_000);
      stop();
      shard.assertWhole();
    }));
}

test('a range fails while its only copy is down, and returns with it', () =>
  withShard(0, (shard) => {
    const { cluster } = shard;
    const [first, second, absent] = cluster.machines as [SimMachine, SimMachine, SimMachine];
    absent.end('killed');
    shard.lose(first, 10, 52);
    shard.lose(second, 50, 90);
    cluster.wait(cluster.db.put('other', 'meets the damage'));
    cluster.pass(3 * limits.rangePatienceMs);
    assert.deepEqual(shard.unreadable, [50, 51, 52]);
    shard.assertNoLoss([absent]);
    cluster.wait(cluster.db.put('other', 'is written meanwhile'));
    absent.start();
    shard.assertWhole();
  }));

test('no loss is announced while the peers restore themselves, and health shows each step', () =>
  withShard(0, (shard) => {
    const { cluster } = shard;
    const [damaged, ...peers] = cluster.machines as [SimMachine, SimMachine, SimMachine];
    const noMemory = new ThemisError('THEMIS_RESOURCES_EXHAUSTED', 'as simulated');
    for (const { disk } of peers) disk.failState(`${folder}/state`, noMemory, false);
    shard.lose(damaged, 50, 52);
    cluster.wait(cluster.db.put('other', 'meets the damage'));
    cluster.pass(3 * limits.rangePatienceMs);
    shard.assertNoLoss(peers);
    const { activities } = cluster.wait(cluster.db.health());
    assert.deepEqual(
      activities.map(({ sentence, total }) => [sentence.replace(/\d/, 'N'), total]),
      peers.map(() => ['Node N restores its state of shard 1 from its own files.', null]),
    );
    for (const { disk } of peers) disk.mend();
    shard.assertWhole();
  }));

for (const count of [1, 3]) {
  const source = count === 1 ? 'from a peer' : 'from its log, if no peer has it';
  test(`a replica that still has its whole log takes a damaged range ${source}`, () => {
    const script = (shard: DamagedShard): void => {
      const { cluster } = shard;
      for (const machine of cluster.machines.slice(0, count)) shard.lose(machine, 50, 52);
      cluster.wait(cluster.db.put('other', 'meets the damage'));
      shard.assertWhole();
      const repairs = shard.events.filter((event) => /^ranges|^copy/.test(event));
      // The first to replay its log gives the range to the others.
      const fetches = count === 1 ? 1 : Math.min(repairs.length, count - 1);
      assert.deepEqual(repairs, Array(fetches).fill('ranges fetched'));
    };
    return withShard(0, script, {}, { snapshotLogBytes: 64 * MiB });
  });
}

test('a shard that every node has lost after a split keeps its slots', () => {
  const script = (shard: DamagedShard): void => {
    const { cluster } = shard;
    cluster.wait(cluster.change({ kind: 'split', shard: 1 }));
    cluster.pass(5_000);
    // Each shard gets some of these keys, and takes snapshots.
    const fillers = Array.from({ length: 16 }, (_, at) => `${at} fills`);
    for (const key of Array(12).fill(fillers).flat()) {
      cluster.wait(cluster.db.put(key, 'x'.repeat(40_000)));
    }
    cluster.pass(1_000);
    assert.equal(cluster.wait(cluster.db.health()).groups.length, 3);
    for (const machine of cluster.machines) {
      machine.end('killed');
      machine.healing.suffered('state');
      machine.disk.remove(folder);
    }
    for (const machine of cluster.machines) machine.start();
    cluster.run.until(60_000, 'all have everything', () => whyNotWhole(cluster.machines));
    const all = Array.from({ length: keys }, (_, number) => keyAt(number));
    const kept = cluster.wait(cluster.db.hasMany(all)).filter(Boolean).length;
    assert.ok(kept > keys / 4 && kept < keys, `the other shard has ${kept} of the keys`);
    cluster.wait(cluster.db.batch(all.map((key) => ({ type: 'put', key, value: 'anew' }))));
    assert.deepEqual(cluster.wait(cluster.db.keys({ gt: 'key', lt: 'l' }).all()), all);
  };
  return withShard(0, script, { recovery: 'accept-loss' });
});

test('accept-loss does not wait for a replica that the log no longer continues', () => {
  const script = (shard: DamagedShard): void => {
    const { cluster } = shard;
    const [absent, ...damaged] = cluster.machines as [SimMachine, SimMachine, SimMachine];
    absent.end('killed');
    for (let put = 0; put < 100; put++) cluster.wait(cluster.db.put('other', 'x'.repeat(40_000)));
    cluster.pass(1_000);
    for (const machine of damaged) {
      machine.end('killed');
      shard.lose(machine, 50, 52);
    }
    for (const machine of cluster.machines) machine.start();
    cluster.run.until(60_000, 'all have everything', () => whyNotWhole(cluster.machines));
    const found = cluster.wait(cluster.db.hasMany([49, 50, 52, 53].map(keyAt)));
    assert.deepEqual(found, [true, false, false, true]);
  };
  return withShard(0, script, { recovery: 'accept-loss' });
});

test('two replicas without a state keep voting, and catch up from their own logs', () =>
  withShard(0, (shard) => {
    const { cluster } = shard;
    const leader = cluster.leaderOf(1);
    const followers = cluster.machines.filter((one) => one !== leader);
    const noMemory = new ThemisError('THEMIS_RESOURCES_EXHAUSTED', 'as simulated');
    for (const { disk } of followers) disk.failState(`${folder}/state`, noMemory, false);
    // More than their memory keeps.
    for (let put = 0; put < 100; put++) cluster.wait(cluster.db.put('other', 'x'.repeat(40_000)));
    const { verdict, mayFail } = cluster.wait(cluster.db.health());
    assert.deepEqual([verdict, mayFail], ['degraded', 0]);
    for (const { disk } of followers) disk.mend();
    shard.assertWhole();
    assert.ok(!leader.events.some(({ event }) => event === 'copy started'));
  }));

test('the damaged files go a day after the repair', () =>
  withShard(0, (shard) => {
    const { cluster } = shard;
    // The first check finds no files.
    cluster.pass(limits.asideCheckMs);
    const machine = cluster.leaderOf(1);
    shard.lose(machine, 10, 20);
    cluster.wait(cluster.db.put('other', 'meets the damage'));
    const isKeptAfter = (ms: number): boolean => {
      for (const { clock } of cluster.machines) clock?.stepWall(ms);
      cluster.pass(limits.asideCheckMs);
      return machine.disk.stores.exists(`${folder}/state.broken`);
    };
    const steps = [0, 0.9 * limits.asideKeptMs, 0.1 * limits.asideKeptMs];
    assert.deepEqual(steps.map(isKeptAfter), [true, true, false]);
  }));

test('idle nodes start no compute thread, with or without damaged files', () =>
  DirectedCluster.with(1, (cluster) => {
    const tasksWithin = (minutes: number): string[] => {
      cluster.pass(minutes * 60_000);
      return cluster.machines.flatMap((machine) => machine.takeTasks());
    };
    cluster.leaderOf(1).disk.files.makeDirectory(`${folder}/aside`);
    assert.ok(tasksWithin(2).includes('expire-aside'));
    assert.deepEqual(tasksWithin(5), []);
  }));

testProbes(test, import.meta.url);
test.run();
