/** The scrub: at its rate, faster once it found damage, from where it was, and to the end. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../src/runtime/config/index.ts';
import { Scrub } from '../../../src/storage/blob/scrub.ts';
import type { ScrubNote } from '../../../src/storage/blob/scrub-note.ts';
import { backgroundOn, ManualClock, memoryTimers } from '../../doubles/index.ts';

const blobs = [1, 2, 3, 4, 5, 6].map((n) => 2 ** 32 + n);
const stripeBytes = 100_000;

interface Plan {
  readonly note?: ScrubNote;
  /** Blobs with a damaged fragment. */
  readonly damaged?: readonly number[];
  /** Of each of two devices. */
  readonly liveBytes?: number;
}

function played({ note, damaged = [], liveBytes = 0 }: Plan = {}) {
  const clock = new ManualClock();
  const notes: ScrubNote[] = [];
  const scrubbed: number[] = [];
  const scrub = new Scrub({
    async *steps(after) {
      for (const blob of blobs.filter((one) => one > after)) {
        scrubbed.push(blob);
        yield { after: blob, bytes: stripeBytes, damaged: damaged.includes(blob) ? 1 : 0 };
      }
    },
    notes: { read: async () => note ?? null, write: async (next) => notes.push(next) },
    devices: { devices: [{ liveBytes }, { liveBytes }] },
    clock,
    timers: memoryTimers(clock),
    background: backgroundOn({ clock, timers: memoryTimers(clock) }),
    scrubBytesPerSecond: stripeBytes,
    failed: ({ message }) => assert.unreachable(message),
  });
  const pass = async (ms: number): Promise<void> => {
    for (let at = 0; at < ms; at += 100) {
      clock.advance(100);
      for (let i = 0; i < 30; i++) await Promise.resolve();
    }
  };
  return { scrub, clock, notes, scrubbed, pass };
}

test('one stripe a second at one stripe a second; the whole catalog, then a rest', async () => {
  const { scrub, scrubbed, notes, clock, pass } = played();
  scrub.start();
  await pass(2500);
  assert.ok(scrubbed.length >= 2 && scrubbed.length <= 4, `${scrubbed.length} in 2.5 s`);
  await pass(5000);
  assert.equal(scrubbed, blobs);
  assert.is(notes.at(-1)?.after, 0, 'the pass is complete');
  assert.ok((notes.at(-1)?.completedMs ?? 0) > 0);
  assert.ok(scrub.ageSeconds >= 6, `${scrub.ageSeconds} s old`);
  clock.advance(limits.scrubPauseMs);
  await pass(1500);
  assert.ok(scrubbed.length > blobs.length, 'and begins again');
  await scrub.stop();
});

test('with much to read it goes as fast as a pass in time needs', async () => {
  // Twice the rate that was asked for, over both devices.
  const liveBytes = (stripeBytes * limits.scrubPassMs) / 1000;
  const { scrub, scrubbed, pass } = played({ liveBytes });
  scrub.start();
  await pass(1900);
  assert.ok(scrubbed.length >= 4 && scrubbed.length <= 5, `${scrubbed.length} in 1.9 s`);
  await pass(1500);
  assert.equal(scrubbed, blobs);
  await scrub.stop();
});

test('once damage was found, it goes faster', async () => {
  const { scrub, scrubbed, pass } = played({ damaged: [blobs[0] as number] });
  scrub.start();
  await pass(2000);
  assert.is(scrubbed.length, blobs.length, 'four times as fast');
  await scrub.stop();
});

test('a pass goes on where the note says', async () => {
  const note = { passMs: 5, after: blobs[3] as number, found: 0, completedMs: 0 };
  const { scrub, scrubbed, pass } = played({ note });
  scrub.start();
  await pass(3000);
  assert.equal(scrubbed, blobs.slice(4));
  await scrub.stop();
});

test.run();
