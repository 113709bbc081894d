/** Beside another client, a node does little work of a long call between two polls of its sockets. */
// real-time: it counts the work between two polls of real sockets
import { mock } from 'node:test';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Themis } from '../../../src/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeClock } from '../../../src/runtime/io/index.ts';
import { VersionedReader } from '../../../src/storage/state/index.ts';
import { Committer } from '../../../src/store/core/commit/committer.ts';
import { Store } from '../../../src/store/core/index.ts';
import { PinnedCursor } from '../../../src/store/scans/index.ts';
import { withLinkedNode } from './linked-node.ts';

const keys = Array.from({ length: 6_000 }, (_, at) => `key:${String(at).padStart(4, '0')}`);
const putsOf = (value: string) => keys.map((key) => ({ type: 'put', key, value }) as const);
const long = 'v'.repeat(limits.sliceBytes / 8);
type Client = Themis<string, string>;

/** The clock of the links stands still, except that `alone` moves it past the other's calls. */
function withClients(
  shards: number,
  work: (heavy: Client, light: Client, alone: () => void) => Promise<void>,
) {
  let nowMs = 0;
  const clock = { wallMs: () => nodeClock().wallMs(), monotonicMs: () => nowMs };
  return withLinkedNode({ shards, clock }, async (address) => {
    const heavy = await connect<string, string>([address], { insecure: true });
    const light = await connect<string, string>([address], { insecure: true });
    try {
      await work(heavy, light, () => {
        nowMs += limits.contendedMs;
      });
    } finally {
      mock.restoreAll();
      await Promise.all([heavy.close(), light.close()]);
    }
  });
}

type Method = (this: never, ...asked: never[]) => unknown;

/** The most units that the calls of a method handle in one turn of the event loop during `load`. */
async function mostInOneTurn<Name extends string>(
  prototype: Record<Name, Method>,
  name: Name,
  unitsOf: (first: never, self: never) => number,
  load: () => Promise<unknown>,
): Promise<number> {
  let [units, most] = [0, 0];
  const original: Method = prototype[name];
  const counted: Method = function (...asked) {
    if (units === 0) setImmediate(() => (units = 0));
    units += unitsOf(asked[0] as never, this);
    most = Math.max(most, units);
    return original.apply(this, asked);
  };
  prototype[name] = counted;
  try {
    await load();
  } finally {
    prototype[name] = original;
  }
  return most;
}

const lengthOf = ({ length }: readonly unknown[]) => length;

/** A part of the batch has a quarter of its keys, give or take. */
const loads: Record<string, { most: number; count(db: Client): Promise<number> }> = {
  getMany: {
    most: limits.sliceKeys,
    count: (db) =>
      mostInOneTurn(Store.prototype, 'getMany', lengthOf, async () => {
        assert.equal(
          await db.getMany(keys),
          keys.map(() => 'v'),
        );
      }),
  },
  'getMany of long values': {
    most: limits.sliceKeys / 8,
    count: (db) =>
      mostInOneTurn(Store.prototype, 'getMany', lengthOf, async () => {
        const snapshot = db.snapshot();
        const found = await db.getMany(Array(2 * limits.sliceKeys).fill('long'), { snapshot });
        assert.ok(found.every((value) => value === long));
        await snapshot.close();
      }),
  },
  scan: {
    most: 2 * limits.sliceKeys,
    count: (db) => {
      // The client's own cursor is pinned, too, but is read by `nextIn`.
      return mostInOneTurn(PinnedCursor.prototype, 'nextv', Number, async () => {
        assert.equal(
          await db.iterator({ lt: 'long' }).all(),
          keys.map((key) => [key, 'v']),
        );
      });
    },
  },
  batch: {
    most: keys.length / 3,
    count: (db) =>
      mostInOneTurn(Committer.prototype, 'writeChecked', lengthOf, async () => {
        await db.batch(putsOf('v'));
        // The parts are written after the answer, and this read waits for them.
        await db.getMany(keys.slice(0, 100));
      }),
  },
};

test('long calls run in slices beside another client, and whole when alone', async () => {
  await withClients(4, async (heavy, light, alone) => {
    await heavy.batch(putsOf('v'));
    await heavy.put('long', long);
    for (const [name, { most, count }] of Object.entries(loads)) {
      alone();
      const whole = await count(heavy);
      assert.ok(whole > most, `${name} alone: ${whole} in one turn`);
      await light.get('other');
      const sliced = await count(heavy);
      assert.ok(sliced > 0 && sliced <= most, `${name} beside another: ${sliced} in one turn`);
    }
  });
});

test('all slices of a read see one version, and one time', async () => {
  await withClients(1, async (heavy, light) => {
    const read = keys.slice(0, 4 * limits.sliceKeys);
    const hourMs = 3_600_000;
    await heavy.batch(putsOf('old').slice(0, read.length), { ttlMs: hourMs });
    const snapshot = heavy.snapshot();
    await heavy.get('taken', { snapshot });
    await light.get('other');
    const { getMany } = Store.prototype;
    let slices = 0;
    mock.method(
      Store.prototype,
      'getMany',
      async function (this: Store, ...asked: Parameters<Store['getMany']>) {
        if (++slices === 2) {
          await light.batch(putsOf('new').slice(0, read.length / 2));
          const laterMs = nodeClock().wallMs() + 2 * hourMs;
          mock.getter(VersionedReader.prototype, 'wallMs', () => laterMs);
        }
        return getMany.apply(this, asked);
      },
    );
    assert.equal(
      await heavy.getMany(read, { snapshot }),
      read.map(() => 'old'),
    );
    assert.ok(slices >= 4);
    await snapshot.close();
  });
});

test.run();
