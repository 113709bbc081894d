/** Batches that wait for each other are refused together when their shards have no leader. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WaitingBatches } from '../../../../src/cluster/router/transactions/waiting-batches.ts';
import { ThemisError } from '../../../../src/runtime/base/index.ts';

const lost = new ThemisError('THEMIS_UNAVAILABLE', 'No leader.');
const refuse = (): Promise<never> => Promise.reject(lost);

/** Resolves with whether the batch was tried. */
async function isTried(
  batches: WaitingBatches,
  number: number,
  shards: readonly number[],
): Promise<boolean> {
  let tried = false;
  const write = async (): Promise<void> => {
    tried = true;
  };
  await batches.run({ number, shards: new Set(shards) }, write).catch((error: unknown) => {
    assert.is(error, lost);
  });
  return tried;
}

test('only those that waited all the while, for the same shards, are refused untried', async () => {
  const batches = new WaitingBatches();
  const [first, second, elsewhere] = [batches.called(), batches.called(), batches.called()];
  const refused = batches.run({ number: first, shards: new Set([1, 2]) }, refuse);
  const later = batches.called();
  await refused.catch((error: unknown) => assert.is(error, lost));
  assert.is(await isTried(batches, second, [2, 3]), false);
  assert.is(await isTried(batches, elsewhere, [3, 4]), true);
  assert.is(await isTried(batches, later, [1, 2]), true);
});

test.run();
