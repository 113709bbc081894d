/** The fields of each type of message: announced sizes, and what a reader must not believe. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FieldWriter } from '../../../src/protocols/consensus/fields.ts';
import type { Message, Promised } from '../../../src/protocols/consensus/message.ts';
import {
  bodyBytes,
  putBody,
  takeBody,
  typeNumbers,
} from '../../../src/protocols/consensus/message-body.ts';
import { ByteReader, isThemisError } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { messageTypes, randomEnvelope } from './message-fixture.ts';

const random = seededRandom(7).stream('bodies');
const group = 3;
const ballot = 70_000;

function encode(message: Message): Uint8Array {
  const bytes = new Uint8Array(bodyBytes(message));
  const writer = new FieldWriter(bytes, 0);
  putBody(writer, message, portableKernel);
  assert.is(writer.at, bytes.length, `${message.type} is as long as announced`);
  return bytes;
}

function decode(bytes: Uint8Array, type: number): Message {
  const reader = new ByteReader('A message', bytes);
  const message = takeBody(reader, type, group, ballot, portableKernel);
  reader.done();
  return message;
}

const isRefused = (why: string) => (error: unknown) =>
  isThemisError(error, 'THEMIS_MESSAGE_INVALID') && error.message.includes(why);

function promiseOf(change: Partial<Promised>): Message {
  return {
    type: 'promise',
    group,
    ballot,
    firstIndex: 1,
    lastBallot: 5,
    lastIndex: 100_000,
    commitIndex: 2,
    tailKnown: true,
    holes: [],
    ...change,
  };
}

test('every type announces its size, and no two share a number', () => {
  for (const type of messageTypes) {
    for (let i = 0; i < 20; i++) encode(randomEnvelope(random, type).message);
  }
  const numbers = Object.values(typeNumbers);
  assert.is(new Set(numbers).size, numbers.length);
  assert.is(numbers.length, messageTypes.length);
});

test('an unknown type is refused', () => {
  for (const type of [0, 16, 255]) {
    assert.throws(() => decode(new Uint8Array(0), type), isRefused('type is unknown'));
  }
});

test('a heartbeat has no ballot', () => {
  const heartbeat = encode(randomEnvelope(random, 'heartbeat').message);
  assert.throws(() => decode(heartbeat, typeNumbers.heartbeat), isRefused('of no group'));
});

test('holes are in order, apart, and not behind the end of the log', () => {
  const wrong = [
    [{ first: 0, last: 3 }],
    [{ first: 5, last: 4 }],
    [{ first: 5, last: 100_001 }],
    [
      { first: 5, last: 9 },
      { first: 9, last: 12 },
    ],
  ];
  for (const holes of wrong) {
    const bytes = encode(promiseOf({ holes }));
    assert.throws(() => decode(bytes, typeNumbers.promise), isRefused('out of order'));
  }
});

test('the block of an accept follows the entry that the accept names', () => {
  let message = randomEnvelope(random, 'accept').message;
  while (message.type !== 'accept' || message.block === null) {
    message = randomEnvelope(random, 'accept').message;
  }
  const bytes = encode({ ...message, previousChain: message.previousChain + 1 });
  assert.throws(() => decode(bytes, typeNumbers.accept), isRefused('follows another entry'));
});

test.run();
