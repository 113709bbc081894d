/** What a moment has of transactions that are logged in one round, and not written everywhere. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeRecord, recordKey } from '../../../../src/protocols/transaction/common/record.ts';
import { committedWrites } from '../../../../src/protocols/transaction/participant/committed-writes.ts';
import type { StoreEntry } from '../../../../src/storage/state/index.ts';

const operations = [{ type: 'del', key: Buffer.from('k') }] as const;
const home = encodeRecord({ kind: 'staged', home: 1, others: [2, 3], operations });
const staged = encodeRecord({ kind: 'staged', home: 1, others: [], operations });
const written = encodeRecord({ kind: 'written', home: 1 });

/** Shards that have writes to be laid over what they have. */
function laterIn(records: readonly (Uint8Array | null)[]): number[] {
  const entries = records.map((value, at): [number, StoreEntry[]] => {
    return [at + 1, value === null ? [] : [[recordKey('t'), Buffer.from(value)]]];
  });
  const writes = committedWrites(new Map(entries));
  return [...writes].flatMap(([shard, own]) => (own.length > 0 ? [shard] : []));
}

test('a transaction is committed when all of its parts are logged', () => {
  assert.equal(laterIn([home, staged, staged]), [1, 2, 3]);
  assert.equal(laterIn([home, staged, null]), []);
  assert.equal(laterIn([null, staged, staged]), []);
});

test('one that a shard has written is committed in the others', () => {
  assert.equal(laterIn([home, written, staged]), [1, 3]);
});

test.run();
