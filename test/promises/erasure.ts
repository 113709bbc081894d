/** docs/run/ERASURE.md. Each check has a store of its own, because it drops the whole history. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import * as assert from 'uvu/assert';
import type { Themis, Transaction } from '../../src/index.ts';
import { openFiles } from '../../src/modules/files/index.ts';
import { openQueue } from '../../src/modules/queue/index.ts';
import { filesWith, markedValue, newMark } from '../fixtures/stored-bytes.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { lasting, openBy } from './forms.ts';
import { spreadKeys } from './keys.ts';
import { Nodes } from './nodes.ts';
import {
  beside,
  errorOf,
  gate,
  KiB,
  MiB,
  marked,
  numbered,
  outcome,
  protocols,
  type Topic,
  type Trial,
  until,
} from './trial.ts';

const asBytes = { valueEncoding: 'buffer' } as const;
const drop = { history: 'drop' } as const;
/** Too large for the log in every form. */
const largeBytes = MiB + 100 * KiB;

/** A store with the values of a customer who leaves, and of one who stays. */
class Customers {
  readonly db: Themis;
  readonly folder: string;
  readonly nodes: Nodes | null;
  readonly #leaves = { marks: [newMark()], blobs: [] as number[] };
  readonly #stays = new Map<string, Buffer>();

  private constructor(db: Themis, folder: string, nodes: Nodes | null) {
    this.db = db;
    this.folder = folder;
    this.nodes = nodes;
  }

  static async open({ site: { access }, own }: Trial): Promise<Customers> {
    if (access.kind === 'connect') {
      const nodes = own(await Nodes.found(3));
      const db = own(await openBy({ ...access, addresses: nodes.addresses }));
      return new Customers(db, nodes.folder, nodes);
    }
    const folder = temporaryFolder();
    const open = async () => own(await openBy({ ...access, ...{ folder } }));
    if (access.kind === 'shared') await open();
    return new Customers(await open(), folder, null);
  }

  /** The files that have a value of the customer who leaves. */
  get traces(): string[] {
    return filesWith(this.folder, this.#leaves);
  }

  leaving(bytes: number, filler: 'random' | 'zeros' = 'random'): Buffer {
    return markedValue(this.#leaves.marks[0] as Buffer, bytes, filler);
  }

  async putLeaving(key: string, bytes: number, filler?: 'zeros'): Promise<void> {
    await this.db.putStream(key, Readable.from([this.leaving(bytes, filler)]));
    const large = (await this.db.stat(key))?.large;
    if (large) this.#leaves.blobs.push(large.blob);
  }

  async putStaying(keys: readonly string[], bytes: number): Promise<void> {
    const puts = keys.map((key) => {
      return { type: 'put', key, value: markedValue(newMark(), bytes, 'random') } as const;
    });
    await this.db.batch(puts, asBytes);
    for (const { key, value } of puts) this.#stays.set(key, value);
  }

  async assertErased(): Promise<void> {
    assert.equal(this.traces, []);
    for (const [key, value] of this.#stays) {
      assert.ok(value.equals((await this.db.get<string, Buffer>(key, asBytes)) as Buffer), key);
    }
    const large = (await this.db.stat('stays/large'))?.large;
    assert.is(large?.present, large?.fragments);
  }

  async causes(): Promise<string[]> {
    const { code, hints } = await errorOf(this.db.compactRange(drop));
    assert.is(code, 'THEMIS_ERASURE_INCOMPLETE');
    return [...new Set(hints.heldBy?.map(({ cause, node }) => `${cause} ${node ?? ''}`.trim()))];
  }
}

/** Leaves what repairs would: a replaced state, damaged files, and the folder before a rejoin. */
function setAside({ folder }: Customers, value: Buffer): void {
  const put = (directory: string, name: string): void => {
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${directory}/${name}`, value);
  };
  for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const [, parent = '', name] = /^(.*[/\\])?(log|state|shards)$/.exec(path) ?? [];
    const directory = `${folder}/${parent}`;
    if (name === 'log') put(`${directory}log`, '0000000000000001.wal.superseded');
    if (name === 'log' || name === 'state') put(`${directory}aside`, 'damaged');
    if (name === 'state') put(`${directory}state.broken`, '000005.log');
    if (name === 'shards') put(`${directory}lost/1/log`, '0000000000000001.wal');
  }
}

const day = { ttlMs: 86_400_000 };

/** Each feature that copies a key stores the name, and resolves with the call that deletes it. */
const keyCopies: Record<string, (db: Themis, name: string) => Promise<() => Promise<unknown>>> = {
  'the first key of a table': async (db, name) => {
    await db.put(`\0${name}`, '');
    return () => db.del(`\0${name}`);
  },
  'the bounds of a compaction and of a clear': async (db, name) => {
    await db.put(`${name}/1`, '');
    await db.compactRange({ prefix: name });
    return () => db.clear({ prefix: name });
  },
  'a key that never had a value': async (db, name) => () => db.del(name),
  'a TTL': async (db, name) => {
    await db.put(name, '', day);
    return () => db.del(name);
  },
  'a TTL that was replaced': async (db, name) => {
    await db.put(name, '', day);
    await db.put(name, '');
    return () => db.del(name);
  },
  'a TTL that has just ended': async (db, name) => {
    await db.put(name, name, day);
    return async () => {
      await db.put(name, name, { ttlMs: 1 });
      await until('it has expired', async () => !(await db.has(name)));
    };
  },
  'a counter': async (db, name) => {
    await db.increment(name, 1, day);
    return () => db.del(name);
  },
  'a large value': async (db, name) => {
    await db.put(name, randomBytes(largeBytes), { ...asBytes, ...day });
    return () => db.del(name);
  },
  'a sublevel': async (db, name) => {
    await db.sublevel(name).put('key', '');
    return () => db.sublevel(name).clear();
  },
  'a snapshot': async (db, name) => {
    await db.put(name, 'old');
    const snapshot = db.snapshot();
    await db.get(name, { snapshot });
    await db.del(name);
    return () => snapshot.close();
  },
  ...Object.fromEntries(
    protocols.map((protocol) => [
      `a transaction by ${protocol}`,
      async (db: Themis, name: string) => {
        const change = (write: (tx: Transaction<string, string>, key: string) => unknown) => {
          const all = async (tx: Transaction<string, string>): Promise<void> => {
            for (const key of spreadKeys(name)) await write(tx, key);
          };
          return db.transaction(all, { protocol });
        };
        await change((tx, key) => tx.put(key, ''));
        return () => change((tx, key) => tx.del(key));
      },
    ]),
  ),
  'the key and the indexes of a record': async (db, name) => {
    const indexes = { byName: ['name'], byMail: { fields: ['mail'], unique: true } } as const;
    const people = await db.collection('people', { key: ['id'], indexes });
    await people.put({ id: name, name, mail: name }, day);
    return () => people.del([name]);
  },
  'a dropped collection': async (db, name) => {
    await (await db.collection('dropped', { key: ['id'] })).put({ id: name });
    const indexed = await db.collection('dropped', { key: ['id'], indexes: { byId: ['id'] } });
    assert.is((await indexed.by('byId').page({})).records.length, 1);
    return () => db.dropCollection('dropped');
  },
  'the name, metadata and bytes of a file, its copy and an upload': async (db, name) => {
    const files = openFiles(db, 'erased');
    const bytes = Buffer.concat([Buffer.from(name), randomBytes(largeBytes)]);
    await files.put(name, bytes, { metadata: name });
    await files.copy(name, 'copy');
    await files.uploads.create({ id: name });
    await files.uploads.append(name, name, { offset: 0 });
    return () => Promise.all([files.del(name), files.del('copy'), files.uploads.abort(name)]);
  },
  'the id of a job': async (db, name) => {
    const queue = openQueue(db, 'jobs');
    await queue.add(name, { id: name });
    const stop = new AbortController();
    return () => queue.work(() => stop.abort(), { signal: stop.signal });
  },
  'the id, input and result of a saga': async (db, name) => {
    db.registerSaga('echo', { steps: [{ name: 'echo', run: ({ input }) => input }] });
    await db.saga('echo', name, { id: name });
    return () => db.sagas.delete(name);
  },
  'the name of a lease': async (db, name) => {
    const lease = await db.lease(name, { ttlMs: 600_000 });
    return () => lease.release();
  },
};

export const erasure: Topic = {
  'no file has a key that was deleted before the call, whichever feature has copied it': marked(
    { forms: lasting },
    async (trial) => {
      const store = await Customers.open(trial);
      const { db, folder } = store;
      await store.putStaying(numbered('{stays}/', 80), 32 * KiB);
      await db.put('stays', '', day);
      const copies = [];
      for (const [feature, create] of Object.entries(keyCopies)) {
        const name = newMark().toString('hex');
        copies.push({ feature, marks: [Buffer.from(name)], remove: await create(db, name) });
      }
      await db.compactRange();
      await db.takeSnapshot();
      for (const { remove } of copies) await remove();
      const marks = copies.flatMap((copy) => copy.marks);
      assert.match(filesWith(folder, { marks, blobs: [] }).join(' '), /MANIFEST/);

      await db.compactRange(drop);
      const hasTraces = filesWith(folder, { marks, blobs: [] }).length > 0;
      const traces = (hasTraces ? copies : []).flatMap(({ feature, marks }) => {
        return filesWith(folder, { marks, blobs: [] }).map((path) => `${feature}: ${path}`);
      });
      assert.equal(traces, []);
      await store.assertErased();
    },
  ),

  'no file has a value that was deleted or replaced before the call': marked(
    { forms: lasting },
    async (trial) => {
      const store = await Customers.open(trial);
      const { db } = store;
      await store.putStaying(['stays/large'], largeBytes);
      await store.putLeaving('leaves/large', largeBytes);
      await store.putLeaving('leaves/compressed', 2 * largeBytes, 'zeros');
      await store.putLeaving('replaced/large', largeBytes);
      for (const key of spreadKeys('leaves/')) await store.putLeaving(key, 3 * KiB, 'zeros');
      // One state grows so large that its snapshot links the tables, with parity in a plain store.
      await store.putStaying(numbered('{stays}/', 80), 32 * KiB);
      await db.put('replaced/{stays}', store.leaving(20 * KiB), asBytes);
      await db.compactRange();
      await db.takeSnapshot();
      // A closed snapshot has left older versions in the state.
      const snapshot = db.snapshot();
      await db.hasMany([...spreadKeys('leaves/')], { snapshot });
      for (const protocol of protocols) {
        const write = async (tx: Transaction<string, string>): Promise<void> => {
          for (const key of spreadKeys('leaves/'))
            await tx.put(key, store.leaving(KiB).toString('hex'), { valueEncoding: 'hex' });
        };
        await db.transaction(write, { protocol });
      }
      await store.putStaying(['replaced/large', 'replaced/{stays}'], 100);
      await db.clear({ prefix: 'leaves/' });
      await snapshot.close();
      setAside(store, store.leaving(KiB));
      const before = store.traces.join(' ');
      for (const kind of [/\.wal /, /\.volume/, /\.linked\/\d+\.ldb/, /state\/\d+\./]) {
        assert.match(before, kind);
      }

      let writes = 0;
      const write = () => store.putStaying([`stays/busy-${writes++ % 5}`], 100);
      await beside([write], () => db.compactRange({ ...drop, prefix: 'other/' }));
      await store.assertErased();
      await until('it is healthy', async () => (await db.health()).verdict === 'healthy');
    },
  ),

  'an open reader is reported, and keeps its values': marked({ forms: lasting }, async (trial) => {
    const store = await Customers.open(trial);
    const { db } = store;
    const keys = ['{leaves}/small', '{leaves}/large'] as const;
    await store.putLeaving(keys[0], KiB);
    await store.putLeaving(keys[1], largeBytes);
    const snapshot = trial.own(db.snapshot());
    const values = await db.getMany([...keys], { ...asBytes, snapshot });
    await db.clear();
    assert.match((await store.causes()).join(), /^(reader( \d)?,?)+$/);
    assert.equal(await db.getMany([...keys], { ...asBytes, snapshot }), values);
    await snapshot.close();
    await db.compactRange(drop);
    await store.assertErased();
  }),

  'a stream that is being written keeps its fragments': marked(
    { forms: lasting },
    async (trial) => {
      const { db, folder } = await Customers.open(trial);
      // A client sends parts of 16 MiB. No key names their fragments yet.
      const resumed = gate();
      const part = randomBytes(18 * MiB);
      const source = async function* () {
        yield part;
        await resumed.opened;
        yield part.subarray(0, KiB);
      };
      const written = db.putStream('upload', Readable.from(source()));
      const files = () => readdirSync(folder, { recursive: true, encoding: 'utf8' });
      await until('it has fragments', () => files().some((name) => name.endsWith('.volume')));
      const erased = await outcome(db.compactRange(drop)).finally(resumed.open);
      assert.match(erased, /^(ok|THEMIS_ERASURE_INCOMPLETE)$/);
      await written;
      await until('the last copy, which a write does not wait for', async () => {
        const large = (await db.stat('upload'))?.large;
        return large?.present === (large?.fragments ?? -1);
      });
      const value = await db.get<string, Buffer>('upload', asBytes);
      assert.ok(value?.equals(Buffer.concat([part, part.subarray(0, KiB)])));
    },
  ),

  'a node that is down is reported, and is erased after its return': marked(
    { forms: ['connect'] },
    async (trial) => {
      const store = await Customers.open(trial);
      const { db, nodes } = store;
      await store.putStaying(['stays/large'], largeBytes);
      for (const key of spreadKeys('leaves/large')) await store.putLeaving(key, largeBytes);
      for (const key of spreadKeys('leaves/')) await store.putLeaving(key, KiB);
      await nodes?.stop(2, 'drained');
      await db.clear({ prefix: 'leaves/' });
      assert.match((await store.causes()).join(), /^node \d$/);
      await nodes?.start(2);
      await db.compactRange(drop);
      await store.assertErased();
      // A new replica gets nothing of the old log.
      await nodes?.stop(1, 'wiped');
      await nodes?.start(1);
      await until('it is healthy', async () => (await db.health()).verdict === 'healthy');
      assert.equal(store.traces, []);
    },
  ),
};
