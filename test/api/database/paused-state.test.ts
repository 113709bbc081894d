/** While the state applies nothing, every read of a range answers, and sees every acknowledged write. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, typed } from '../../../src/index.ts';
import { StateClient } from '../../../src/store/core/apply/state-client.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

/** More writes in each shard than the reader's overlay takes. */
const keys = 4_000;
const keyAt = (number: number) => `key ${10_000 + number}`;

/** Pauses every state of this process during `work`. A read that waits for one fails. */
async function whileHeld(work: () => Promise<void>): Promise<void> {
  const { prototype } = StateClient;
  const { commit, applyForRead } = prototype;
  const held = new Set<StateClient>();
  prototype.commit = function (this: StateClient, position, index) {
    held.add(this);
    this.pause();
    commit.call(this, position, index);
  };
  prototype.applyForRead = () => Promise.reject(new Error('A read waits for the state.'));
  try {
    await work();
  } finally {
    Object.assign(prototype, { commit, applyForRead });
    for (const client of held) client.release();
  }
}

for (const form of [{}, { shared: true }, { replicas: 3 }, { kernel: 'portable' }] as const) {
  const testForm = 'kernel' in form ? test : testAddon;
  testForm(
    `scans, counts and pages do not wait for the state: ${JSON.stringify(form)}`,
    async () => {
      const db = await open(temporaryFolder(), form);
      const users = await db.collection('users', {
        schema: typed<{ id: number; age: number }>(),
        key: ['id'],
        indexes: { byAge: ['age'] },
      });
      const model = new Array<string | undefined>(keys);
      const put = (from: number, to: number, value: string, options = {}) => {
        const puts = Array.from({ length: to - from }, (_, at) => {
          return { type: 'put', key: keyAt(from + at), value } as const;
        });
        model.fill(value, from, to);
        return db.batch(puts, options);
      };
      const entries = () => model.flatMap((value, at) => (value ? [[keyAt(at), value]] : []));
      const range = { gte: keyAt(0), lt: keyAt(keys) };
      await put(0, 1_000, 'stored');
      await db.put('other', 'stored');
      const ids = Array.from({ length: 100 }, (_, id) => id);
      await users.putMany(ids.map((id) => ({ id, age: id })));
      await db.compactRange('a', 'z');

      await whileHeld(async () => {
        await put(500, keys, 'pending');
        await put(5, 10, 'expired', { expiresMs: Date.UTC(2000, 0) });
        await db.transaction(async (tx) => {
          await tx.del(keyAt(10));
          await tx.del(keyAt(11));
        });
        await db.clear({ gte: keyAt(12), lt: keyAt(600) });
        model.fill(undefined, 5, 600);
        await users.putMany(ids.slice(1, 98).map((id) => ({ id, age: 100 + id })));

        const expected = entries();
        const snapshot = db.snapshot();
        const halting = db.iterator(range);
        const start = await halting.nextv(3);
        assert.equal(await db.iterator({ gte: 'other', lt: 'p' }).all(), [['other', 'stored']]);
        assert.equal(await db.iterator({ ...range, limit: 20 }).all(), expected.slice(0, 20));
        const last = await db.iterator({ ...range, reverse: true, limit: 20 }).all();
        assert.equal(last.reverse(), expected.slice(-20));
        assert.is(await db.count(range), expected.length);
        const ages = async (options: { gte?: [number]; reverse?: boolean }) => {
          const { records } = await users.by('byAge').page({ ...options, limit: 4 });
          return records.map(({ age }) => age);
        };
        const attach = db.attachResource.bind(db);
        let scans = 0;
        db.attachResource = (resource) => {
          scans++;
          attach(resource);
        };
        for (let i = 0; i < 40; i++) assert.equal(await ages({ gte: [98] }), [98, 99, 101, 102]);
        // The first pages may miss the cache of blocks.
        assert.ok(scans < 30 || 'kernel' in form, `${scans} iterators and snapshots`);
        assert.equal(await ages({ reverse: true }), [197, 196, 195, 194]);
        // The deleted entries are more than one window of pending writes.
        assert.equal(await ages({}), [0, 98, 99, 101]);

        await put(0, 700, 'later');
        assert.equal([...start, ...(await halting.all())], expected);
        assert.equal(await db.iterator({ ...range, snapshot }).all(), expected);
        assert.equal(await db.transaction((tx) => tx.iterator(range).all()), entries());
        await snapshot.close();
      });
      await db.close();
    },
  );
}

test.run();
