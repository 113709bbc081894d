/**
 * Act 5: three nodes in processes of their own. The one that leads is killed while clients write,
 * and comes back with an empty folder.
 */
import { dirname, join } from 'node:path';
import type { Themis } from '../../../api/database/index.ts';
import { harmless, inParallel, isThemisError, must, plural } from '../../../runtime/base/index.ts';
import { withHandle } from '../../../runtime/io/index.ts';
import { durationText } from '../text/units-text.ts';
import { byteValues, Ledger } from './ledger.ts';
import { NodeProcesses } from './node-processes.ts';
import { now, type Scene, say, waitFor } from './scene.ts';

const writers = 32;
const keysPerWriter = 64;
/** Of the load before the kill, and again after it. A failover takes under a second. */
const shareOfBudget = 0.03;

/**
 * Starts the nodes, and ends them after `use` whatever happens. `use` begins at once, and calls
 * `serving` when it needs the nodes.
 */
export async function onNodes(
  scene: Scene,
  count: number,
  use: (serving: () => Promise<NodeProcesses>) => Promise<void>,
): Promise<void> {
  const { context } = scene;
  const folder = join(dirname(scene.folder), 'cluster');
  context.environment.fileSystem.makeDirectory(folder);
  const starting = NodeProcesses.start(context, folder, count);
  const started = starting.catch(harmless('`serving` throws it, and no node is left'));
  try {
    await use(async () => {
      const nodes = await starting;
      const ports = nodes.endpoints.map((address) => address.split(':')[1]).join(', ');
      await say(scene, `   ${count} processes with mutual TLS on 127.0.0.1, ports ${ports}`);
      return nodes;
    });
    if (!context.signal.aborted) await (await starting).stop();
  } finally {
    await (await started)?.killAll();
  }
}

export async function nodesAct(scene: Scene, nodes: NodeProcesses) {
  const { endpoints, certificates } = nodes;
  const opening = scene.context.environment.connectStore(endpoints, { certificates });
  const report = await withHandle(opening, (store) => killUnderLoad(scene, store, nodes));
  return { nodes: endpoints.length, ...report };
}

async function killUnderLoad(scene: Scene, store: Themis, nodes: NodeProcesses) {
  const { signal } = scene.context;
  const ledger = new Ledger();
  const { counts, stop } = startLoad(scene, store, ledger);
  const phaseMs = scene.budgetMs * shareOfBudget;
  const run = async (): Promise<void> => {
    const until = now(scene) + phaseMs;
    const before = counts.writes;
    await waitFor(scene, async () => now(scene) > until && counts.writes > before);
  };
  const killLeader = async () => {
    await run();
    const leader = await leaderOf(store);
    await nodes.kill(leader.node);
    await run();
    return leader;
  };
  const { node, led } = await killLeader().finally(stop);
  const { writes, failed, longestMs } = counts;
  const shards = plural(led, 'shard');
  await say(scene, `   killed node ${node}, which led ${shards}, while ${writers} clients wrote`);
  const pause = `the longest waited ${durationText(longestMs)}`;
  await say(scene, `   clients saw ${plural(writes, 'write')}, ${failed} failed; ${pause}`);
  scene.context.environment.fileSystem.removeTree(nodes.folderOf(node));
  const startedAt = now(scene);
  await nodes.begin(node);
  const learntMs = now(scene) - startedAt;
  const verifiedBytes = await ledger.verify(store, signal);
  await say(scene, `   deleted its folder; it serves again after ${durationText(learntMs)}`);
  return { writes, failed, longestMs, learntMs, verifiedBytes };
}

/** The node that leads most shards. */
async function leaderOf(store: Themis): Promise<{ readonly node: number; readonly led: number }> {
  const { groups = [] } = await store.info();
  const leaders = groups.flatMap(({ group, leader }) => (group === 0 || !leader ? [] : [leader]));
  const led = (node: number): number => leaders.filter((leader) => leader === node).length;
  const node = must(leaders.toSorted((a, b) => led(b) - led(a))[0], 'a cluster that serves');
  return { node, led: led(node) };
}

/** Clients that each overwrite their own keys, one write after the other. */
function startLoad(scene: Scene, store: Themis, ledger: Ledger) {
  const counts = { writes: 0, failed: 0, longestMs: 0 };
  let isOver = false;
  const done = inParallel(writers, writers, async (writer) => {
    for (let i = 0; !isOver && !scene.context.signal.aborted; i++) {
      const key = `cluster/${writer}/${i % keysPerWriter}`;
      const value = Buffer.from(`write ${i} of ${writer}`);
      const startedAt = now(scene);
      try {
        await store.put<string, Uint8Array>(key, value, byteValues);
        ledger.acknowledged(key, value);
        counts.writes++;
      } catch (error) {
        if (!isThemisError(error)) throw error;
        // It may have happened or not; the ledger allows both.
        ledger.inFlight(key, value);
        counts.failed++;
      }
      counts.longestMs = Math.max(counts.longestMs, now(scene) - startedAt);
    }
  });
  const stop = (): Promise<void> => {
    isOver = true;
    return done;
  };
  return { counts, stop };
}
