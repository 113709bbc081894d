/** The estimate of keys in stores whose kinds of keys differ in size. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { KeyRange } from '../../../../src/runtime/base/index.ts';
import { lowerBound } from '../../../../src/runtime/base/index.ts';
import { estimateKeys } from '../../../../src/store/core/shard/key-estimate.ts';

type Kinds = Readonly<Record<string, readonly [count: number, entryBytes: number]>>;

const blockBytes = 4096;

/** Sizes have the granularity of blocks, as in LevelDB. */
function storeOf(kinds: Kinds): Parameters<typeof estimateKeys>[0] {
  const keys: string[] = [];
  const offsets = [0];
  for (const [prefix, [count, bytes]] of Object.entries(kinds)) {
    for (const key of Array.from({ length: count }, (_, at) => `${prefix}:${at}`).sort()) {
      keys.push(key);
      offsets.push((offsets.at(-1) ?? 0) + bytes);
    }
  }
  const after = (key: Uint8Array = Buffer.of()) => {
    const name = Buffer.from(key).toString('latin1');
    return lowerBound(0, keys.length, (at) => (keys[at] ?? '') <= name);
  };
  const span = ({ gt, lt, lte }: KeyRange) => [after(gt), after(lte ?? lt)] as const;
  const keyAt = (at: number) => Buffer.from(keys[at] ?? '');
  const blockOf = (key: Uint8Array) => Math.floor((offsets[after(key)] ?? 0) / blockBytes);
  return {
    approximateBytes: async (from, to) => blockBytes * (blockOf(to) - blockOf(from)),
    countKeys: async (range, most) => {
      const [first, end] = span(range);
      const count = Math.max(0, Math.min(most, end - first));
      return { keys: count, last: count === 0 ? null : keyAt(first + count - 1) };
    },
    iterate: (range) => {
      const [first, end] = span(range);
      return {
        nextv: async () => (end > first ? [[keyAt(end - 1), Buffer.of()]] : []),
        close: async () => undefined,
      };
    },
  };
}

const stores: Readonly<Record<string, Kinds>> = {
  'no keys': {},
  'one kind': { a: [200_000, 100] },
  'an index before its documents': { index: [150_000, 10], post: [50_000, 1000] },
  'documents before their index': { post: [50_000, 1000], tag: [150_000, 10] },
  'kinds in turn': { a: [60_000, 10], b: [20_000, 5000], c: [90_000, 20], d: [30_000, 900] },
};

for (const [name, kinds] of Object.entries(stores)) {
  test(`${name}: the estimate is within a fifth`, async () => {
    const keys = Object.values(kinds).reduce((sum, [count]) => sum + count, 0);
    const estimate = await estimateKeys(storeOf(kinds), Buffer.of(), Buffer.of(0xff));
    assert.ok(Math.abs(estimate - keys) <= keys / 5, `${estimate} of ${keys}`);
  });
}

test.run();
