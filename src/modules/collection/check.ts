/** Compares the indexes of a collection with its records, at one point in time. */
import type { Themis } from '../../api/database/index.js';
import type { SignalOptions } from '../../api/level/index.js';
import { pagesOf } from '../../storage/state/index.js';
import { type ByteDatabase, definitionIn } from './definition.js';
import { CollectionLayout, hasStampOf, recordIn } from './layout.js';
import { readOptions } from './queries.js';
import { recordsPerStep, wholeSpan } from './ranges.js';

export interface IndexCheck {
  readonly index: string;
  readonly entries: number;
  /** Entries that a record lacks. */
  readonly missing: number;
  /** Entries that belong to no record. */
  readonly stale: number;
}

/** Checks the indexes that are ready. */
export async function checkCollection(
  database: Themis,
  name: string,
  key: readonly string[],
  { signal }: SignalOptions = {},
): Promise<IndexCheck[]> {
  const db = database as Themis<unknown, unknown> as ByteDatabase;
  const layout = new CollectionLayout(name, key);
  await using snapshot = db.snapshot();
  const options = readOptions({ snapshot, signal });
  const scan = (prefix: Buffer) =>
    pagesOf(db.iterator({ ...options, ...wholeSpan(prefix) }), recordsPerStep);
  // A snapshot does not stop the clock: a key that has expired since its scan is no finding.
  const alive = async (keys: Buffer[]) => (await db.hasMany(keys, options)).filter(Boolean).length;
  const { indexes } = definitionIn(layout, await db.get(layout.definitionKey, options));
  const checks: IndexCheck[] = [];
  for (const index of indexes.filter(({ state }) => state === 'ready')) {
    const keysOf = (owner: Buffer, value: Buffer) =>
      layout.entryKeys(index, owner, recordIn(value, owner));
    let [entries, missing, stale] = [0, 0, 0];
    for await (const records of scan(layout.records)) {
      const wanted = records.flatMap(([owner, value]) => {
        return keysOf(owner, value).map((entry) => ({
          entry,
          owner,
          pointer: layout.pointerTo(owner, value),
        }));
      });
      const found = await db.getMany(
        wanted.map(({ entry }) => entry),
        options,
      );
      const lacking = wanted.filter(({ pointer }, at) => !found[at]?.equals(pointer));
      missing += await alive(lacking.map(({ owner }) => owner));
    }
    for await (const page of scan(layout.entries(index.name))) {
      const values = await db.getMany(
        page.map(([, pointer]) => layout.keyAt(pointer)),
        options,
      );
      const strays = page.filter(([entry, pointer], at) => {
        const value = values[at];
        return (
          !hasStampOf(pointer, value) ||
          !keysOf(layout.keyAt(pointer), value).some((one) => one.equals(entry))
        );
      });
      entries += page.length;
      stale += await alive(strays.map(([entry]) => entry));
    }
    checks.push({ index: index.name, entries, missing, stale });
  }
  return checks;
}
