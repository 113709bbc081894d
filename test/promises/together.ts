/**
 * docs/learn/WATCH.md: sublevels whose name is in braces. The table of differences has the
 * refusals.
 */
import * as assert from 'uvu/assert';
import type { Transaction } from '../../src/index.ts';
import { steady } from './forms.ts';
import { all, marked, protocols, put, refused, type Topic, take, times } from './trial.ts';

function keysByCommit(commits: readonly { changes: readonly { key: string }[] }[]): string[] {
  return commits.map(({ changes }) => changes.map(({ key }) => key).join());
}

export const together: Topic = {
  'a sublevel in braces has one order and whole transactions': async ({
    db,
    prefix,
    keys,
    own,
  }) => {
    const outbox = db.sublevel(prefix).sublevel(`{${prefix}}`);
    const below = outbox.sublevel('below');
    await below.open();
    const watch = own(outbox.watch({ ordered: true }));
    const expected: string[] = [];
    for (const protocol of protocols) {
      // A key's own braces do not move it to another shard.
      const names = ['z', '{a}', '{b}', 'y'].map((name) => `${protocol}${name}`);
      const work = async (tx: Transaction) => {
        await tx.batch(keys.map((key) => put(key)));
        await tx.in(outbox).batch(names.map((name) => put(name)));
      };
      await db.transaction(work, { protocol });
      await below.put(protocol, 'v');
      expected.push(names.join(), `!below!${protocol}`);
    }
    assert.equal(keysByCommit(await take(watch, 5 * protocols.length)), expected);
  },

  'its entries come in the order of the transactions that wrote them': marked(
    { forms: steady },
    async ({ db, another, prefix, keys: [a, b], own }) => {
      const watch = own(db.sublevel(`{${prefix}}`).watch({ ordered: true }));
      await watch.started();
      const writers = (await all(times(3, another))).map(async (writer) => {
        const append = async (tx: Transaction) => {
          const number = `${Number((await tx.get(a)) ?? 0) + 1}`;
          await tx.batch([put(a, number), put(b, number)]);
          await tx.in(writer.sublevel(`{${prefix}}`)).put(number, 'v');
        };
        for (let left = 3; left > 0; left--) await writer.transaction(append);
      });
      await all(writers);
      assert.equal(
        keysByCommit(await take(watch, 9)),
        times(9, (at) => `${at + 1}`),
      );
    },
  ),

  'writers that share no key but the sublevel all commit': marked(
    { forms: steady },
    async ({ db, prefix, keys, own }) => {
      const sublevel = db.sublevel(`{${prefix}}`);
      const watch = own(sublevel.watch({ ordered: true }));
      const write = (at: number) => {
        const rows = keys.map((key) => put(`${key} ${at}`));
        return db.batch([...rows, { ...put(`${at}`), sublevel }]);
      };
      await all(times(12, write));
      assert.is((await take(watch, 12)).length, 12);
    },
  ),

  'it is a range of one shard, so a version resumes its watch': async ({ db, prefix, own }) => {
    const outbox = db.sublevel(`{${prefix}}`);
    const live = own(outbox.watch());
    for (const key of ['b', 'a']) await outbox.put(key, 'v');
    const since = (await take(live, 1))[0]?.version ?? 0;
    assert.equal(keysByCommit(await take(own(outbox.watch({ since, ordered: true })), 1)), ['a']);
    await refused('THEMIS_CONFIG_INVALID', () => outbox.watch({ ordered: 'false' as never }));
  },
};
