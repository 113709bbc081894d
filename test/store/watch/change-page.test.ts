/** A page has the commands that write a key of its range, also after a trip to another thread. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isInRange, nameOf } from '../../../src/protocols/transaction/index.ts';
import { commandOf } from '../../../src/store/backup/archive/sorted-runs.ts';
import {
  ChangePageBuilder,
  commitsOf,
  packPage,
  unpackPage,
} from '../../../src/store/watch/index.ts';
import * as fc from '../../fixtures/properties.ts';

const key = fc.uint8Array({ maxLength: 2, max: 2 });
const range = fc.record({ gt: key, gte: key, lt: key, lte: key }, { requiredKeys: [] });
const log = fc.array(fc.array(key, { maxLength: 3 }), { maxLength: 12 });

test('it selects commands as the names of their keys do', async () => {
  const property = fc.property(range, log, (bounds, commands) => {
    const builder = new ChangePageBuilder(bounds, 0);
    for (const [at, keys] of commands.entries()) {
      builder.add(at + 1, commandOf(keys.map((one) => ({ type: 'del', key: one }))));
    }
    const page = unpackPage(structuredClone(packPage(builder.build(null))));
    const found = Array.from(commitsOf(page), ({ version, changes }) => {
      return { version, names: changes.map((change) => nameOf(change.key)) };
    });
    const all = commands.map((keys, at) => ({ version: at + 1, names: keys.map(nameOf) }));
    const isWanted = (name: string): boolean => isInRange(name, bounds);
    assert.equal(
      found,
      all.filter(({ names }) => names.some(isWanted)),
    );
  });
  await fc.assert(property, { numRuns: 300 });
});

test('it tells whether it has a large value, and where each version ends', async () => {
  const types = fc.array(fc.constantFrom('put', 'put', 'put', 'blob'), { maxLength: 2 });
  const property = fc.property(fc.array(types, { maxLength: 6 }), (commands) => {
    const builder = new ChangePageBuilder({}, 0);
    const entry = { key: Buffer.from('k'), value: Buffer.alloc(64) };
    const sizes = commands.map((own, at) => {
      const expiresMs = at % 2 === 0 ? undefined : 1;
      const command = commandOf(own.map((type) => ({ type, ...entry, expiresMs })));
      builder.add(at + 1, command);
      return own.length === 0 ? 0 : command.length;
    });
    const page = unpackPage(structuredClone(packPage(builder.build(null))));
    assert.is(page.hasLarge, commands.flat().includes('blob'));
    for (let version = 0; version <= commands.length + 1; version++) {
      const end = sizes.slice(0, version).reduce((sum, size) => sum + size, 0);
      assert.is(page.commands.startAt(page.commands.countUpTo(version)), end);
    }
  });
  await fc.assert(property, { numRuns: 200 });
});

test.run();
