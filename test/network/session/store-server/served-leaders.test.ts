/** Transactions of several processes at one owner. The owner's time passes only when told. */
import { setImmediate as turn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteThemis, type Themis } from '../../../../src/api/database/index.ts';
import { Caller } from '../../../../src/network/frames/index.ts';
import { DirectLink, RemoteStore, serveStore } from '../../../../src/network/session/index.ts';
import { Deferred } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import {
  keepProcessAlive,
  memoryFramePorts,
  nodeTimers,
} from '../../../../src/runtime/io/index.ts';
import {
  contentsOf,
  type Machine,
  newMachine,
  type OpenedStore,
  openOn,
  powerCut,
} from '../../../crash/memory-machine.ts';

const loop = { timers: nodeTimers(), keepAlive: keepProcessAlive };
const patient = { timeoutMs: 600_000 };

interface Folder extends OpenedStore {
  readonly machine: Machine;
  /** Each has its own connection. */
  readonly handles: readonly [Themis, Themis, Themis];
  readonly callers: readonly Caller[];
}

function scenario(name: string, play: (folder: Folder) => Promise<void>): void {
  test(name, async () => {
    const release = keepProcessAlive();
    const machine = newMachine();
    const opened = await openOn(machine);
    const callers: Caller[] = [];
    const connect = (): Themis => {
      const [near, far] = memoryFramePorts({ defer: setImmediate });
      serveStore(opened.store, far);
      const caller = new Caller(near, loop);
      callers.push(caller);
      return new RemoteThemis('served', {}, async () => new RemoteStore(new DirectLink(caller)));
    };
    const handles = [connect(), connect(), connect()] as const;
    try {
      await Promise.all(handles.map((db) => db.open()));
      await play({ ...opened, machine, handles, callers });
    } finally {
      await Promise.all(handles.map((db) => db.close()));
      await opened.store.close().finally(release);
    }
  });
}

/** All that needs no time has happened after these. */
async function turns(): Promise<void> {
  for (let left = 50; left > 0; left--) await turn();
}

async function syncsOf({ store }: Folder): Promise<number> {
  return Number(/themis_log_sync_seconds_count.* (\d+)/.exec(await store.metrics())?.[1]);
}

/** An increment of `n` that pauses in each of its first two runs, after the read. */
function pausedIncrement(db: Themis) {
  const pauses = [new Deferred(), new Deferred()] as const;
  const state = { runs: 0, isDone: false, pauses };
  const done = db.transaction(async (tx) => {
    const pause = pauses[state.runs++];
    await tx.increment('n');
    await pause?.promise;
  }, patient);
  const end = () => void Object.assign(state, { isDone: true });
  done.then(end, end);
  return Object.assign(state, { done });
}

/** Two increments in their second attempts: the first has the turn, and the other waits for it. */
async function queued({ handles: [one, two, three] }: Folder) {
  const both = [pausedIncrement(one), pausedIncrement(two)] as const;
  await turns();
  await three.put('n', '10');
  for (const { pauses } of both) {
    pauses[0].resolve();
    await turns();
  }
  assert.equal([both[0].runs, both[1].runs], [2, 1]);
  return both;
}

scenario('transactions on a busy key run twice at most, and share syncs', async (folder) => {
  const before = await syncsOf(folder);
  let runsMax = 0;
  const count = async (db: Themis): Promise<void> => {
    for (let left = 4; left > 0; left--) {
      let runs = 0;
      await db.transaction((tx) => {
        runsMax = Math.max(runsMax, ++runs);
        return tx.increment('n');
      }, patient);
    }
  };
  await Promise.all(folder.handles.flatMap((db) => Array.from({ length: 10 }, () => count(db))));
  assert.equal([await folder.handles[0].get('n'), runsMax], ['120', 2]);
  const syncs = (await syncsOf(folder)) - before;
  assert.ok(syncs > 0 && syncs <= 30, `${syncs} syncs`);
});

scenario('a first attempt lets the turn of another process end', async (folder) => {
  const [holder, next] = await queued(folder);
  // Its read is still current, so nothing but the turn keeps it from committing.
  const first = folder.handles[2].transaction((tx) => tx.increment('n'), patient);
  await turns();
  for (const { pauses } of [holder, next]) pauses[1].resolve();
  assert.equal([await first, holder.runs, next.runs], [13, 2, 2]);
});

scenario('a commit waits for the next one on its key, for a bounded time', async (folder) => {
  const [holder, next] = await queued(folder);
  const afterCut = async () => {
    const { store } = await openOn(powerCut(folder.machine, 'drop-unsynced'));
    return (await contentsOf(store).finally(() => store.close())).get('n');
  };
  holder.pauses[1].resolve();
  await turns();
  assert.equal([holder.isDone, next.runs, await afterCut()], [false, 2, '10']);
  folder.clock.advance(limits.syncWaitMs);
  await holder.done;
  assert.is(await afterCut(), '11');
  next.pauses[1].resolve();
  await next.done;
  assert.is(await afterCut(), '12');
});

scenario('a transaction that only reads ends the wait of the commit it saw', async (folder) => {
  const [holder, next] = await queued(folder);
  holder.pauses[1].resolve();
  await turns();
  const read = await folder.handles[2].transaction((tx) => tx.get('n'), patient);
  await turns();
  assert.equal([read, holder.isDone], ['11', true]);
  next.pauses[1].resolve();
  await next.done;
});

scenario('a turn ends with its connection', async (folder) => {
  const [holder, next] = await queued(folder);
  folder.callers[0]?.close();
  for (const { pauses } of [holder, next]) pauses[1].resolve();
  await next.done;
  assert.is(await folder.handles[2].get('n'), '11');
});

test.run();
