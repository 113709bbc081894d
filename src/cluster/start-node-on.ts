/**
 * The process of a node, and what it owns:
 *
 *   folder     locked; says who the node is
 *   links      serves other nodes and clients; answers `introduce` from the first moment on
 *   place      finds the node's name and its start (find-place.ts)
 *   engine     takes part in the groups, and keeps their members
 *   gossip     newest starts and directory; the leader of the metadata shard looks after that one
 */
import { resolve } from 'node:path';
import { ThemisError } from '../base/index.js';
import { NodeFolder } from '../node/index.js';
import type { NodeOptions, RunningNode } from './node.js';
import type { NodeEnvironment } from './node-links.js';
import { validateNodeOptions } from './node-options.js';
import { NodeProcess } from './node-process.js';

/** Starts a node on what is given. Throws what keeps it from listening; the rest is whenReady's. */
export async function startNodeOn(
  given: NodeOptions,
  environment: NodeEnvironment,
): Promise<RunningNode> {
  const options = validateNodeOptions(given);
  const directory = resolve(options.directory);
  const folder = await NodeFolder.open(directory, environment.machine);
  try {
    const membership = await folder.read();
    const known = membership?.nodes.find(({ node }) => node === membership.self.node);
    const listen = options.listen ?? known?.address;
    if (listen === undefined) {
      const message = `${directory} is empty: a first start needs the options listen and peers.`;
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
    const node = new NodeProcess({
      options,
      zone: options.zone ?? known?.zone ?? 'default',
      folder,
      membership,
      environment,
    });
    await node.begin(listen);
    return node;
  } catch (error) {
    await folder.close();
    throw error;
  }
}
