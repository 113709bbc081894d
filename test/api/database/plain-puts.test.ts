/** Strings are encoded without their encoding's function, and must get the same bytes. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { keyOf, nameOf } from '../../../src/protocols/transaction/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const anyUnit = fc.integer({ min: 0, max: 0xffff }).map((code) => String.fromCharCode(code));
const strings = fc.oneof(
  fc.string({ minLength: 1, maxLength: 70, size: 'max' }),
  fc.string({ minLength: 1, unit: anyUnit }),
);

test('well-formed strings are stored as UTF-8, by a put and by a transaction', async () => {
  const db = await open(temporaryFolder(), { durability: 'buffered' });
  const sublevel = db.sublevel('outer').sublevel('inner');
  const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' };
  const stored = (key: string) => db.get<Buffer, Buffer>(Buffer.from(key), asBytes);
  const whole = strings.map((text) => text.toWellFormed());
  const property = fc.property(whole, whole, async (key, value) => {
    await db.put(key, value);
    assert.equal(await stored(key), Buffer.from(value));
    await db.transaction(async (tx) => {
      await tx.put(key, `${await tx.get(key)}!`);
      await tx.in(sublevel).put(key, value);
    });
    assert.equal(await stored(key), Buffer.from(`${value}!`));
    assert.equal(await stored(sublevel.prefix + key), Buffer.from(value));
  });
  await fc.assert(property).finally(() => db.close());
});

test('a name has the bytes of its key, whichever keys were named before', async () => {
  const keys = fc.array(fc.uint8Array({ maxLength: 3 }), { minLength: 200 });
  await fc.assert(
    fc.property(keys, (all) => [...all, ...all].every((key) => keyOf(nameOf(key)).equals(key))),
  );
});

test.run();
