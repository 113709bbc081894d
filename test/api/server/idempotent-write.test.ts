/** The bound of idempotency keys: they outlast a restart, and end after their time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { recordKeyOf, writeOnce } from '../../../src/api/server/idempotent-write.ts';
import { slotOf } from '../../../src/protocols/metadata/index.ts';
import { limits, validateOptions } from '../../../src/runtime/config/index.ts';
import { nodeClock } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { openStore } from '../../../src/store/core/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const ages = [
  ['recent', limits.idempotencyMs - 120_000, 'later'],
  ['old', limits.idempotencyMs + 1, 'once'],
] as const;

test('a repeated write is recognized after a restart, until its key has expired', async () => {
  const options = validateOptions(temporaryFolder(), { segmentBytes: 32 * 2 ** 20 });
  const real = nodeClock();
  let store = await openStore(options);
  const write = (name: string, ageMs: number): Promise<void> => {
    const value = { key: Buffer.from(name), value: Buffer.from('once'), ttlMs: 0 };
    const operations = [{ operation: { $case: 'put', value } } as const];
    const clock = { ...real, wallMs: () => real.wallMs() - ageMs };
    return writeOnce(store, { idempotencyKey: 'same', operations, conditions: [] }, clock);
  };
  for (const [name, ageMs] of ages) {
    await write(name, ageMs);
    await store.put(Buffer.from(name), Buffer.from('later'));
  }
  await store.close();
  store = await openStore(options);
  for (const [name, , expected] of ages) {
    await write(name, 0);
    assert.is(String(await store.get(Buffer.from(name))), expected, name);
  }
  await store.close();
});

test('a repeated check of conditions succeeds, although they no longer hold', async () => {
  const store = await openStore(validateOptions(temporaryFolder(), {}));
  const key = Buffer.from('key');
  const request = { idempotencyKey: 'same', operations: [], conditions: [{ key, version: 0 }] };
  await writeOnce(store, request, nodeClock());
  await store.put(key, key);
  await writeOnce(store, request, nodeClock());
  const other = () => writeOnce(store, { ...request, idempotencyKey: 'other' }, nodeClock());
  assert.is(await codeOfFailure(other), 'THEMIS_VERSION_CONFLICT');
  await store.close();
});

test('the record of a write lies in the slot of its key, so one put needs one shard', () => {
  const long = 'k'.repeat(limits.keyBytesMax - 2);
  for (const name of ['plain', 'a{tag}b', 'a}b', 'a{}b', '{', '}{', long, `{${long}}`]) {
    const key = Buffer.from(name);
    const record = recordKeyOf(key, 'same');
    assert.is(slotOf(record, portableKernel), slotOf(key, portableKernel), name.slice(0, 9));
    assert.ok(record.length <= limits.keyBytesMax);
  }
});

test.run();
