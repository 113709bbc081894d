/** A read-only store with replicas: its nodes run in a temporary copy (stopped/scratch.ts). */

import { codeOf, Undo } from '../../../runtime/base/index.ts';
import type { ValidatedOptions } from '../../../runtime/config/index.ts';
import {
  type FileSystem,
  nodeFileSystem,
  removeFolder,
  shadowFolder,
} from '../../../runtime/io/index.ts';
import { historyName } from '../../../runtime/slo/index.ts';
import type { Health, PublicStore } from '../../../store/contract/index.ts';
import {
  type ClusterBackends,
  checkFolderAt,
  clusterName,
  isNodeName,
  unchangingStore,
} from '../../../store/core/index.ts';
import { copyNodeFolder, readingDevices, ScratchFolders } from '../stopped/scratch.ts';
import { openClusterOn } from './open-cluster.ts';

/** Opens a cluster without a change to its folders. Throws what opening one throws. */
export async function openScratchCluster(
  createBackends: () => ClusterBackends,
  options: ValidatedOptions,
): Promise<PublicStore> {
  const { location } = options;
  const fileSystem = nodeFileSystem();
  const undo = new Undo();
  const scratch = new ScratchFolders(undo);
  try {
    const found = { ...options, createIfMissing: false };
    checkFolderAt('replicas', fileSystem, location, found);
    const copy = await scratch.create(location, options.kernel);
    await copyCluster(fileSystem, location, copy);
    const backends = readingDevices(createBackends());
    const store = await openClusterOn(backends, { ...found, location: copy });
    undo.add(() => store.close());
    const health = (): Health => {
      const found = store.health();
      return { ...found, findings: found.findings.map((one) => scratch.withOriginalPaths(one)) };
    };
    const status = () => ({ ...store.status(), location });
    return { ...unchangingStore(store), health, status, close: () => undo.run() };
  } catch (error) {
    await undo.runAfterFailure();
    throw scratch.translated(error);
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
      await copyNodeFolder(`${from}/${name}`, node);
    } catch (error) {
      if (codeOf(error) === undefined || codeOf(error) === 'ENOSPC') throw error;
      await removeFolder(node);
    }
  }
}
