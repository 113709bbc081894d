/** Memberships as bytes: read as written, and refused when anything is wrong with them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  decodeMembership,
  encodeMembership,
  membershipBytes,
} from '../../../src/protocols/consensus/membership-codec.ts';
import { viewOf } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { hasCode } from '../../fixtures/failures.ts';
import { randomMembership } from './message-fixture.ts';

const seed = 41;
const random = seededRandom(seed).stream('memberships');
const decode = (bytes: Uint8Array) => decodeMembership(bytes, portableKernel);
const isRefused = hasCode('THEMIS_MESSAGE_INVALID');

test(`what is encoded is decoded (seed ${seed})`, () => {
  for (let i = 0; i < 200; i++) {
    const membership = randomMembership(random);
    const bytes = encodeMembership(membership, portableKernel);
    assert.is(bytes.length, membershipBytes(membership));
    assert.equal(decode(bytes), membership);
  }
});

test('a flipped bit or a cut anywhere is refused', () => {
  const bytes = encodeMembership(randomMembership(random), portableKernel);
  for (let at = 0; at < bytes.length; at++) {
    const bad = bytes.slice();
    bad[at] = (bad[at] ?? 0) ^ (1 << (at % 8));
    assert.throws(() => decode(bad), isRefused);
    assert.throws(() => decode(bytes.slice(0, at)), isRefused);
  }
  assert.throws(() => decode(Buffer.concat([bytes, new Uint8Array(16)])), isRefused);
});

test('nodes out of order, unknown roles and other formats are refused by a right checksum', () => {
  const membership = {
    epoch: 3,
    members: [
      { node: 1, incarnation: 1, role: 'voter' as const },
      { node: 2, incarnation: 1, role: 'learner' as const },
    ],
    removed: [{ node: 3, incarnation: 9 }],
  };
  const [node, role, removedRole] = [24 + 8, 24 + 9, 24 + 32 + 9];
  for (const [at, value] of [
    [node, 2],
    [node, 0],
    [role, 0],
    [role, 3],
    [removedRole, 1],
    [4, 2],
    [6, 3],
    [16, 0],
  ] as const) {
    const bytes = encodeMembership(membership, portableKernel);
    bytes[at] = value;
    viewOf(bytes).setUint32(0, portableKernel.crc32c(bytes, 4, bytes.length - 4, 0), true);
    assert.throws(() => decode(bytes), isRefused, `${value} at ${at}`);
  }
});

test.run();
