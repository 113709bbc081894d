/** Nodes of this process that reach each other over sockets. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { startNode } from '../../../src/api/server/index.js';
import type { RunningNode } from '../../../src/cluster/member/index.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';
import { freeAddresses } from './free-ports.js';

const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };

/** Founds a cluster of two shards, and ends it when the work is done. */
export async function onSockets(
  count: number,
  work: (addresses: readonly string[], nodes: readonly RunningNode[]) => Promise<void>,
): Promise<void> {
  const root = temporaryFolder();
  const peers = await freeAddresses(count);
  const nodes: RunningNode[] = [];
  try {
    for (const [at, listen] of peers.entries()) {
      const directory = join(root, `n${at}`);
      const shared = { peers, certificates: null, shards: 2, engine };
      nodes.push(await startNode({ directory, listen, ...shared }));
    }
    await Promise.all(nodes.map((node) => node.whenReady()));
    await work(peers, nodes);
  } finally {
    for (const node of nodes) await node.stop();
    rmSync(root, { recursive: true, force: true });
  }
}
