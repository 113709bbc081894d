/** The memory and the turns of large values that clients read at a node, in virtual time. */
import { randomBytes } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ClientShares, type ResourceBounds } from '../../../../src/network/resilience/index.ts';
import {
  StripedValue,
  type ValueCaller,
} from '../../../../src/network/session/server/striped-value.ts';
import { codeOf, Deferred, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import type { StripeRange } from '../../../../src/storage/blob/index.ts';
import { VirtualTime } from '../../resilience/virtual-time.ts';

const stripeBytes = 2 * limits.messagePartBytes + 100;
const stripes = 5;
const whole = randomBytes(stripes * stripeBytes);
const parts = Array.from({ length: stripes }, (_, stripe) => ({
  stripe,
  from: 0,
  to: stripeBytes,
}));
const readMs = 10;
const limit = 8;

class Rig {
  readonly time = new VirtualTime();
  readonly shares: ClientShares;
  /** The client of each read of a stripe, in the order in which they began. */
  readonly reads: string[] = [];
  pins = 0;
  lostStripe = -1;
  whenSent: ValueCaller['whenSent'] = () => null;

  constructor(bounds: ResourceBounds = {}) {
    const readBuffers = { limit: limit * stripeBytes, reserve: 2 * stripeBytes };
    this.shares = new ClientShares(this.time, { readBuffers, ...bounds });
  }

  open(client: string): StripedValue {
    const { time, shares, whenSent } = this;
    const read = async ({ stripe, from, to }: StripeRange): Promise<Buffer> => {
      this.reads.push(client);
      await time.after(readMs);
      if (stripe === this.lostStripe) throw new ThemisError('THEMIS_BLOB_LOST', 'It is lost.');
      return whole.subarray(stripe * stripeBytes + from, stripe * stripeBytes + to);
    };
    return new StripedValue({ share: shares.of(client), timers: time.timers, whenSent }, () => {
      this.pins += 1;
      return { parts, read, close: () => void this.pins-- };
    });
  }

  async assertReleased(values: readonly StripedValue[]): Promise<void> {
    for (const value of values) value.close();
    await this.time.pass(limits.pausedReadMs);
    assert.is(this.pins, 0);
    assert.is(this.time.clock.nextAlarmMs(), null);
    assert.ok(this.shares.of('any').takeSpare('readBuffers', (limit / 2) * stripeBytes));
  }
}

async function readRest(value: StripedValue, first?: Uint8Array): Promise<Buffer> {
  const pieces = first === undefined ? [] : [first];
  for (let piece = await value.next(); piece; piece = await value.next()) pieces.push(piece);
  return Buffer.concat(pieces);
}

test('a lone reader has stripes read ahead, and keeps them through a pause', async () => {
  const rig = new Rig();
  const value = rig.open('lone');
  const first = await rig.time.until(value.next());
  await rig.time.pass(10 * limits.pausedReadMs);
  assert.is(rig.reads.length, limits.blobStreamStripes);
  assert.ok(whole.equals(await rig.time.until(readRest(value, first))));
  assert.is(rig.reads.length, stripes);
  assert.equal(rig.shares.shortages(), []);
  await rig.assertReleased([value]);
});

test('stalled readers stay within the limit, and go on where they paused', async () => {
  const rig = new Rig();
  const values = Array.from({ length: 5 * limit }, () => rig.open('heavy'));
  const begun = Promise.all(values.map((value) => value.next()));
  await rig.time.pass(2 * readMs);
  assert.is(rig.reads.length, limit);

  const light = rig.open('light');
  const beganMs = rig.time.clock.monotonicMs();
  assert.ok(whole.equals(await rig.time.until(readRest(light))));
  assert.is(rig.time.clock.monotonicMs() - beganMs, stripes * readMs, 'it waits for nobody');

  const firsts = await rig.time.until(begun);
  assert.match(rig.shares.shortages().join(), 'being read run short; heavy holds most');
  for (const [at, value] of [...values.entries()].reverse()) {
    assert.ok(whole.equals(await rig.time.until(readRest(value, firsts[at]))));
  }
  await rig.assertReleased([light, ...values]);
});

test('a stripe counts until its pieces are sent', async () => {
  const rig = new Rig();
  const sent = new Deferred();
  rig.whenSent = () => sent.promise;
  const values = Array.from({ length: 3 * limit }, () => rig.open('heavy'));
  const read = Promise.all(values.map((value) => readRest(value)));
  await rig.time.pass(limits.waitFindingMs);
  assert.is(rig.reads.length, limit);
  assert.match(rig.shares.shortages().join(), 'heavy holds most');
  sent.resolve();
  assert.ok((await rig.time.until(read)).every((bytes) => whole.equals(bytes)));
  await rig.assertReleased(values);
});

test('a read of a stripe passes the queued reads of another client', async () => {
  const rig = new Rig({ stripeReads: { limit: 2, reserve: 1 } });
  const values = Array.from({ length: 3 * limit }, () => rig.open('heavy'));
  for (const value of values) void value.next();
  await rig.time.pass(1);
  const light = rig.open('light');
  await rig.time.until(light.next());
  assert.is(rig.reads.indexOf('light'), 2);
  // Most of these values still wait for memory.
  await rig.assertReleased([light, ...values]);
});

test('a failed read ends the value, and releases its stripes', async () => {
  const rig = new Rig();
  rig.lostStripe = 1;
  const value = rig.open('lone');
  assert.is(await rig.time.until(readRest(value)).catch(codeOf), 'THEMIS_BLOB_LOST');
  await rig.assertReleased([]);
});

test.run();
