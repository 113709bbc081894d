/** Random writes to a collection, and the comparison of its indexes with its records. */
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { codeOf, times } from './trial.ts';

export interface Item {
  id: number;
  owner: string;
  code?: string | null;
  tags: string[];
}

export const itemIndexes = {
  byOwner: ['owner'],
  byCode: { fields: ['code'], unique: true },
  byTag: ['tags', 'owner'],
} as const;

/** Without `indexes`, this is a previous release of the application, which knows none. */
export function openItems(db: Themis, name: string, indexes: Partial<typeof itemIndexes> = {}) {
  return db.collection<Item>(name, { key: ['id'], indexes });
}

type Items = Awaited<ReturnType<typeof openItems>>;

/** A function that makes one random write. Codes are rare enough that only a few collide. */
export function randomWriter(db: Themis, items: Items, seed: number, hasDuplicates: boolean) {
  const random = seededRandom(seed).stream('writes');
  const below = (count: number) => random.below(count);
  const item = (id = below(60)): Item => ({
    id,
    owner: `o${below(4)}`,
    tags: times(below(4), () => `t${below(3)}`),
    ...(below(4) > 0 && { code: below(4) > 0 ? `c${hasDuplicates ? below(90) : id}` : null }),
  });
  const writes: (() => Promise<unknown>)[] = [
    () => items.put(item()),
    () => items.putMany(times(8, () => item())),
    () => items.update([below(60)], ({ id }) => item(id)),
    () => items.del([below(60)]),
    () => items.clear({ gte: [below(60)], lt: [below(12)] }),
    () => {
      const [one, other] = [item(), below(60)];
      return db.transaction((tx) =>
        Promise.all([tx.in(items).put(one), tx.in(items).del([other])]),
      );
    },
  ];
  return async (): Promise<void> => {
    await writes[below(writes.length)]?.().catch((error: unknown) => {
      if (!hasDuplicates || codeOf(error) !== 'THEMIS_UNIQUE_CONFLICT') throw error;
    });
  };
}

/** Computes each index from the records, with none of the product's code. */
export async function assertIndexes(db: Themis, name: string): Promise<void> {
  const items = await openItems(db, name, itemIndexes);
  await using snapshot = db.snapshot();
  const all = { limit: 10_000, snapshot };
  const { records } = await items.page(all);
  const sorted = (entries: (readonly [string, Item])[]) => {
    return entries.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)).map(([, item]) => item);
  };
  const expected = {
    byOwner: sorted(records.map((one) => [one.owner, one])),
    byCode: sorted(records.flatMap((one) => (one.code ? [[one.code, one] as const] : []))),
    byTag: sorted(
      records.flatMap((one) =>
        one.tags.length > 0 ? [[one.tags.toSorted()[0] + one.owner, one] as const] : [],
      ),
    ),
  };
  for (const [index, wanted] of Object.entries(expected)) {
    assert.equal((await items.by(index).page(all)).records, wanted, index);
    // A page leaves out an entry without a record, and a count does not.
    assert.is(await items.by(index).count({ snapshot }), wanted.length, index);
  }
  for (const tag of ['t', 't0', 't1', 't2']) {
    const tagged = records.filter(({ tags }) => tags.includes(tag));
    assert.is(await items.by('byTag').count({ prefix: [tag], snapshot }), tagged.length, tag);
  }
}
