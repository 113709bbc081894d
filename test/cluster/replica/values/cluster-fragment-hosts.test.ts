/** Repair on nodes, call by call: surplus copies, fences, and nodes that do not answer. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { withCopies } from '../../../../src/cluster/replica/values/cluster-code.ts';
import { ClusterFragmentHosts } from '../../../../src/cluster/replica/values/cluster-fragment-hosts.ts';
import { FragmentSearch } from '../../../../src/cluster/replica/values/fragment-search.ts';
import { unmetered, type WorkMeter } from '../../../../src/runtime/background/index.ts';
import { codeOf, must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import { repairStripes } from '../../../../src/storage/blob/blob-repair.ts';
import {
  type BlobCompute,
  decodeManifest,
  SharedSlab,
} from '../../../../src/storage/blob/index.ts';
import type { FragmentNode } from '../../../../src/store/contract/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { listBlobs } from '../../../storage/blob/catalog-twin.ts';

const { manifest: encoded, key } = must(listBlobs([1], 0, 1)[0], 'one value of 1+1');

/** Node 1 has fragment 1, and nodes 2 and 3 have fragment 0. `second` overrides node 2. */
function clusterWith(second: Partial<FragmentNode> = {}, parity = 1, isOwned = true) {
  const calls: string[] = [];
  const nodes = [1, 2, 3].map((node) => {
    const own: Partial<FragmentNode> = {
      node,
      isReachable: true,
      isLeaving: false,
      find: async (_manifests, fence) => {
        assert.is(fence?.ballot, 7);
        return [node === 1 ? Uint8Array.of(0, 1) : Uint8Array.of(1, 0)];
      },
      space: async () => ({ usedBytes: 10 * node, capacityBytes: 100 }),
      read: async ({ number }) => calls.push(`read ${number} at ${node}`) > 0,
      drop: async ({ number }, { ballot }) => {
        calls.push(`drop ${number} at ${node} under ${ballot}`);
      },
    };
    return { ...own, ...(node === 2 ? second : {}) } as FragmentNode;
  });
  const places = new ClusterFragmentHosts({
    isReadOnly: false,
    owns: () => isOwned,
    keptCode: (stored) => withCopies(stored, nodes.length, parity),
    shapeMark: () => '',
    slab: new SharedSlab(seededRandom(1).stream('slab'), 16 * limits.blockBytes),
    compute: {} as BlobCompute,
    timers: memoryTimers(new ManualClock()),
    late: new Set(),
    clusterId: new Uint8Array(16),
    kernel,
    nodes: () => nodes,
    zones: () => new Map(),
    search: new FragmentSearch(() => nodes, memoryTimers(new ManualClock())),
    fence: { group: 1, ballot: 7 },
  });
  const locate = () => places.locate([{ manifest: decodeManifest(kernel, encoded), encoded, key }]);
  const repair = async (): Promise<void> => {
    const [value] = await locate();
    const step = <T>(work: (meter: WorkMeter) => Promise<T>) => work(unmetered);
    const deps = { places, step, rebuilt: () => undefined };
    await repairStripes(deps, must(value, 'it is located'), [0]);
  };
  return { places, calls, locate, run: () => repair().then(() => 'ok', codeOf) };
}

const away = () => Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', 'away'));

const fuller = async () => ({ usedBytes: 90, capacityBytes: 100 });

const table: readonly (readonly [string, Partial<FragmentNode>, string, readonly string[]])[] = [
  ['the kept copy is read first', {}, 'ok', ['read 0 at 2', 'drop 0 at 3 under 7']],
  [
    'the emptier node keeps its copy',
    { space: fuller },
    'ok',
    ['read 0 at 3', 'drop 0 at 2 under 7'],
  ],
  [
    'a node need not report its space',
    { space: away },
    'ok',
    ['read 0 at 3', 'drop 0 at 2 under 7'],
  ],
  [
    'a leaving node loses its copy',
    { isLeaving: true },
    'ok',
    ['read 0 at 3', 'drop 0 at 2 under 7'],
  ],
  [
    'none goes if the kept copy is damaged',
    { read: async () => false },
    'THEMIS_DEVICE_FAILED',
    [],
  ],
  ['none goes if its node fails meanwhile', { read: away }, 'THEMIS_UNAVAILABLE', []],
  ['none goes if a node does not list its own', { find: away }, 'THEMIS_UNAVAILABLE', []],
];

for (const [name, second, outcome, expected] of table) {
  test(`surplus copies: ${name}`, async () => {
    const { run, calls } = clusterWith(second);
    assert.equal([await run(), calls], [outcome, expected]);
  });
}

test('a copy whose deletion got no answer is never the one that stays', async () => {
  let usedBytes = 90;
  const space = async () => ({ usedBytes, capacityBytes: 100 });
  const { run, calls } = clusterWith({ space, drop: away });
  assert.is(await run(), 'THEMIS_UNAVAILABLE');
  usedBytes = 0;
  assert.equal([await run(), calls], ['THEMIS_UNAVAILABLE', ['read 0 at 3', 'read 0 at 3']]);
});

test('a shard that does not own the key neither moves nor deletes a sound copy', async () => {
  const { run, calls, locate } = clusterWith({}, 1, false);
  assert.equal([await run(), calls, (await locate())[0]?.zones?.canMove], ['ok', [], false]);
});

test('with five replicas, the second copy of a fragment stays as a third fragment', async () => {
  const { run, calls } = clusterWith({}, 2);
  assert.equal([await run(), calls], ['ok', []]);
});

test('an unreachable node blocks repair until it is given up', () => {
  assert.match(clusterWith({ isReachable: false }).places.blocker?.message ?? '', 'Node 2 is away');
  assert.is(clusterWith({ isReachable: false, isLeaving: true }).places.blocker, null);
});

test.run();
