/** Scenarios in which a majority is unreachable or lost, or a store is restored. */

import { machineMs, nodeClock } from '../../../runtime/io/index.ts';
import { clientHosts } from '../rig/clients.ts';
import { recordedKeys } from '../workloads/recorded-keys.ts';
import { findInCopy, type WriteEntry } from '../workloads/writes.ts';
import { killed, killNode } from './process-faults.ts';
import type { ChaosScenario, Stage } from './stage.ts';

const successors = ['new-1', 'new-2', 'new-3'];
/** An archive has one restore point per second. */
const archiveStepMs = 1_000;
/** Filler data, so that a restore lasts long enough for a fault to hit it. */
const ballast = { batches: 20, keys: 500, value: '.'.repeat(100) };

function killMajority(stage: Stage): Promise<void> {
  const { peers } = stage.node();
  const plan = `kill ${peers.join(' and ')}`;
  return stage.fault(plan, peers, () => killed(stage, peers), { blocks: true });
}

/**
 * Loses the nodes one after the other. In between, every commit needs the survivor, so it has all
 * acknowledged writes and the checkers need not tolerate any loss.
 */
async function loseMajority(stage: Stage): Promise<void> {
  const { cluster, clients, site } = stage;
  const { host: survivor, peers } = stage.node();
  for (const host of peers) {
    await clients.writesGoOn();
    await stage.act(`kill ${host} and delete its folder`, [host], async () => {
      await cluster.end([host], 'SIGKILL');
      await cluster.replaceFolder(host, null);
    });
  }
  await stage.act(`recover the cluster from ${survivor}`, [survivor, ...clientHosts], async () => {
    await Promise.all(clientHosts.map((host) => clients.kill(host)));
    await cluster.end([survivor], 'SIGKILL');
    await site.command('cluster', 'recover', cluster.folderOf(survivor), '--yes');
    await cluster.start([survivor]);
    const [{ place }, db] = [stage.deps, await cluster.reconnectOperator()];
    Object.assign(place, { db, keys: recordedKeys(db.sublevel(place.name), place.history) });
    await clients.startAll();
    await clients.work();
    await clients.writesGoOn();
  });
  await stage.act('start two empty nodes', peers, () => cluster.start(peers));
}

async function addBallast({ deps: { place } }: Stage): Promise<void> {
  for (let batch = 0; batch < ballast.batches; batch++) {
    const puts = Array.from({ length: ballast.keys }, (_, at) => {
      return { type: 'put', key: `ballast/${batch}/${at}`, value: ballast.value } as const;
    });
    await place.keys.batch(puts);
  }
}

/**
 * Restores into a new cluster and kills one of its nodes as soon as entries arrive. The copy must
 * match a single point in time between the two given times.
 */
async function restoreIntoNew(stage: Stage, words: string[], earliestMs: number, latestMs: number) {
  const { site, clients, deps } = stage;
  const victim = stage.pick(successors);
  const found = () => stage.cluster.foundAnother(successors);
  const target = await stage.act('found a new cluster', successors, found);
  const committed = (await (await target.operator()).info()).committedIndex;
  await stage.act(`restore, and kill ${victim} meanwhile`, successors, async () => {
    let isOver = false;
    const restored = site.command('restore', ...words, ...target.reach()).finally(() => {
      isOver = true;
    });
    const killing = target
      .until('the restore writes', (groups) => {
        return isOver || groups.reduce((sum, group) => sum + group.committed, 0) > committed + 8;
      })
      .then(() => target.end([victim], 'SIGKILL'));
    await Promise.all([restored, killing]);
  });
  const copy = (await target.operator()).sublevel(deps.place.name);
  const writes = clients.records<WriteEntry>('writes');
  const wrong = await findInCopy(copy, writes, earliestMs, latestMs);
  deps.violations.push(...wrong.map((text) => `in the restored cluster: ${text}`));
  const { length } = await copy.iterator({ gte: 'ballast/', lt: 'ballast0' }).all();
  const expected = ballast.batches * ballast.keys;
  stage.expect(length === expected, `The restored cluster has ${length} of ${expected} old keys.`);
  await target.end(target.nodes, 'SIGKILL');
}

async function backUpAndRestore(stage: Stage): Promise<void> {
  const backup = stage.site.path('backup');
  await addBallast(stage);
  const earliestMs = machineMs();
  await stage.act('back up', [], () => stage.operate('backup', backup));
  await restoreIntoNew(stage, [backup], earliestMs, machineMs());
}

/** Resolves with the current point in time, once the archive covers it. */
async function archivedMoment({ site, deps }: Stage) {
  const [wallMs, atMs] = [nodeClock().wallMs(), machineMs()];
  await site.until('the archive has this moment', async () => {
    const { archive } = await deps.place.db.info();
    return (archive?.archivedMs ?? 0) > wallMs || (archive?.problem ?? false);
  });
  return { time: new Date(wallMs).toISOString(), atMs };
}

/** The leader of the metadata shard writes the archive. */
async function restoreFromArchive(stage: Stage): Promise<void> {
  await addBallast(stage);
  await archivedMoment(stage);
  await killNode(stage, await stage.leader(0));
  const earlier = await archivedMoment(stage);
  const { time, atMs } = await archivedMoment(stage);
  const words = [stage.site.path('archive'), '--at', time];
  await restoreIntoNew(stage, words, earlier.atMs - archiveStepMs, atMs + archiveStepMs);
}

export const disasterScenarios: readonly ChaosScenario[] = [
  {
    name: 'majority-away',
    summary: 'two of three nodes are killed, and come back',
    round: killMajority,
  },
  {
    name: 'majority-lost',
    summary: 'two of three nodes are lost with their folders; themis cluster recover goes on',
    round: loseMajority,
    // Watches have to start over after a recovery, and the survivor may lack new fragments.
    without: ['watch', 'overwrites', 'shapes'],
    roundsMax: 1,
  },
  {
    name: 'restore-under-load',
    summary: 'a backup under load fills a new cluster, which loses a node meanwhile',
    round: backUpAndRestore,
    roundsMax: 1,
  },
  {
    name: 'archive-restore',
    summary: 'the writer of the archive is killed; a later second is restored into a new cluster',
    round: restoreFromArchive,
    roundsMax: 1,
    flags: (site) => ['--archive', site.path('archive')],
  },
];
