// The option `registry` with the successor of prom-client.
import { Registry } from '@prometheus-io/client';
import { expect, test } from 'vitest';
import { openMemory } from '../../dist/bundle/index.js';

test('the registry has the metrics of a store while the store is open', async () => {
  const registry = new Registry();
  const db = await openMemory({ registry });
  await db.put('a', '1');
  expect(await registry.metrics()).toMatch(/^themis_calls_total\{kind="write",store=".*"\} 1$/m);
  await db.close();
  expect(await registry.metrics()).not.toContain('themis_');
});
