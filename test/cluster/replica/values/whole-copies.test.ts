/** Repair between a stored code and whole copies, on nodes whose calls fail by a seed. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOfCluster, keptCode } from '../../../../src/cluster/replica/values/cluster-code.ts';
import { ClusterFragmentHosts } from '../../../../src/cluster/replica/values/cluster-fragment-hosts.ts';
import { FragmentSearch } from '../../../../src/cluster/replica/values/fragment-search.ts';
import { unmetered, type WorkMeter } from '../../../../src/runtime/background/index.ts';
import { codeOf, GiB, must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import { repairStripes } from '../../../../src/storage/blob/blob-repair.ts';
import { type BlobCompute, type Code, SharedSlab } from '../../../../src/storage/blob/index.ts';
import { layoutOf } from '../../../../src/storage/blob/stripe-layout.ts';
import { planValue } from '../../../../src/storage/blob/stripe-plan.ts';
import type { FragmentNode } from '../../../../src/store/contract/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import * as fc from '../../../fixtures/properties.ts';
import { shapeOf } from '../../../fixtures/zone-layouts.ts';

const { blockBytes } = limits;
/** Of each fragment, whose first byte of data is its number. */
const stride = 2 * blockBytes;
const step = <T>(work: (meter: WorkMeter) => Promise<T>) => work(unmetered);

/** One stripe on up to seven nodes, which begins with fragment i on node i. */
class Stripe {
  readonly held: Set<number>[];
  /** The nodes from this number on are leaving. */
  staying = 0;
  replicas = 3;
  usedBytes = 0;
  isOwned = true;
  /** Called before each append, read and deletion; true makes that call fail. */
  fails = (): boolean => false;
  /** The fewest lost nodes that the stripe has survived since this was set. */
  survivedMin = Number.POSITIVE_INFINITY;
  readonly #code: Code;
  readonly #slab = new SharedSlab(seededRandom(1).stream('slab'), 8 * stride);

  constructor(code: Code) {
    this.#code = code;
    const width = code.data + code.parity;
    this.held = Array.from({ length: 7 }, (_, node) => new Set(node < width ? [node] : []));
  }

  get kept(): Code {
    return keptCode(this.#code, shapeOf('a'.repeat(this.staying), this.replicas));
  }

  /** Tries every loss of nodes. */
  get survived(): number {
    const fatal = Array.from({ length: 2 ** this.held.length }, (_, bits) => {
      const left = this.held.filter((_numbers, node) => (bits >> node) & 1);
      const isReadable = new Set(left.flatMap((numbers) => [...numbers])).size >= this.#code.data;
      return isReadable ? Number.POSITIVE_INFINITY : this.held.length - left.length;
    });
    return Math.min(...fatal) - 1;
  }

  /** One attempt of a new leader. Resolves with 'whole', 'ok' or the code of its error. */
  async repair(): Promise<string | undefined> {
    const nodes = this.held.map((_, node) => this.#node(node));
    const timers = memoryTimers(new ManualClock());
    const join = async (
      _task: string,
      { offset, wanted }: { offset: number; wanted: number[] },
    ) => {
      for (const number of wanted) this.#slab.bytes[offset + number * stride + blockBytes] = number;
      return [];
    };
    const places = new ClusterFragmentHosts({
      ...{ kernel, timers, slab: this.#slab, clusterId: new Uint8Array(16), isReadOnly: false },
      owns: () => this.isOwned,
      keptCode: (stored) => (this.kept === this.#code ? stored : this.kept),
      shapeMark: () => '',
      compute: Object.assign({} as BlobCompute, { run: join }),
      late: new Set(),
      nodes: () => nodes,
      zones: () => new Map(),
      search: new FragmentSearch(() => nodes, timers),
      fence: { group: 1, ballot: 1 },
    });
    const none = new Uint8Array();
    const facts = { blob: 1, nonce: none, blockBytes, digests: new Uint32Array(7) };
    const manifest = { ...layoutOf(this.#code, 100), ...facts };
    const [located] = await places.locate([{ manifest, encoded: none, key: none }]);
    const value = must(located, 'it is located');
    const [plan] = planValue(value);
    assert.ok((plan?.spare ?? this.kept.parity) <= this.survived, 'health promises no more');
    if (plan === undefined) return 'whole';
    const deps = { places, step, rebuilt: () => undefined };
    return repairStripes(deps, value, [0]).then(() => 'ok', codeOf);
  }

  #node(node: number): FragmentNode {
    const held = must(this.held[node], 'a node');
    const length = this.#code.data + this.#code.parity;
    const call = (): void => {
      if (this.fails()) throw new ThemisError('THEMIS_UNAVAILABLE', 'away');
    };
    const own: Partial<FragmentNode> = {
      ...{ node, isReachable: true, isLeaving: node >= this.staying },
      find: async () => [Uint8Array.from({ length }, (_, number) => Number(held.has(number)))],
      space: async () => ({ usedBytes: this.usedBytes, capacityBytes: GiB }),
      read: async ({ number }, bytes, use) => {
        call();
        if (held.has(number)) use(new Uint8Array(bytes).fill(number));
        return held.has(number);
      },
      append: async ({ number }, { memory, offset, bytes }) => {
        call();
        if (memory.bytes[offset + blockBytes] === number && bytes === stride) held.add(number);
      },
      drop: async ({ number }) => {
        call();
        held.delete(number);
        this.survivedMin = Math.min(this.survivedMin, this.survived);
      },
    };
    return own as FragmentNode;
  }
}

test('a change of the cluster takes no redundancy, whichever calls fail', async () => {
  const written = [2, 3, 5, 6, 7].map((nodes) => codeOfCluster(shapeOf('a'.repeat(nodes))));
  const codes = fc.constantFrom<Code>({ data: 2, parity: 1 }, ...written);
  const change = fc.tuple(fc.integer({ min: 3, max: 7 }), fc.constantFrom(3, 5));
  const changes = fc.array(change, { minLength: 1, maxLength: 3 });
  const property = fc.asyncProperty(codes, changes, fc.nat(), async (code, shapes, seed) => {
    const stripe = new Stripe(code);
    const random = seededRandom(seed).stream('faults');
    for (const [staying, replicas] of shapes) {
      Object.assign(stripe, { staying, replicas, survivedMin: Number.POSITIVE_INFINITY });
      const { data, parity } = stripe.kept;
      const least = Math.min(stripe.survived, parity);
      stripe.fails = () => random.below(4) === 0;
      for (let attempt = 0; attempt < 4; attempt++) await stripe.repair();
      stripe.fails = () => false;
      for (let attempt = 0; (await stripe.repair()) !== 'whole'; attempt++) {
        assert.ok(attempt < 4, 'repair ends');
      }
      assert.ok(stripe.survivedMin >= least, `it survived ${stripe.survivedMin}, not ${least}`);
      const holders = stripe.held.flatMap(({ size }, node) => (size > 0 ? node : []));
      assert.is(holders.length, data + parity, 'no other node keeps a fragment');
      assert.ok(Math.max(...holders) < staying, 'the leaving nodes have nothing');
      assert.is(stripe.survived, parity);
    }
  });
  await fc.assert(property, { numRuns: 100 });
});

test('whole copies fill no disk, and only the owner of the key deletes a part', async () => {
  const stripe = new Stripe({ data: 2, parity: 1 });
  const counts = () => stripe.held.map(({ size }) => size).join('');
  Object.assign(stripe, { staying: 4, usedBytes: 0.9 * GiB });
  assert.equal([await stripe.repair(), counts()], ['THEMIS_DEVICES_TOO_FEW', '1110000']);
  stripe.held[3]?.add(0);
  Object.assign(stripe, { usedBytes: 0, isOwned: false });
  assert.equal(
    [await stripe.repair(), await stripe.repair(), counts()],
    ['ok', 'whole', '2221000'],
  );
  stripe.isOwned = true;
  assert.equal([await stripe.repair(), counts()], ['ok', '2220000']);
});

test.run();
