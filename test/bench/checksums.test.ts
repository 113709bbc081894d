/** The CRC32C benchmark runs all tiers, compares results, and names a peer that is missing. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type ChecksumPeer, measureChecksums } from '../../bench/micro/index.ts';
import { isThemisError } from '../../src/runtime/base/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';
import { naiveKernel } from '../../src/runtime/kernel/naive.ts';

const quick = { durationMs: 1, rounds: 1 };

function peer(crc32c: ChecksumPeer['crc32c']) {
  return async () => ({ name: 'peer', crc32c });
}

test('a row for each tier and peer at each size, all with the same checksum', async () => {
  const right = peer((bytes, seed) => naiveKernel.crc32c(bytes, 0, bytes.length, seed));
  const absent = () => Promise.reject(new TypeError("Cannot find package 'absent'"));
  const { rows, notes } = await measureChecksums({ ...quick, peers: [right, absent] });
  const contestants = [...loadKernel().tiers.filter((name) => name !== 'naive'), 'peer'];
  assert.equal(
    rows.map(({ contestant }) => contestant),
    Array(5).fill(contestants).flat(),
  );
  assert.is(new Set(rows.map(({ result }) => result.hash)).size, 5);
  assert.match(notes[0] ?? '', 'skipped');
});

test('a peer that computes something else stops the comparison', async () => {
  const error = await measureChecksums({ ...quick, peers: [peer(() => 1)] }).catch((it) => it);
  assert.ok(isThemisError(error, 'THEMIS_ASSERTION'), String(error));
  assert.match(String(error), 'peer computes 00000001');
});

test.run();
