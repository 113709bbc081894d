/**
 * The faults of a run, from its seed. One node at a time has a fault, and one client; each of the
 * two series goes through all of its kinds in a random order, again and again.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../../../src/base/index.js';
import { shuffled } from '../../../src/chaos/workloads/reads.js';
import type { RandomStream } from '../../../src/io/index.js';
import type { NodeProcesses } from '../../crash/node-processes.js';
import { change } from '../../crash/node-scenarios.js';
import type { ClientProcess } from './client-process.js';
import type { LoopbackLinks } from './loopback-links.js';

export interface FaultScene {
  readonly cluster: NodeProcesses;
  readonly links: LoopbackLinks;
  readonly clients: readonly ClientProcess[];
  readonly random: RandomStream;
  readonly note: (kind: string, target: string) => void;
}

/** Resolves when the fault is over. */
type Fault<Target> = (scene: FaultScene, target: Target, forMs: number) => Promise<void>;

export const nodes = [1, 2, 3];
export const firstShards = 4;
const splitsMax = 8;

export function nodeFaults(scene: FaultScene, signal: AbortSignal): Promise<void> {
  let splits = 0;
  const faults: Record<string, Fault<number>> = {
    'node killed': async ({ cluster }, node, forMs) => {
      await cluster.end(node, 'SIGKILL');
      await delay(forMs / 2);
      await cluster.start(node);
    },
    'node restarted': async ({ cluster }, node) => {
      await cluster.end(node, 'SIGTERM');
      await cluster.start(node);
    },
    'node stopped': ({ cluster }, node, forMs) => cluster.pause(node, forMs),
    'node cut off': async ({ links, clients, random }, node, forMs) => {
      const others = nodes.filter((other) => other !== node);
      links.cut(
        node,
        random.chance(0.5) ? others : [...others, ...clients.map(({ host }) => host)],
      );
      await delay(forMs);
      links.heal(node);
    },
    // Does not wait for the move, so the next fault meets it.
    'shard split': async ({ cluster }) => {
      if (splits < splitsMax) await change(cluster, { kind: 'split', shard: 1 + splits++ });
    },
  };
  return series(scene, faults, nodes, (node) => `node ${node}`, signal);
}

export function clientFaults(scene: FaultScene, signal: AbortSignal): Promise<void> {
  const faults: Record<string, Fault<ClientProcess>> = {
    'client killed': async (_, client) => {
      await client.kill();
      await client.start();
    },
    'client stopped': async (_, client, forMs) => {
      client.signal('SIGSTOP');
      await delay(forMs);
      client.signal('SIGCONT');
    },
    'client cut off': async ({ links, random }, { host }, forMs) => {
      links.cut(host, shuffled(nodes, random).slice(random.below(nodes.length)));
      await delay(forMs);
      links.heal(host);
    },
    'client late': async ({ links, random }, { host }, forMs) => {
      for (const node of nodes) links.delay(host, node, random.chance(0.5) ? random.below(600) : 0);
      await delay(forMs);
      links.heal(host);
    },
  };
  return series(scene, faults, scene.clients, ({ name }) => name, signal);
}

async function series<Target>(
  scene: FaultScene,
  faults: Readonly<Record<string, Fault<Target>>>,
  targets: readonly Target[],
  nameOf: (target: Target) => string,
  signal: AbortSignal,
): Promise<void> {
  const { random, note } = scene;
  for (;;) {
    for (const [kind, fault] of shuffled(Object.entries(faults), random)) {
      await delay(500 + random.below(2_500));
      if (signal.aborted) return;
      const target = must(targets[random.below(targets.length)], 'a target');
      note(kind, nameOf(target));
      await fault(scene, target, 300 + random.below(4_000));
    }
  }
}
