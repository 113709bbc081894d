/** A program that uses a store until it is killed: `child.ts <job as JSON>`. */
import * as shipped from '../fixtures/shipped.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type Access, openWith } from './access.ts';
import { fill, gate, large, times } from './trial.ts';

export interface Job {
  readonly access: Access;
  readonly work:
    | 'batches'
    | 'saga'
    | 'one put'
    | 'long calls'
    | 'records'
    | 'migrations'
    | 'jobs'
    | 'upload'
    | 'clear'
    | 'clear of records';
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
if (work === 'clear') {
  const [first = '', later = ''] = keys;
  void db.clear({ gte: name, lt: `${name}~` });
  await db.put(later, 'v');
  while (await db.has(first)) await new Promise(setImmediate);
  process.kill(process.pid, 'SIGKILL');
}
if (work === 'clear of records') {
  const items = await db.collection(name, { key: ['id'], indexes: { byCode: ['code'] } });
  // A listener runs between two steps, so the kill does not depend on speed.
  db.on('write', (operations) => {
    if (operations.some(({ type }: { type: string }) => type === 'del'))
      process.kill(process.pid, 'SIGKILL');
  });
  await items.clear({ gte: [10] });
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
if (work === 'records') {
  const { itemIndexes, openItems, randomWriter } = await import('./collection-model.ts');
  const items = await openItems(db, name, { byCode: itemIndexes.byCode });
  const seed = Date.now() % 1_000_000;
  console.error(`random writes with seed ${seed}`);
  const write = async (worker: number): Promise<void> => {
    for (const next = randomWriter(db, items, seed + worker, true); ; console.log(worker))
      await next();
  };
  // The kill meets writes, and a build or a drop.
  const rebuild = async (): Promise<void> => {
    for (;;) await (await openItems(db, name, itemIndexes)).dropIndex('byTag');
  };
  await Promise.all([rebuild(), ...[0, 1, 2].map(write)]);
}
for (let last = 1; work === 'migrations'; last++) {
  const raise = (person: { cents: number }) => ({ ...person, cents: person.cents + 1 });
  await db.collection(name, {
    key: ['id'],
    migrations: { [last]: raise },
    onMigration: () => console.log(last),
  });
}
if (work === 'jobs') {
  const { openQueue } = await import('../../src/modules/queue/index.ts');
  const queue = openQueue<number>(db, name, { claimMs: 1_000 });
  await db.transaction((tx) => Promise.all(times(40, (data) => tx.in(queue).add(data))));
  // The first job never ends.
  await queue.work(({ data }) => (data === 0 ? gate().opened : console.log(data)), {
    concurrency: 4,
  });
}
if (work === 'upload') {
  const { uploads } = (await import('../../src/modules/files/index.ts')).openFiles(db, name);
  await uploads.create({ id: 'id' });
  for (let at = 0; ; at++) {
    const piece = `${at}`.padEnd(large.length, large);
    console.log((await uploads.append('id', piece, { offset: at * large.length })).bytes);
  }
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
