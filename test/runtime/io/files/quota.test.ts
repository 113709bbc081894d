/** Free space below quotas, with calls that are played. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { withinQuotas } from '../../../../src/runtime/io/files/quota.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const space = { freeBytes: 500, totalBytes: 1000, copiesOnWrite: false, fileSystemId: '7' };

function within(...userQuotas: number[]): readonly [number, number] {
  const calls = { subvolume: () => undefined, userQuotas: () => userQuotas };
  const { freeBytes, totalBytes } = withinQuotas(space, temporaryFolder(), calls);
  return [freeBytes, totalBytes];
}

test('the tightest quota counts', () => {
  assert.equal(within(), [500, 1000]);
  assert.equal(within(800, 100), [500, 800]);
  assert.equal(within(800, 600), [200, 800]);
  assert.equal(within(900, 700, 600, 450), [150, 600]);
  assert.equal(within(300, 310), [0, 300], 'used beyond the limit');
});

test('a path that cannot be opened has the space of its file system', () => {
  const calls = { subvolume: () => undefined, userQuotas: () => [1, 1] };
  assert.equal(withinQuotas(space, `${temporaryFolder()}/none`, calls), space);
});

test('a subvolume without files about quotas has no limit', () => {
  const calls = { subvolume: () => 'none/256', userQuotas: () => [1, 1] };
  const copying = { ...space, copiesOnWrite: true };
  assert.equal(withinQuotas(copying, temporaryFolder(), calls), copying);
});

test.run();
