// Keyv's own test suite.
import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import * as vitest from 'vitest';
import { openMemory } from '../../dist/bundle/index.js';
import { KeyvThemis } from '../../dist/bundle/keyv.js';

const db = await openMemory();
vitest.afterAll(() => db.close());
keyvTestSuite(vitest, Keyv, () => new KeyvThemis(db));
keyvIteratorTests(vitest, Keyv, () => new KeyvThemis(db));

vitest.test('of two Keyvs on one adapter, the first is refused', async () => {
  const store = new KeyvThemis(db, { name: 'shared' });
  const [first, second] = ['prices', 'tokens'].map((namespace) =>
    new Keyv({ store, namespace, throwOnErrors: true }).on('error', () => undefined),
  );
  await second.set('ada', 'token');
  const refusal = { code: 'THEMIS_CONFIG_INVALID' };
  await vitest.expect(first.get('tea')).rejects.toMatchObject(refusal);
  await vitest.expect(first.clear()).rejects.toMatchObject(refusal);
  vitest.expect(await second.get('ada')).toBe('token');
});
