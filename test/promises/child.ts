/** A program that uses a store until it is killed: `child.js <job as JSON>`. */
import * as shipped from '../fixtures/shipped.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { type Access, openWith } from './access.js';
import { fill, gate, large } from './trial.js';

export interface Job {
  readonly access: Access;
  readonly work: 'batches' | 'saga' | 'one put' | 'long calls';
  readonly name: string;
  readonly keys: readonly string[];
}

const { access, work, name, keys } = JSON.parse(process.argv[2] ?? '') as Job;
const db = await openWith(shipped, access);
if (work === 'one put') await fill(db, keys.slice(0, 1));
for (let round = 1; work === 'batches'; round++) {
  await fill(db, keys, `${round}`);
  console.log(round);
}
if (work === 'long calls') {
  const folder = temporaryFolder();
  await fill(db, keys.slice(0, 1), large);
  const { bytes } = await db.backup(`${folder}/first`);
  const slowly = { bytesPerSecond: 4 * bytes };
  await db.backup(`${folder}/second`, slowly);
  await shipped.restore(`${folder}/second`, `${folder}/restored`, slowly);
  await db.scrub();
  await db.repair();
  await db.takeSnapshot();
  console.log('done');
}
if (work === 'saga') {
  db.registerSaga(name, {
    steps: [
      { name: 'first', run: () => 'by the child' },
      {
        name: 'second',
        run: async ({ key, transaction }) => {
          await transaction((tx) => tx.update(keys[0] ?? '', (calls = '') => `${calls}|`));
          console.log(key);
          await gate().opened;
        },
      },
    ],
  });
  await db.saga(name, null, { id: name });
}
