/** Records of a journal as bytes: read as written, anywhere in memory, and nothing else is read. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { JournalRecord } from '../../../src/protocols/consensus/index.ts';
import {
  readRecord,
  recordBytes,
  writeRecord,
} from '../../../src/protocols/consensus/journal-codec.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { hasCode } from '../../fixtures/failures.ts';
import { randomBlock, randomBytes, randomMembership, randomNumber } from './message-fixture.ts';

const seed = 99;
const random = seededRandom(seed).stream('records');
const isRefused = hasCode('THEMIS_MESSAGE_INVALID');

function encode(record: JournalRecord, offset = 0): Uint8Array {
  const memory = new Uint8Array(offset + recordBytes(record) + 5).fill(0xdd);
  const end = writeRecord(record, memory, offset, portableKernel);
  assert.is(end, offset + recordBytes(record));
  assert.ok([...memory.subarray(0, offset), ...memory.subarray(end)].every((b) => b === 0xdd));
  return memory.slice(offset, end);
}

function randomRecords(stream: RandomStream): JournalRecord[] {
  const index = stream.below(1000);
  return [
    { type: 'promise', promised: randomNumber(stream) },
    {
      type: 'accept',
      block: randomBlock(stream),
      commitIndex: randomNumber(stream),
      endKnown: stream.chance(0.5),
    },
    { type: 'repair', block: randomBlock(stream) },
    {
      type: 'base',
      promised: randomNumber(stream),
      index,
      entryBallot: randomNumber(stream),
      chain: randomNumber(stream),
      commitIndex: index + randomNumber(stream),
      membership: randomMembership(stream),
      replaces: stream.chance(0.5),
      endKnown: stream.chance(0.5),
      sessions: randomBytes(stream, stream.below(50)),
    },
  ];
}

test(`what is written is read, at any offset (seed ${seed})`, () => {
  for (let i = 0; i < 100; i++) {
    for (const record of randomRecords(random)) {
      assert.equal(readRecord(encode(record, random.below(40)), portableKernel), record);
    }
  }
});

test('a cut anywhere is refused; so is a flipped bit, or it changes nothing', () => {
  for (const record of randomRecords(random)) {
    const bytes = encode(record);
    for (let at = 0; at < bytes.length; at++) {
      assert.throws(() => readRecord(bytes.slice(0, at), portableKernel), isRefused);
      const bad = bytes.slice();
      bad[at] = (bad[at] ?? 0) ^ (1 << (at % 8));
      try {
        // Padding between the frames of a block belongs to nobody; the log's checksum has it.
        assert.equal(sameBlock(readRecord(bad, portableKernel)), sameBlock(record));
      } catch (error) {
        if (!isRefused(error)) throw error;
      }
    }
    assert.throws(
      () => readRecord(Buffer.concat([bytes, new Uint8Array(8)]), portableKernel),
      isRefused,
    );
  }
});

test('a base that is not committed is refused', () => {
  const [, , , base] = randomRecords(random);
  if (base?.type !== 'base') throw new TypeError('a base');
  const wrong = { ...base, index: 5, commitIndex: 4 };
  assert.throws(() => encode(wrong), hasCode('THEMIS_ASSERTION'));
});

/** A record with its entries in the place of their bytes. */
function sameBlock(record: JournalRecord): unknown {
  return 'block' in record ? { ...record, block: [...record.block.entries()] } : record;
}

test.run();
