/**
 * A read-only cluster. Reads need a leader, and an election writes promises. So the nodes start in
 * a temporary folder with links to the immutable files, and to the volumes of devices, which are
 * opened read-only.
 */

import { codeOf, isThemisError, ThemisError, Undo } from '../../../runtime/base/index.js';
import type { ValidatedOptions } from '../../../runtime/config/index.js';
import {
  type FileSystem,
  makeTemporaryFolder,
  nodeFileSystem,
  removeFolder,
  shadowFolder,
} from '../../../runtime/io/index.js';
import { historyName } from '../../../runtime/slo/index.js';
import type { Health, PublicStore } from '../../../store/contract/index.js';
import { acquireReadLock, type ClusterBackends, unchangingStore, clusterName, isNodeName } from '../../../store/core/index.js';
import { prepareLocation } from './cluster-location.js';
import { openClusterOn } from './open-cluster.js';
import { readingDevices, scratchUseOf } from '../stopped/scratch.js';

/** Opens a cluster without a change to its folders. Throws what opening one throws. */
export async function openScratchCluster(
  createBackends: () => ClusterBackends,
  options: ValidatedOptions,
): Promise<PublicStore> {
  const { location } = options;
  const fileSystem = nodeFileSystem();
  const undo = new Undo();
  let scratch = location;
  try {
    const found = { ...options, createIfMissing: false };
    prepareLocation({ fileSystem }, found);
    const lock = acquireReadLock(location, options.kernel);
    undo.add(() => lock.release());
    scratch = await makeTemporaryFolder();
    undo.add(() => removeFolder(scratch));
    await copyCluster(fileSystem, location, scratch);
    const backends = readingDevices(createBackends());
    const store = await openClusterOn(backends, { ...found, location: scratch });
    undo.add(() => store.close());
    const health = (): Health => {
      const found = store.health();
      return { ...found, findings: found.findings.map((one) => one.replaceAll(scratch, location)) };
    };
    const status = () => ({ ...store.status(), location });
    return { ...unchangingStore(store), health, status, close: () => undo.run() };
  } catch (error) {
    await undo.runAfterFailure();
    if (!isThemisError(error)) throw error;
    throw new ThemisError(error.code, error.message.replaceAll(scratch, location), error.cause);
  }
}

/** Nodes whose folders cannot be read are left out: the others may be a majority. */
async function copyCluster(fileSystem: FileSystem, from: string, to: string): Promise<void> {
  await shadowFolder(from, to, (name) =>
    [clusterName, historyName].includes(name) ? 'copy' : 'skip',
  );
  for (const name of fileSystem.list(from).filter(isNodeName)) {
    const node = `${to}/${name}`;
    fileSystem.makeDirectory(node);
    try {
      await shadowFolder(`${from}/${name}`, node, scratchUseOf);
    } catch (error) {
      if (codeOf(error) === undefined || codeOf(error) === 'ENOSPC') throw error;
      await removeFolder(node);
    }
  }
}
