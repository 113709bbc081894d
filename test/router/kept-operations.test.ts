/** Operations that are kept for a repetition come back as they were. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KeptOperations, operationsOf } from '../../src/router/kept-operations.js';
import { checkedBytes, type WriteOperation } from '../../src/shard/write-operation.js';

const bytes = (text: string): Uint8Array => Buffer.from(text);

test('puts, deletes and times of expiry come back in order, with bytes of their own', () => {
  const kept = new KeptOperations();
  const all = Array.from({ length: 2_000 }, (_, i): WriteOperation[] => [
    { type: 'put', key: bytes(`a${i}`), value: bytes('v'.repeat(i % 200)), expiresMs: undefined },
    { type: 'del', key: bytes(`b${i}`), expiresMs: undefined },
    { type: 'put', key: bytes('c'), value: bytes(''), expiresMs: 1_000 + i },
  ]);
  const commands = all.map((operations) =>
    kept.keep(operations, checkedBytes(operations, 1 << 20)),
  );
  const shown = (operations: readonly WriteOperation[]) =>
    operations.map((operation) => ({
      ...operation,
      key: Buffer.from(operation.key).toString(),
      value: operation.type === 'del' ? null : Buffer.from(operation.value).toString(),
    }));
  const before = all.map(shown);
  for (const operations of all) for (const { key } of operations) key.fill(0);
  assert.equal(
    commands.map((command) => shown(operationsOf(command))),
    before,
  );
});

test.run();
