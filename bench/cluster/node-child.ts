/** The process of a node: serves until its parent ends it. */
import { startNode } from '../../src/api/server/index.js';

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
