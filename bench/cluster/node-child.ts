/** The process of a node, with the heap of `themis node`. It serves until its parent ends it. */
import { setFlagsFromString } from 'node:v8';
import { startNode } from '../../src/api/server/index.ts';
import { memoryBytes } from '../../src/runtime/config/index.ts';
import { heapFlags } from '../../src/tools/cli/node/heap-flags.ts';

for (const flag of heapFlags(process.execArgv, memoryBytes)) setFlagsFromString(flag);

process.once('disconnect', () => process.exit(1));
process.once('message', async (message) => {
  const { certificates = null, ...options } = message as {
    readonly directory: string;
    readonly listen: string;
    readonly peers: readonly string[];
    readonly shards: number | undefined;
    readonly certificates?: string;
  };
  const node = await startNode({ ...options, certificates });
  await node.whenReady();
  process.send?.('ready');
});
