/** The collections for the objects of calls: their answers, and what they leave to the collector. */
import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ShortLivedMap, ShortLivedSet } from '../../../src/runtime/base/index.ts';
import * as fc from '../../fixtures/properties.ts';

test('a short-lived map answers as a Map does', async () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(12)), { minLength: 400, maxLength: 900 });
  const agrees = (given: [boolean, number][]): void => {
    const [own, model] = [new ShortLivedMap<number, number>(), new Map<number, number>()];
    for (const [at, [isSet, key]] of given.entries()) {
      if (isSet) for (const map of [own, model]) map.set(key, at);
      else assert.is(own.delete(key), model.delete(key));
      assert.equal([own.size, own.get(key)], [model.size, model.get(key)]);
    }
    assert.equal([[...own.keys()], [...own.values()]], [[...model.keys()], [...model.values()]]);
  };
  await fc.assert(fc.property(steps, agrees), { numRuns: 20 });
});

test('an iteration skips what is deleted meanwhile, also after the entries have moved', () => {
  const set = new ShortLivedSet<number>();
  for (let item = 0; item < 1000; item++) set.add(item);
  const seen: number[] = [];
  for (const item of set) {
    if (seen.push(item) === 1) for (let other = 1; other < 999; other++) set.delete(other);
  }
  assert.equal(seen, [0, 999]);
});

/** The bytes that reach the old generation for each item that passes through an old collection. */
function promotedBytes(collection: 'Set' | 'ShortLivedSet'): number {
  const module = import.meta.resolve('../../../src/runtime/base/index.ts');
  const program = `
    import { getHeapSpaceStatistics } from 'node:v8';
    import { ShortLivedSet } from '${module}';
    const old = () => getHeapSpaceStatistics().find((one) => one.space_name === 'old_space');
    const [set, open, items] = [new ${collection}(), [], 20000];
    gc();
    gc();
    const before = old().space_used_size;
    for (let at = 0; at < items; at++) {
      open.push(new Array(50).fill(at));
      set.add(open.at(-1));
      if (open.length > 8) set.delete(open.shift());
      if (at % 2000 === 0) gc({ type: 'minor' });
    }
    console.log((old().space_used_size - before) / items);`;
  const flags = ['--expose-gc', '--min-semi-space-size=16', '--input-type=module'];
  return Number.parseFloat(`${spawnSync(process.execPath, [...flags, '-e', program]).stdout}`);
}

test('deleted items die young, which those of a Set do not', () => {
  assert.ok(promotedBytes('Set') > 100);
  assert.ok(promotedBytes('ShortLivedSet') < 20);
});

test.run();
