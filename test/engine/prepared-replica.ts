/** The state of a replica on a real LevelDB, prepared to be applied to. */
import { mkdirSync } from 'node:fs';
import { KiB } from '../../src/base/index.js';
import { nodeFileSystem } from '../../src/io/index.js';
import { portableKernel } from '../../src/kernel/index.js';
import { LiveSnapshots, levelStores, StateControl } from '../../src/state/index.js';
import { prepareState, stateDirectory } from '../../src/store/backend/state-service.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';

const identity = { clusterId: new Uint8Array(16).fill(1), nodeId: new Uint8Array(16).fill(2) };

export async function preparedReplica(stream: number) {
  const directory = temporaryFolder();
  mkdirSync(`${directory}/log`);
  const fileSystem = nodeFileSystem();
  const statePath = stateDirectory(directory);
  const start = { directory, statePath, identity, damage: null, logStart: 0, snapshots: [] };
  const around = { fileSystem, stores: levelStores(fileSystem), kernel: portableKernel };
  const { meta } = await prepareState(start, around);
  const ring = new Uint8Array(new SharedArrayBuffer(64 * KiB));
  const shared = { ring, stateControl: new StateControl(), liveSnapshots: new LiveSnapshots() };
  return { serve: { statePath, meta, stream }, shared };
}
