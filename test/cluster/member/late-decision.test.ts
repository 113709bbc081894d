/** A commit is acknowledged before all of its shards have heard of it; later calls still see it. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteThemis, type Themis } from '../../../src/api/database/index.ts';
import { ReplicaService } from '../../../src/cluster/replica/service/replica-service.ts';
import { Participant } from '../../../src/protocols/transaction/participant/participant.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { pass, virtualClock } from '../../fixtures/virtual-runtime.ts';
import { protocols } from '../../promises/trial.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const keys = Array.from({ length: 12 }, (_, at) => `key ${at}`);
const lateMs = 50;

/** Calls that follow the commit, with the number of keys that must be left. */
const calls: Record<string, [call: (db: Themis) => Promise<unknown>, left: number]> = {
  clear: [(db) => db.clear(), 0],
  'clear with a limit': [(db) => db.clear({ limit: 5 }), keys.length - 5],
  'clear that relies on the leaders alone': [clearsUnconfirmed, 0],
  del: [(db) => Promise.all(keys.map((key) => db.del(key))), 0],
  'a batch': [(db) => db.batch(keys.map((key) => ({ type: 'del', key }))), 0],
  ifAbsent: [(db) => Promise.allSettled(keys.map((key) => db.del(key, { ifAbsent: true }))), 12],
  stat: [
    async (db) => assert.ok((await Promise.all(keys.map((k) => db.stat(k)))).every(Boolean)),
    12,
  ],
  has: [
    async (db) => assert.ok((await Promise.all(keys.map((k) => db.has(k)))).every(Boolean)),
    12,
  ],
  watch: [watchesOnlyLater, 12],
};

/** A client confirms before its marks for released nodes; new ones wait by themselves. */
async function clearsUnconfirmed(db: Themis): Promise<void> {
  const { confirm } = ReplicaService.prototype;
  ReplicaService.prototype.confirm = async () => 0;
  await db.clear().finally(() => Object.assign(ReplicaService.prototype, { confirm }));
}

async function watchesOnlyLater(db: Themis): Promise<void> {
  const watch = db.watch();
  await db.put('key 0', 'later');
  const { value } = await watch.next();
  assert.equal(
    value?.changes.map(({ key }) => key),
    ['key 0'],
  );
  await watch.return();
}

test('every kind of call is ordered after it', async () => {
  const world = new NodeWorld(3, 'virtual');
  world.areBusy = true;
  const { finishAll } = Participant.prototype;
  Participant.prototype.finishAll = async function (ends) {
    await pass(lateMs);
    return finishAll.call(this, ends);
  };
  try {
    await world.startAll([1, 2, 3], { shards: 4 });
    const db = new RemoteThemis<string, string>('late', {}, () => clientOf(world), virtualClock);
    for (const protocol of protocols) {
      for (const [name, [call, left]] of Object.entries(calls)) {
        const operations = keys.map((key) => ({ type: 'put', key, value: name }) as const);
        await db.transaction((tx) => tx.batch(operations), { protocol });
        await call(db);
        assert.is((await db.keys().all()).length, left, `${name} after ${protocol}`);
        await db.clear();
      }
    }
    await db.close();
  } finally {
    Participant.prototype.finishAll = finishAll;
    await world.close();
  }
});

test.run();
