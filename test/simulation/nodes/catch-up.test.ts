/** A node that has missed writes gets them from the log on disk, or by one copy of the tables. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { must } from '../../../src/runtime/base/index.ts';
import { location } from '../engine/engine-disk.ts';
import { testProbes } from '../probe-table.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';
import { whyNotWhole } from './whole-nodes.ts';

const keys = 240;
const valueBytes = 3_000;
/** A batch fills a segment. The history has 16 segments, and a snapshot follows every 20. */
const batchPuts = 17;
/** Each table takes a round trip, so a copy takes seconds. */
const linkMs = 60;

/** One shard gets all writes, while a follower of it is down. */
class Absence {
  readonly cluster: DirectedCluster;
  readonly shard: number;
  readonly leader: SimMachine;
  readonly absent: SimMachine;
  readonly other: SimMachine;
  /** Of all processes that have ended or run. */
  readonly #events = new Set<SimMachine['events'][number]>();
  #written = 0;

  constructor(cluster: DirectedCluster, batchesBefore: number, batchesMissed: number) {
    this.cluster = cluster;
    for (let batch = 0; batch < batchesBefore; batch++) cluster.wait(this.write());
    const groups = must(cluster.leaderOf(1).node, 'it runs').status().groups.slice(1);
    this.shard = must(groups.toSorted((a, b) => b.committed - a.committed)[0], 'a shard').group;
    this.leader = cluster.leaderOf(this.shard);
    const others = cluster.machines.filter((one) => one !== this.leader);
    [this.absent, this.other] = others as [SimMachine, SimMachine];
    this.absent.end('killed');
    for (let batch = 0; batch < batchesMissed; batch++) cluster.wait(this.write());
    for (const { address } of [this.leader, this.other]) {
      cluster.land.delay(address, this.absent.address, linkMs);
    }
  }

  write(): Promise<void> {
    const puts = Array.from({ length: batchPuts }, () => {
      const value = `${this.#written}`.padEnd(valueBytes);
      return { type: 'put', key: `{one}${this.#written++ % keys}`, value } as const;
    });
    return this.cluster.db.batch(puts);
  }

  /** The verified files of the copy that is arriving. */
  get arrived(): string[] {
    const { files } = this.absent.disk;
    const folder = `${location}/shards/group-${this.shard}/snapshots/copies/incoming`;
    return files.stat(folder) ? files.list(folder).filter((name) => name.endsWith('.ldb')) : [];
  }

  until(what: string, holds: () => boolean): void {
    this.cluster.run.until(60_000, what, () => (holds() ? null : 'not yet'));
  }

  goesOnTo(files: number): void {
    const kept = this.arrived.length;
    this.until('the copy goes on', () => {
      assert.ok(this.arrived.length >= kept, 'no file is discarded');
      return this.arrived.length >= files;
    });
  }

  restart(machine: SimMachine, how: 'killed' | 'power', downMs: number): void {
    for (const event of machine.events) this.#events.add(event);
    machine.end(how);
    this.cluster.pass(downMs);
    machine.start();
  }

  count(name: string): number {
    const all = new Set([...this.#events, ...this.cluster.machines.flatMap((one) => one.events)]);
    return [...all].filter(
      ({ event, details }) => event === name && details['shard'] === this.shard,
    ).length;
  }

  /** Ends when the replicas are equal, and no file of a copy or of the old state is left. */
  finish(damaged?: SimMachine): void {
    const { machines, run } = this.cluster;
    run.until(60_000, 'all have everything', () => whyNotWhole(machines));
    this.cluster.pass(2_000);
    const folder = `${location}/shards/group-${this.shard}`;
    const [first, ...others] = machines.map(({ disk }) => {
      const copies = `${folder}/snapshots/copies`;
      assert.deepEqual(disk.files.stat(copies) ? disk.files.list(copies) : [], []);
      const hasBroken = disk !== damaged?.disk && disk.stores.exists(`${folder}/state.broken`);
      assert.ok(!hasBroken, 'no outdated state is kept');
      const entries = disk.stores.entries(`${folder}/state`).filter(([key]) => key[0] !== 0xff);
      return entries.map((entry) => Buffer.concat(entry).toString('latin1'));
    });
    assert.ok(must(first, 'a state').length >= keys);
    for (const state of others) assert.deepEqual(state, first);
  }
}

test('entries that have left the memory of the leader come from its disk', () =>
  DirectedCluster.with(1, (cluster) => {
    const absence = new Absence(cluster, 12, 12);
    const { leader, absent, shard } = absence;
    const stored = must(leader.replicaOf(shard), 'it leads').storedBy(absent.number);
    assert.ok(must(leader.replicaOf(shard), 'it leads').firstIndex > stored + 1, 'they have left');
    absent.start();
    absence.finish();
    assert.equal(absence.count('copy started'), 0);
  }));

test('one copy suffices under writes, over a kill and a power cut of its receiver', () =>
  DirectedCluster.with(2, (cluster) => {
    const absence = new Absence(cluster, 2, 30);
    absence.absent.start();
    absence.until('the copy runs', () => absence.arrived.length > 0);
    // More than the leader keeps unless it retains history.
    for (let batch = 0; batch < 28; batch++) cluster.wait(absence.write());
    absence.goesOnTo(20);
    absence.restart(absence.absent, 'killed', 1_000);
    absence.goesOnTo(26);
    absence.restart(absence.absent, 'power', 1_000);
    absence.goesOnTo(34);
    absence.finish();
    assert.equal(absence.count('copy started'), 1);
  }));

test('a damaged table restarts a copy, and a killed leader finishes it as a follower', () =>
  DirectedCluster.with(7, (cluster) => {
    const absence = new Absence(cluster, 2, 30);
    const { leader, absent, other, shard } = absence;
    absent.start();
    absence.until('the copy runs', () => absence.arrived.length > 0);
    const copy = `${location}/shards/group-${shard}/snapshots/copies/${absent.number}`;
    const file = leader.disk.files.open(`${copy}/000009.ldb`, { access: 'read-write' });
    file.write(Buffer.from('rot'), 0, 3, 100);
    file.close();
    absence.until('most has arrived', () => absence.arrived.length >= 30);
    assert.deepEqual([absence.count('copy failed'), absence.count('copy started')], [1, 2]);
    const { unit, done, total, attempt, secondsLeft } = must(leader.copies[0], 'it is reported');
    assert.deepEqual([unit, attempt, secondsLeft], ['bytes', 2, 1]);
    assert.ok(done > 0.7 * total && done < total, `${done} of ${total}`);
    absence.restart(leader, 'killed', 1_200);
    absence.goesOnTo(36);
    assert.equal(cluster.leaderOf(shard).number, other.number, 'the seed hands nothing back yet');
    absence.finish();
  }));

/** The sender is killed when half of its tables have arrived. */
function withoutSender(cluster: DirectedCluster): Absence {
  const absence = new Absence(cluster, 2, 30);
  absence.absent.start();
  absence.until('half has arrived', () => absence.arrived.length >= 20);
  absence.leader.end('killed');
  return absence;
}

test('a copy whose sender stays away takes only the rest from another replica', () =>
  DirectedCluster.with(6, (cluster) => {
    const absence = withoutSender(cluster);
    const { leader, absent } = absence;
    absence.until('it continues', () => absence.count('copy continued') === 1);
    const { done, total } = must(absent.copies[0], 'it is reported');
    assert.ok(done > 0.4 * total && done < total, `${done} of ${total}`);
    cluster.wait(absence.write());
    assert.equal(absence.count('ranges fetched'), 0, 'it votes before it has the rest');
    absence.until('it has the rest', () => absent.copies.length === 0);
    const fetched = absent.events.filter(({ event }) => event === 'ranges fetched');
    const bytes = fetched.reduce((sum, { details }) => sum + Number(details['bytes']), 0);
    assert.ok(bytes > 0 && bytes < 0.6 * keys * valueBytes, `${bytes} bytes`);
    leader.start();
    absence.finish();
  }));

for (const afterMs of [0, 3, 600]) {
  test(`such a copy survives a power cut ${afterMs} ms after it has adopted its tables`, () =>
    DirectedCluster.with(7 + afterMs, (cluster) => {
      const absence = withoutSender(cluster);
      absence.until('it adopts', () => absence.arrived.length === 0);
      cluster.pass(afterMs);
      absence.restart(absence.absent, 'power', 100);
      cluster.pass(3_000);
      cluster.wait(absence.write());
      absence.leader.start();
      absence.finish();
    }));
}

test('a learner with such a copy becomes a voter only when it has the rest', () =>
  DirectedCluster.with(11, (cluster) => {
    const absence = new Absence(cluster, 40, 2);
    const { leader, absent, other, shard } = absence;
    absent.retire();
    absent.start();
    absence.until('half has arrived', () => absence.arrived.length >= 20);
    leader.end('killed');
    leader.disk.files.removeTree(`${location}/shards/group-${shard}/snapshots/copies`);
    cluster.pass(1_200);
    leader.start();
    absence.until('it continues', () => absence.count('copy continued') === 1);
    const members = () => other.replicaOf(shard)?.membership.members ?? [];
    absence.until('it votes', () => members().every(({ role }) => role === 'voter'));
    assert.deepEqual(absent.copies, []);
    absence.finish();
  }));

test('a wrong record is not copied, and its source is repaired', () =>
  DirectedCluster.with(9, (cluster) => {
    const absence = new Absence(cluster, 2, 30);
    // The cleanup after the writes reads the state, and would find the record before the copy does.
    cluster.pass(2_000);
    const state = `${location}/shards/group-${absence.shard}/state`;
    absence.leader.healing.suffered('state');
    const flip = (record: Uint8Array) => record.fill(1, 100, 101);
    assert.ok(absence.leader.disk.stores.damage(state, Buffer.from('{one}100'), flip));
    absence.absent.start();
    absence.until('the copy fails', () => absence.count('copy failed') === 1);
    absence.finish(absence.leader);
  }));

test('a node whose folder of copies is unusable starts, and its stalled copy is reported', () =>
  DirectedCluster.with(3, (cluster) => {
    const absence = new Absence(cluster, 2, 30);
    const { leader, absent, shard } = absence;
    const copies = `${location}/shards/group-${shard}/snapshots/copies`;
    absent.disk.files.open(copies, { access: 'read-write', create: true }).close();
    absent.start();
    absence.until('the copy stalls', () => (leader.copies[0]?.stalledSeconds ?? 0) >= 10);
    assert.ok(absent.events.some(({ event }) => event === 'copy failed'));
    absent.disk.files.unlink(copies);
    absence.finish();
  }));

testProbes(test, import.meta.url);
test.run();
