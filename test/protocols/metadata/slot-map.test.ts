/** Slots: where keys go, and the bytes of a map. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { SlotMap, slotOf } from '../../../src/protocols/metadata/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { bytes } from '../../worlds/embedded.ts';

const slot = (key: string): number => slotOf(bytes(key), portableKernel);

test('a slot is the CRC32C of the key, or of what stands between the braces', () => {
  // RFC 3720's check value of "123456789" is e3069283.
  assert.is(slot('123456789'), 0xe3069283 % 4096);
  assert.is(slot('x{123456789}y'), slot('123456789'));
  assert.is(slot('{123456789}{other}'), slot('123456789'), 'the first pair counts');
  assert.is(slot('a{b{c}d'), slot('b{c'));
  for (const key of ['{}x', 'a}b{', '{open', 'x{}']) {
    const whole = portableKernel.crc32c(bytes(key), 0, key.length, 0) % 4096;
    assert.is(slot(key), whole, `${key} names no group`);
  }
});

test('the first map gives every shard as many slots, give or take one', () => {
  for (const count of [1, 2, 3, 7, 100]) {
    const shards = Array.from({ length: count }, (_, i) => i + 1);
    const map = SlotMap.initial(shards);
    const owners = Array.from({ length: limits.slots }, (_, slot) => map.ownerOf(slot));
    const sizes = shards.map((shard) => owners.filter((owner) => owner === shard).length);
    assert.is(
      sizes.reduce((sum, size) => sum + size, 0),
      limits.slots,
    );
    assert.ok(Math.max(...sizes) - Math.min(...sizes) <= 1);
  }
});

test('the bytes are those that the header of the file says', () => {
  assert.equal([...SlotMap.initial([1]).encode()], [1, 1, 0x80, 0x20, 1, 1]);
});

test('a slot that is none, and a map without shards, are refused', async () => {
  const map = SlotMap.initial([1, 2]);
  assert.is(await codeOfFailure(async () => map.ownerOf(-1)), 'THEMIS_CONFIG_INVALID');
  assert.is(await codeOfFailure(async () => map.ownerOf(4096)), 'THEMIS_CONFIG_INVALID');
  assert.is(await codeOfFailure(async () => SlotMap.initial([])), 'THEMIS_CONFIG_INVALID');
});

test('bytes that no map encodes to are refused, or are another whole map', async () => {
  const whole = SlotMap.initial([1, 2, 3]).encode();
  for (let length = 0; length < whole.length; length++) {
    const code = await codeOfFailure(async () => SlotMap.decode(whole.subarray(0, length)));
    assert.is(code, 'THEMIS_STATE_CORRUPT', `cut at ${length}`);
  }
  const longer = Uint8Array.from([...whole, 1]);
  assert.is(await codeOfFailure(async () => SlotMap.decode(longer)), 'THEMIS_STATE_CORRUPT');
  for (let bit = 0; bit < whole.length * 8; bit++) {
    const flipped = Uint8Array.from(whole);
    flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    const code = await codeOfFailure(async () => {
      assert.equal(SlotMap.decode(flipped).encode(), flipped);
    });
    assert.ok(code === 'none' || code === 'THEMIS_STATE_CORRUPT', `bit ${bit}: ${code}`);
  }
});

test.run();
