/** Messages as bytes: what is sent is what is received, and nothing else is ever received. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Envelope } from '../../../src/protocols/consensus/index.ts';
import { decodePacket, encodePacket } from '../../../src/protocols/consensus/message-codec.ts';
import { isThemisError, viewOf } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { hasCode } from '../../fixtures/failures.ts';
import { clusterId, messageTypes, randomBytes, randomEnvelope } from './message-fixture.ts';

const seed = 20_261_127;
const random = seededRandom(seed).stream('messages');
const encode = (envelope: Envelope) => encodePacket([envelope], clusterId, portableKernel);
const decode = (bytes: Uint8Array) => decodePacket(bytes, clusterId, portableKernel);

/** Asserts that the bytes are refused, and returns what is said of them. */
function refusal(bytes: Uint8Array, cluster = clusterId): string {
  try {
    decodePacket(bytes, cluster, portableKernel);
  } catch (error) {
    if (isThemisError(error, 'THEMIS_MESSAGE_INVALID')) return error.message;
    throw error;
  }
  throw new Error(`seed ${seed}: a wrong message was taken`);
}

test(`what is encoded is decoded, for every type (seed ${seed})`, () => {
  for (const type of messageTypes) {
    for (let i = 0; i < 100; i++) {
      const envelope = randomEnvelope(random, type);
      const padded = new Uint8Array(encode(envelope).length + 20);
      padded.set(encode(envelope), 9);
      assert.equal(decode(padded.subarray(9, -11)), [envelope], `seed ${seed}, ${type}`);
    }
  }
});

test('a flipped bit anywhere is refused', () => {
  for (const type of messageTypes) {
    const bytes = encode(randomEnvelope(random, type));
    for (let at = 0; at < bytes.length; at++) {
      const bad = bytes.slice();
      bad[at] = (bad[at] ?? 0) ^ (1 << random.below(8));
      refusal(bad);
    }
  }
});

test('a message cut anywhere, or followed by anything, is refused', () => {
  for (const type of messageTypes) {
    const bytes = encode(randomEnvelope(random, type));
    for (let length = 1; length < bytes.length; length++) refusal(bytes.slice(0, length));
    refusal(Buffer.concat([bytes, new Uint8Array(1)]));
    refusal(Buffer.concat([bytes, randomBytes(random, 200)]));
  }
  assert.equal(decode(new Uint8Array(0)), []);
});

test('garbage with a right checksum is refused or is what it says, and never read over', () => {
  let refused = 0;
  for (const type of messageTypes) {
    for (let i = 0; i < 400; i++) {
      const bytes = encode(randomEnvelope(random, type));
      for (let flips = 1 + random.below(3); flips > 0; flips--) {
        const at = 8 + random.below(bytes.length - 8);
        bytes[at] = random.below(256);
      }
      reseal(bytes);
      try {
        const [envelope] = decode(bytes);
        assert.equal(decode(encode(envelope as Envelope)), [envelope]);
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_MESSAGE_INVALID')) throw error;
        refused++;
      }
    }
  }
  assert.ok(refused > 1000, `${refused} were refused`);
});

test('another cluster and another version are refused by name', () => {
  const bytes = encode(randomEnvelope(random, 'prepare'));
  assert.match(refusal(bytes, clusterId.slice().fill(9, 3, 4)), 'another cluster');
  viewOf(bytes).setUint16(8, 3, true);
  reseal(bytes);
  assert.match(refusal(bytes), 'of version 3');
});

test('a message has the version that 0.2.0 refuses exactly if it has a short command', () => {
  for (const type of messageTypes) {
    for (let round = 0; round < 20; round++) {
      const envelope = randomEnvelope(random, type);
      const { message } = envelope;
      const blocks =
        'blocks' in message ? message.blocks : 'block' in message ? [message.block] : [];
      const short = blocks.at(-1) ?? null;
      const bytes = encodePacket([envelope], clusterId, portableKernel, (one) => one === short);
      assert.is(viewOf(bytes).getUint16(8, true), short === null ? 1 : 2, `${type}, seed ${seed}`);
      assert.equal(decode(bytes), [envelope]);
    }
  }
});

test('messages of one packet keep their order; one bad message condemns it', () => {
  const envelopes = messageTypes.map((type) => randomEnvelope(random, type));
  const packet = encodePacket(envelopes, clusterId, portableKernel);
  assert.equal(decodePacket(packet, clusterId, portableKernel), envelopes);
  assert.equal(decodePacket(new Uint8Array(0), clusterId, portableKernel), []);
  packet[packet.length - 1] = (packet[packet.length - 1] ?? 0) ^ 1;
  assert.throws(
    () => decodePacket(packet, clusterId, portableKernel),
    hasCode('THEMIS_MESSAGE_INVALID'),
  );
});

function reseal(bytes: Uint8Array): void {
  const checksum = portableKernel.crc32c(bytes, 4, bytes.length - 4, 0);
  viewOf(bytes).setUint32(0, checksum, true);
}

test.run();
