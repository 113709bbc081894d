/** Watches that share the reader of a log, while they read at different speeds. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Watch } from '../../../../src/api/database/watch.ts';
import { GiB, KiB, MiB } from '../../../../src/runtime/base/index.ts';
import * as fc from '../../../fixtures/properties.ts';
import { openWorld, pass } from '../expiry/expiry-world.ts';

const options = { inlineBytesMax: 64 * KiB, segmentBytes: MiB, snapshotLogBytes: GiB };
const key = fc.constantFrom(...'abcdef');
const action = fc.oneof(
  fc.record({ kind: fc.constant('write'), keys: fc.uniqueArray(key, { minLength: 1 }) }),
  // More than a watch buffers, and two of them are more than the store keeps in memory.
  fc.record({ kind: fc.constant('flood'), key }),
  fc.record({ kind: fc.constant('open'), gt: key, lte: key }),
  fc.record({ kind: fc.constantFrom('read', 'read', 'wait', 'resume'), which: fc.nat() }),
  fc.record({ kind: fc.constant('idle') }),
);

interface Watcher {
  readonly range: { readonly gt: string; readonly lte: string };
  watch: Watch;
  /** Commits that it has yet to get, as text. */
  readonly owed: string[];
  pending: ReturnType<Watch['next']> | null;
}

async function read(watcher: Watcher, count: number): Promise<void> {
  for (const expected of watcher.owed.splice(0, count)) {
    const { value } = await (watcher.pending ?? watcher.watch.next());
    watcher.pending = null;
    assert.is(value?.changes.map((one) => one.key + one.value?.trim()).join(), expected);
  }
}

/** A range that ends before it begins shares a page of the past with another one. */
const besideEmptyRange: (typeof action extends fc.Arbitrary<infer Action> ? Action : never)[] = [
  { kind: 'open', gt: 'a', lte: 'a' },
  { kind: 'wait', which: 0 },
  { kind: 'open', gt: 'e', lte: 'a' },
  { kind: 'open', gt: 'a', lte: 'c' },
  { kind: 'write', keys: ['c'] },
  { kind: 'idle' },
  { kind: 'wait', which: 1 },
  { kind: 'read', which: 2 },
];

test('each gets the commits of its range once, also when it resumes at its position', async () => {
  const actions = fc.array(action, { minLength: 30, maxLength: 40 });
  const property = fc.property(actions, async (all) => {
    const world = await openWorld(undefined, options);
    const { db } = world;
    // Later watches have their position from their call on.
    await db.watch().started();
    const watchers: Watcher[] = [];
    let [count, floods] = [0, 0];
    const write = (keys: readonly string[], bytes = 0): Promise<void> => {
      const value = `${count++}`;
      for (const { range, owed } of watchers) {
        const own = keys.filter((key) => key > range.gt && key <= range.lte);
        if (own.length > 0) owed.push(own.map((key) => key + value).join());
      }
      return db.batch(keys.map((key) => ({ type: 'put', key, value: value.padEnd(bytes) })));
    };
    for (const one of all) {
      const watcher = 'which' in one ? watchers[one.which % watchers.length] : undefined;
      if (one.kind === 'write') await write(one.keys);
      else if (one.kind === 'idle') await pass(world, 2);
      else if (one.kind === 'flood' && floods++ < 2) {
        await Promise.all(Array.from({ length: 45 }, () => write([one.key], 50_000)));
      } else if (one.kind === 'open') {
        const range = { gt: one.gt, lte: one.lte };
        watchers.push({ range, watch: db.watch(range), owed: [], pending: null });
      } else if (watcher === undefined) continue;
      else if (one.kind === 'read') await read(watcher, 2);
      else if (one.kind === 'wait') watcher.pending ??= watcher.watch.next();
      else if (watcher.pending === null) {
        await watcher.watch.close();
        watcher.watch = db.watch({ ...watcher.range, since: await watcher.watch.started() });
      }
    }
    await write([...'abcdef']);
    await Promise.all(watchers.map((watcher) => read(watcher, watcher.owed.length)));
    await db.close();
  });
  await fc.assert(property, {
    numRuns: 12,
    examples: [[besideEmptyRange]],
  });
});

test.run();
