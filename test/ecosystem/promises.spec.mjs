// The promises where the globals are jsdom's, and a schema of arktype.
// @vitest-environment jsdom
import { type } from 'arktype';
import { afterAll, describe, expect, test } from 'vitest';
import { openMemory } from '../../src/index.ts';
import { Site } from '../../test/promises/forms.ts';
import { runTrial } from '../../test/promises/suite.ts';
import { topics } from '../../test/promises/topics.ts';

test('a Buffer is of another realm here', () => {
  expect(Buffer.alloc(0) instanceof Uint8Array).toBe(false);
});

for (const form of ['memory', 'plain']) {
  describe(form, async () => {
    const site = await Site.start(form);
    afterAll(() => site.close());
    for (const [name, check] of topics.flat()) {
      if (check.forms?.includes(form) !== false) test(name, () => runTrial(site, check, null));
    }
  });
}

test('arktype checks the writes of a collection', async () => {
  const db = await openMemory();
  const users = await db.collection('users', {
    schema: type({ id: 'number', name: 'string' }),
    key: ['id'],
  });
  await users.put({ id: 1, name: 'Ada' });
  await expect(users.put({ id: 2, name: 2 })).rejects.toMatchObject({
    hints: { fields: ['name'] },
  });
  expect((await users.page()).records).toEqual([{ id: 1, name: 'Ada' }]);
  await db.close();
});
