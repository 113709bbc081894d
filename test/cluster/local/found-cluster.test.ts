/** What the files of a cluster say of it when some of them are missing, damaged or old. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/base/index.js';
import { findCluster } from '../../../src/cluster/local/found-cluster.js';
import { portableKernel as kernel } from '../../../src/kernel/index.js';
import {
  type ClusterManifest,
  nodeFolder,
  writeCluster,
  writeMember,
} from '../../../src/node/cluster-folder.js';
import { MemoryFileSystem } from '../../doubles/index.js';

const clusterId = new Uint8Array(16).fill(9);
const shape = { isTakenOver: false, clusterId, nodes: 3, groups: 2 };
const created: ClusterManifest = { ...shape, state: 'created', incarnations: [1, 2, 1] };
const creating: ClusterManifest = { ...shape, state: 'creating', incarnations: [1, 1, 1] };

/** A folder with these nodes, of which some have their file `member`. */
function folder(manifest: ClusterManifest | null, nodes: number[], members: number[]) {
  const ports = { fileSystem: new MemoryFileSystem(), kernel };
  ports.fileSystem.makeDirectory('/c');
  if (manifest !== null) writeCluster(ports, '/c', manifest);
  for (const node of nodes) ports.fileSystem.makeDirectory(nodeFolder('/c', node));
  for (const node of members) {
    const incarnation = node === 2 ? 2 : 1;
    writeMember(ports, nodeFolder('/c', node), { ...shape, node, incarnation, heard: [] });
  }
  return ports;
}

const rows: readonly {
  readonly what: string;
  readonly ports: ReturnType<typeof folder>;
  readonly state: string | null;
  readonly incarnations?: readonly number[];
  readonly isManifestLost?: boolean;
}[] = [
  { what: 'an empty folder is no cluster', ports: folder(null, [], []), state: null },
  {
    what: 'empty folders, or links to new drives, are no cluster',
    ports: folder(null, [1, 2, 3], []),
    state: null,
  },
  { what: 'all files are there', ports: folder(created, [1, 2, 3], [1, 2, 3]), state: 'created' },
  { what: 'it is being created', ports: folder(creating, [1, 2], []), state: 'creating' },
  {
    what: 'it was killed while its first member was complete',
    ports: folder(creating, [1, 2, 3], [1]),
    state: 'creating',
    incarnations: [1, 1, 1],
  },
  {
    what: 'its file cluster is one from before it was created',
    ports: folder(creating, [1, 2, 3], [1, 2]),
    state: 'created',
  },
  {
    what: 'its file cluster is gone',
    ports: folder(null, [1, 2, 3], [2, 3]),
    state: 'created',
    isManifestLost: true,
  },
];

for (const { what, ports, state, incarnations = [1, 2, 1], isManifestLost = false } of rows) {
  test(what, () => {
    const found = findCluster(ports, '/c');
    assert.is(found?.manifest.state ?? null, state);
    if (found === null) return;
    assert.is(found.isManifestLost, isManifestLost);
    if (state === 'created') assert.equal(found.manifest.incarnations, incarnations);
  });
}

test('nodes of which nothing says what they were are no new cluster', () => {
  try {
    const ports = folder(null, [1, 2], []);
    ports.fileSystem.makeDirectory(`${nodeFolder('/c', 2)}/log`);
    findCluster(ports, '/c');
    assert.unreachable('it is refused');
  } catch (error) {
    assert.is(codeOf(error), 'THEMIS_FOLDER_INVALID');
  }
});

test.run();
