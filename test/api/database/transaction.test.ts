/** Invalid arguments of a transaction, and the durability of the values that it read. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/api/database/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

let db: Themis;

test.before(async () => {
  db = await open(temporaryFolder());
});

test.after(() => db.close());

test.before.each(() => db.clear());

async function all<T>(entries: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const entry of entries) found.push(entry);
  return found;
}

const misuses: readonly (readonly [string, string, () => Promise<unknown>])[] = [
  [
    'a key that is missing',
    'LEVEL_INVALID_KEY',
    () => db.transaction((tx) => tx.put(JSON.parse('null'), '1')),
  ],
  ['no callback', 'THEMIS_CONFIG_INVALID', () => db.transaction(JSON.parse('null'))],
  [
    'no attempts',
    'THEMIS_CONFIG_INVALID',
    () => db.transaction(async () => undefined, { attemptsMax: 0 }),
  ],
  [
    'a protocol that there is not',
    'THEMIS_CONFIG_INVALID',
    () => db.transaction(async () => undefined, JSON.parse('{ "protocol": "toString" }')),
  ],
];

for (const [what, code, work] of misuses) {
  test(`${what} writes nothing and is ${code}`, async () => {
    assert.is(await work().then(() => undefined, codeOf), code);
    assert.equal(await all(db.keys()), []);
    assert.is(await db.transaction(async () => 'goes on'), 'goes on');
  });
}

test('what a transaction has read is durable when it resolves', async () => {
  let isWritten = false;
  const written = db.put('a', '1').then(() => {
    isWritten = true;
  });
  const found = await db.transaction((tx) => tx.get('a'));
  assert.equal([found, isWritten], ['1', true]);
  await written;
});

test.run();
