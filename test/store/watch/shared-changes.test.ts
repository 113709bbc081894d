/** Watches that read a commit at different times hold one copy of each long value. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../../src/runtime/base/index.ts';
import { SharedChanges } from '../../../src/store/watch/shared-changes.ts';

test('a long value is copied once for its version, key and bytes', () => {
  const changes = new SharedChanges();
  const read = (version: number, key: string, fill: string) => {
    const value = Buffer.alloc(64 * KiB, fill);
    const copy = changes.copyOf({ kind: 'put', key: Buffer.from(key), value }, version, key);
    assert.ok(copy.type === 'put' && copy.value !== value && value.equals(copy.value as Buffer));
    return copy;
  };
  const first = read(7, 'a', 'x');
  changes.prune();
  assert.is(read(7, 'a', 'x'), first);
  for (const other of [read(8, 'a', 'x'), read(7, 'b', 'x'), read(7, 'a', 'y')])
    assert.is.not(other, first);
});

test.run();
