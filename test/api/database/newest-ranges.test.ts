/** Ranges that are read on the event loop: beside pending writes, commits and runs of deleted keys. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { seededRandom } from '../../../src/runtime/io/time/random-seeded.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const keys = 600;
const rounds = 200;

/** The state escapes keys that begin with FE or FF. */
const keyAt = (number: number) => Buffer.of(0xfd + (number >> 8), number & 255).toString('hex');

for (const form of [{}, { replicas: 3 }, { kernel: 'portable' }] as const) {
  test(`scans and counts of the newest version equal a map: ${JSON.stringify(form)}`, async () => {
    const random = seededRandom(1).stream('ranges');
    const db = await open(temporaryFolder(), { keyEncoding: 'hex', ...form });
    const model = new Array<string | undefined>(keys).fill(undefined);

    /** Long runs are mostly deleted, which leaves gaps for the short runs to fall into. */
    const write = (value: string): Promise<void> => {
      const from = random.below(keys);
      const isLong = random.chance(0.5);
      const to = Math.min(keys, from + 1 + random.below(isLong ? 300 : 3));
      const type = random.chance(isLong ? 0.8 : 0.1) ? 'del' : 'put';
      const hasExpired = random.chance(0.15);
      const lifetime = hasExpired
        ? { expiresMs: Date.now() - 60_000 }
        : { ttlMs: isLong ? 1e9 : Infinity };
      model.fill(type === 'del' || hasExpired ? undefined : value, from, to);
      return db.batch(
        Array.from(
          { length: to - from },
          (_, at) => ({ type, key: keyAt(from + at), value }) as const,
        ),
        lifetime,
      );
    };

    for (let round = 0; round < rounds; round++) {
      const from = random.below(keys / 3);
      const to = keys - random.below(keys / 3);
      const range = { gte: keyAt(from), lt: keyAt(to), reverse: random.chance(0.4) };
      const expected = model
        .slice(from, to)
        .flatMap((value, at): [string, string][] => (value ? [[keyAt(from + at), value]] : []));
      if (range.reverse) expected.reverse();

      const whole = db.iterator(range);
      const halting = db.iterator(range);
      const count = db.count(range);
      const written = write(`value ${round}`);
      assert.equal(await whole.all(), expected, `round ${round}`);
      const start = await halting.nextv(1 + random.below(5));
      await written;
      assert.is(await count, expected.length, `round ${round}`);
      if (random.chance(0.05)) await db.compactRange('00', 'ffff');
      // Puts the new write into the overlay, which the halting scan must not see.
      await db.keys({ limit: 1 }).all();
      assert.equal([...start, ...(await halting.all())], expected, `round ${round}`);
    }
    await db.close();
  });
}

test.run();
