/** A seeded model: stores that share one archive are run, copied, rolled back and restored. */
// long: each seed opens dozens of stores
import { cpSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { restoreFrom } from '../../../../src/api/database/index.ts';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { openArchive, readBranches, restorePointAt } from '../../../../src/store/backup/index.ts';
import { bytes, inFolder, Stepped, small, stateAt, statesOf } from './archived.ts';

/** Each write adds a key, so a state has all writes of another exactly if it has its keys. */
type Keys = readonly string[];

for (const seed of [1, 2, 3]) {
  test(`no store makes a write of another unrestorable, seed ${seed}`, () =>
    inFolder(async (at) => {
      const [archive, draw] = [at('archive'), seededRandom(seed).stream('acts')];
      const stores: Keys[] = [[]];
      const acknowledged: Keys[] = [];
      /** The writes that no restore by an operator has given up. */
      let wanted: Keys = [];
      let nowMs = Date.now();
      const run = async (store: number, key: string | null): Promise<void> => {
        nowMs += 1_000;
        const options = { archive, isEmbedded: true };
        const stepped = await Stepped.open(at(`${store}`), options, {}, nowMs);
        if (key !== null) {
          await stepped.store.put(bytes(key), bytes('x'));
          stores[store] = [...must(stores[store], 'it exists'), key];
          acknowledged.push(stores[store]);
          wanted = [...wanted, key];
        }
        assert.is(await stepped.archiver.close().finally(() => stepped.store.close()), null);
      };
      const copy = (from: number, to: number): void => {
        rmSync(at(`${to}`), { recursive: true, force: true });
        cpSync(at(`${from}`), at(`${to}`), { recursive: true });
        stores[to] = must(stores[from], 'it exists');
      };
      const restore = async (): Promise<void> => {
        const objects = await openArchive(archive);
        const branches = await readBranches(objects);
        const branch = branches[draw.below(branches.length)]?.archive.name;
        const point = await restorePointAt(objects, { atMs: null, range: null, branch });
        const options = { store: small, beforeFinish: point.beforeFinish };
        await restoreFrom(point.source, at(`${stores.length}`), options).finally(point.close);
        stores.push(Object.keys(await stateAt(archive, null, { branch })));
        wanted = [];
      };

      await run(0, 'first');
      for (let step = 0; step < 30; step++) {
        const act = draw.below(10);
        const [store, other] = [draw.below(stores.length), draw.below(stores.length)];
        if (act < 4) await run(store, `key ${step}`);
        else if (act < 6) await run(store, null);
        else if (act < 9) copy(store, act === 8 && other !== store ? other : stores.length);
        else await restore();

        const states = await statesOf(archive);
        for (const keys of acknowledged) {
          const isKept = states.some((state) => keys.every((key) => key in state));
          assert.ok(isKept, `step ${step}: no branch has ${keys}`);
        }
        const newest = await stateAt(archive, null).catch(codeOf);
        if (typeof newest !== 'object') assert.is(newest, 'THEMIS_ARCHIVE_AMBIGUOUS');
        else for (const key of wanted) assert.ok(key in newest, `step ${step}: it guessed`);
      }
    }));
}

test.run();
