/**
 * Any damage to the logs and states of the nodes: an open has every acknowledged write or is
 * refused, and an unsafe recovery leaves a store that works.
 * THEMIS_TEST_SEED is the first seed, THEMIS_FUZZ_RUNS their number.
 */
// virtual-time: replicas in memory, whose random numbers each seed sets anew
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { type Attempt, defaultBudget } from '../../../../src/protocols/transaction/index.ts';
import { codeOf, KiB, messageOf } from '../../../../src/runtime/base/index.ts';
import {
  keepProcessAlive,
  readWhole,
  seededRandom,
  writeWhole,
} from '../../../../src/runtime/io/index.ts';
import { deadline, pass, reseed } from '../../../fixtures/virtual-runtime.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openWithMovingStates,
} from '../../../worlds/embedded.ts';
import { transferLeader } from './transfer-leader.ts';

const harms = ['none', 'flip', 'flip', 'flip', 'zeros', 'file'] as const;

interface NodeDamage {
  readonly harm: (typeof harms)[number];
  /** The put whose record is hit. */
  readonly put: number;
  readonly hasState: boolean;
}

interface Plan {
  /** Puts after which a snapshot is taken, and the store is opened again; -1 for never. */
  readonly snapshotAt: number;
  readonly reopenAt: number;
  readonly isCrashed: boolean;
  readonly nodes: readonly NodeDamage[];
}

const puts = 24;
const keyOf = (put: number) => bytes(`key-${put}.`);
const valueAt = (put: number) => Buffer.alloc(200, `value-${put}.`);
const all = Array.from({ length: puts }, (_, put) => put);

function planOf(seed: number): Plan {
  const random = seededRandom(seed).stream('plan');
  const below = (count: number) => random.u32() % count;
  const damage = (): NodeDamage => {
    return { harm: harms[below(harms.length)] ?? 'none', put: below(puts), hasState: below(4) < 1 };
  };
  const common = damage();
  const length = [1, 3, 3, 3, 5][below(5)] ?? 3;
  const nodes = Array.from({ length }, () => {
    return [common, { ...damage(), put: common.put }, damage()][below(3)] ?? common;
  });
  const [snapshotAt = -1, reopenAt = -1] = [0, 1].map(() => (below(3) < 1 ? below(puts) : -1));
  return { snapshotAt, reopenAt, isCrashed: below(2) < 1, nodes };
}

function openWith({ nodes }: Plan, disk: ClusterDisk, isUnsafe = false): Promise<ClusterStore> {
  const recovery = isUnsafe ? ({ recovery: 'unsafe-recover' } as const) : {};
  const options = { replicas: nodes.length, segmentBytes: 64 * KiB, ...recovery };
  return openWithMovingStates(disk, clusterOptions(options));
}

/** Closes the store, and returns what a crash just before would have left, or the close. */
async function ended(store: ClusterStore, disk: ClusterDisk, isCrashed: boolean) {
  const left = isCrashed
    ? { fileSystem: disk.fileSystem.crash('keep-all'), stores: disk.stores.crashed(() => 0) }
    : disk;
  await store.close();
  return left;
}

function damageNode({ fileSystem, stores }: ClusterDisk, node: number, damage: NodeDamage): void {
  const folder = `/cluster/node-${node}`;
  if (!damage.hasState) stores.remove(`${folder}/shards/group-1/state`);
  for (const name of fileSystem.list(`${folder}/log`).filter((one) => one.endsWith('.wal'))) {
    const path = `${folder}/log/${name}`;
    const file = fileSystem.open(path, { access: 'read-write' });
    const contents = Buffer.alloc(file.size());
    readWhole(file, contents, contents.length, 0);
    const at = contents.indexOf(keyOf(damage.put));
    if (at >= 0 && damage.harm === 'zeros') {
      writeWhole(file, contents.fill(0, at), contents.length, 0);
    }
    file.close();
    if (at >= 0 && damage.harm === 'flip') fileSystem.flipBit(path, at, 0);
    if (at >= 0 && damage.harm === 'file') fileSystem.unlink(path);
  }
}

/** Resolves with the version. */
async function written(store: ClusterStore, key: Buffer, value: Buffer): Promise<number> {
  await store.put(key, value);
  const run = (attempt: Attempt) => attempt.versionOf(key);
  return store.transactions.run({ run, commit: (attempt) => attempt.commit([]) }, defaultBudget);
}

/** The puts that the store has. */
async function keptIn(store: ClusterStore): Promise<number[]> {
  const values = await store.getMany(all.map(keyOf));
  return all.filter((put) => {
    if (values[put] !== undefined) assert.equal(values[put], valueAt(put));
    return values[put] !== undefined;
  });
}

/** Waits until every node votes and has applied all; each then serves the same puts. */
async function expectAgreement(store: ClusterStore, kept: readonly number[]): Promise<void> {
  const { cluster } = store;
  const isLate = deadline();
  for (;;) {
    assert.not.ok(isLate(), `${JSON.stringify(cluster.groups())} ${store.health().findings}`);
    const replicas = cluster.groups().flatMap((group) => group.replicas);
    assert.not.ok(
      replicas.some(({ role }) => role === 'stopped'),
      store.health().findings.join(),
    );
    if (replicas.every(({ role, lag }) => lag === 0 && /leader|follower/.test(role))) break;
    await pass(20);
  }
  for (let node = 1; node <= cluster.nodes.length; node++) {
    while ((await cluster.whenServed(1)).driver.self.node !== node) {
      assert.not.ok(isLate(), `node ${node} does not lead`);
      await transferLeader(cluster, 1, node);
      await pass(20);
    }
    assert.equal(await keptIn(store), kept, `at node ${node}`);
  }
}

async function damaged(plan: Plan) {
  const running = newDisk();
  let store = await openWith(plan, running);
  let version = 0;
  for (const put of all) {
    version = await written(store, keyOf(put), valueAt(put));
    if (put === plan.snapshotAt) await store.takeSnapshot();
    if (put !== plan.reopenAt) continue;
    await store.close();
    store = await openWith(plan, running);
  }
  const disk = await ended(store, running, plan.isCrashed);
  for (const [at, damage] of plan.nodes.entries()) damageNode(disk, at + 1, damage);
  return { disk, version };
}

async function check(plan: Plan): Promise<void> {
  let { disk, version } = await damaged(plan);
  let store = await openWith(plan, disk).catch((error: unknown) => {
    assert.match(String(codeOf(error)), /^THEMIS_(LOG_UNKNOWN|UNAVAILABLE)$/, messageOf(error));
    assert.match(messageOf(error), /unsafe-recover|No node is left/);
    return /No node is left/.test(messageOf(error)) ? ('gone' as const) : null;
  });
  if (store === 'gone') return;
  const isRefused = store === null;
  store ??= await openWith(plan, disk, true);
  const kept = await keptIn(store);
  assert.equal(kept, isRefused ? all.slice(0, kept.length) : all);
  if (plan.nodes.length === 1) assert.not.match(store.health().findings.join(), 'other nodes');
  // The first round ends before the other nodes have learnt.
  for (const round of [0, 1, 2]) {
    const later = await written(store, bytes(`later ${round}`), bytes('1'));
    assert.ok(later > version, `version ${later} after ${version}`);
    version = later;
    if (round > 0) await expectAgreement(store, kept);
    if (round === 2) break;
    disk = await ended(store, disk, plan.isCrashed);
    store = await openWith(plan, disk);
    assert.is(String(await store.get(bytes(`later ${round}`))), '1');
  }
  await store.close();
}

for (const put of [3, puts - 2]) {
  test(`an unsafe recovery gives up what all nodes have behind put ${put}`, async () => {
    const nodes = new Array<NodeDamage>(3).fill({ harm: 'flip', put, hasState: false });
    await check({ snapshotAt: -1, reopenAt: -1, isCrashed: false, nodes });
  });
}

const first = Number(process.env['THEMIS_TEST_SEED'] ?? 1);
for (let seed = first; seed < first + Number(process.env['THEMIS_FUZZ_RUNS'] ?? 4); seed++) {
  test(`seed ${seed}: ${JSON.stringify(planOf(seed))}`, () => {
    reseed(seed);
    return check(planOf(seed));
  });
}

test.after(keepProcessAlive());
test.run();
