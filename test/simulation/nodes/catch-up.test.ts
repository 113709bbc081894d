/** A node that has missed writes gets them from the log on disk, or by one copy of the tables. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { must } from '../../../src/runtime/base/index.js';
import { location } from '../engine/engine-disk.js';
import { DirectedCluster } from './directed-cluster.js';
import type { SimMachine } from './sim-machine.js';
import { whyNotWhole } from './whole-nodes.js';

const keys = 240;
const valueBytes = 3_000;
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
    for (let batch = 0; batch < batchesBefore; batch++) cluster.wait(this.write(10));
    const groups = must(cluster.leaderOf(1).node, 'it runs').status().groups.slice(1);
    this.shard = must(groups.toSorted((a, b) => b.committed - a.committed)[0], 'a shard').group;
    this.leader = cluster.leaderOf(this.shard);
    const others = cluster.machines.filter((one) => one !== this.leader);
    [this.absent, this.other] = others as [SimMachine, SimMachine];
    this.absent.end('killed');
    for (let batch = 0; batch < batchesMissed; batch++) cluster.wait(this.write(10));
    for (const { address } of [this.leader, this.other]) {
      cluster.land.delay(address, this.absent.address, linkMs);
    }
  }

  write(count: number): Promise<void> {
    const puts = Array.from({ length: count }, () => {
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

  restart(machine: SimMachine, how: 'killed' | 'power', downMs: number): void {
    for (const event of machine.events) this.#events.add(event);
    machine.end(how);
    this.cluster.pass(downMs);
    machine.start();
  }

  count(name: string): number {
    const all = new Set([...this.#events, ...this.cluster.machines.flatMap((one) => one.events)]);
    return [...all].filter(({ event, details }) => event === name && details.shard === this.shard)
      .length;
  }

  /** Ends when the replicas are equal, and no file of a copy is left. */
  finish(): void {
    const { machines, run } = this.cluster;
    run.until(60_000, 'all have everything', () => whyNotWhole(machines));
    this.cluster.pass(2_000);
    const folder = `${location}/shards/group-${this.shard}`;
    const [first, ...others] = machines.map(({ disk }) => {
      const copies = `${folder}/snapshots/copies`;
      assert.deepEqual(disk.files.stat(copies) ? disk.files.list(copies) : [], []);
      const entries = disk.stores.entries(`${folder}/state`).filter(([key]) => key[0] !== 0xff);
      return entries.map((entry) => Buffer.concat(entry).toString('latin1'));
    });
    assert.ok(must(first, 'a state').length >= keys);
    for (const state of others) assert.deepEqual(state, first);
  }
}

test('entries that have left the memory of the leader come from its disk', () =>
  DirectedCluster.with(1, (cluster) => {
    const absence = new Absence(cluster, 20, 22);
    const { leader, absent, shard } = absence;
    const stored = must(leader.replicaOf(shard), 'it leads').storedBy(absent.number);
    assert.ok(must(leader.replicaOf(shard), 'it leads').firstIndex > stored + 1, 'they have left');
    absent.start();
    absence.finish();
    assert.equal(absence.count('copy started'), 0);
  }));

test('one copy suffices although the log is replaced while it travels', () =>
  DirectedCluster.with(2, (cluster) => {
    const absence = new Absence(cluster, 4, 70);
    absence.absent.start();
    absence.until('the copy runs', () => absence.arrived.length > 0);
    // More than the leader keeps without a hold.
    for (let batch = 0; batch < 70; batch++) cluster.wait(absence.write(10));
    assert.ok(absence.arrived.length > 0, 'the copy still runs');
    absence.finish();
    assert.equal(absence.count('copy started'), 1);
  }));

for (const how of ['killed', 'power'] as const) {
  test(`a copy goes on where it was when its receiver is gone: ${how}`, () =>
    DirectedCluster.with(3, (cluster) => {
      const absence = new Absence(cluster, 4, 70);
      absence.absent.start();
      absence.until('half has arrived', () => absence.arrived.length >= 20);
      absence.restart(absence.absent, how, 3_000);
      // A power cut may take the names of files.
      let kept = absence.arrived.length;
      absence.until('it goes on', () => {
        assert.ok(absence.arrived.length >= kept, 'no file is discarded');
        kept = absence.arrived.length;
        return kept >= 30;
      });
      absence.finish();
      assert.equal(absence.count('copy started'), 1);
    }));
}

test('a leader that is killed finishes its copy as a follower', () =>
  DirectedCluster.with(5, (cluster) => {
    const absence = new Absence(cluster, 4, 70);
    absence.absent.start();
    absence.until('most has arrived', () => absence.arrived.length >= 30);
    absence.restart(absence.leader, 'killed', 1_200);
    assert.equal(cluster.leaderOf(absence.shard), absence.other);
    absence.until('it goes on', () => {
      assert.ok(absence.arrived.length >= 30, 'no file is discarded');
      return absence.arrived.length >= 36;
    });
    absence.finish();
  }));

test('a table that is damaged at its source is not installed', () =>
  DirectedCluster.with(6, (cluster) => {
    const absence = new Absence(cluster, 4, 70);
    const { leader, absent, shard } = absence;
    absent.start();
    absence.until('the copy runs', () => absence.arrived.length > 0);
    const copy = `${location}/shards/group-${shard}/snapshots/copies/${absent.number}`;
    const file = leader.disk.files.open(`${copy}/000009.ldb`, { access: 'read-write' });
    file.write(Buffer.from('rot'), 0, 3, 100);
    file.close();
    absence.finish();
    assert.deepEqual([absence.count('copy failed'), absence.count('copy started')], [1, 2]);
  }));

test.run();
