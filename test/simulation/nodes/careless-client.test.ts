/** A client that skips the checks of the API harms no shard, and health names a stuck commit. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { receiptKey } from '../../../src/protocols/transaction/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { reservedKeysStart } from '../../../src/storage/state/index.ts';
import type { ShardService } from '../../../src/store/contract/index.ts';
import { DirectedCluster } from './directed-cluster.ts';

const denied = 'THEMIS_PERMISSION_DENIED';
const reserved = (name: string) => Buffer.concat([reservedKeysStart, Buffer.from(name)]);
const reads = { tracked: null };
const strayPart = { home: 99, reads, operations: [], ticket: null };
const junkKeys = [
  ...['territory', 'transaction/a', 'version-floor', 'version-runs', 'writer-ballot', 'unknown'],
  ...['local/restore', 'local/lineage', 'local/owner/a', 'lease/r{a}a', 'write-history/a/1'],
].map(reserved);

test('junk under a reserved key is refused on every route, and the shards restart', () =>
  DirectedCluster.with(1, (cluster) => {
    const store = must(cluster.client.store, 'it is connected');
    const outcomeOf = (call: Promise<unknown>) => cluster.wait(call.then(() => 'served', codeOf));
    const atLeader = (call: (service: ShardService) => Promise<unknown>) => {
      return outcomeOf(store.routeTo(1).leader.call(call));
    };
    cluster.wait(cluster.db.put('order', 'paid'));
    for (const key of [...junkKeys, receiptKey('a')]) {
      for (const value of [Buffer.of(1), Buffer.from('{}'), Buffer.alloc(32, 0xff)]) {
        const put = { type: 'put', key, value } as const;
        const others = [...'abcd'].map((one) => ({ ...put, key: Buffer.from(one) }));
        const outcomes = [
          outcomeOf(store.write([put])),
          outcomeOf(store.write([put, ...others])),
          outcomeOf(store.commands.run({ plan: () => [put], wantsVersion: true })),
        ];
        assert.deepEqual(outcomes, [denied, denied, denied], `${key.subarray(16)}`);
      }
    }
    const floor = reserved('version-floor');
    assert.equal(outcomeOf(store.write([{ type: 'del', key: floor }])), denied);
    for (const what of [{}, { gte: floor, lte: floor }, [floor]]) {
      assert.equal(
        atLeader(async (service) => service.clear(await service.mark(), what)),
        denied,
      );
    }
    assert.equal(
      atLeader(({ commits }) => commits.prepare('stray', strayPart)),
      denied,
    );
    for (const machine of cluster.machines) machine.end('killed');
    for (const machine of cluster.machines) machine.start();
    cluster.whenWhole();
    assert.deepEqual(cluster.wait(cluster.db.iterator().all()), [['order', 'paid']]);
  }));

test('a commit that does not end is a finding until it ends', () =>
  DirectedCluster.with(1, (cluster) => {
    const node = cluster.leaderOf(1).node as NodeProcess;
    const findings = () => cluster.wait(node.health()).findings.join(' ');
    const { calls } = node.store().routeTo(1);
    cluster.wait(calls.prepare('stray', strayPart));
    cluster.pass(limits.stuckCommitMs - 5_000);
    assert.equal(findings(), '');
    cluster.pass(5_000);
    assert.match(findings(), /^A commit in shard 1 has been unfinished for over 30 s/);
    const ages = must(node.engine, 'it runs').node.commitAges.filter(({ ms }) => ms > 0);
    assert.deepEqual(
      ages.map(({ group, ms }) => [group, Math.floor(ms / 1000)]),
      [[1, 30]],
    );
    cluster.wait(calls.finishAll([{ transaction: 'stray', isCommitted: false }]));
    assert.equal(findings(), '');
  }));

test.run();
