/** The files `cluster` and `member`: what they say, when they are damaged, and whose they are. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { portableKernel } from '../../src/kernel/index.js';
import {
  type ClusterManifest,
  checkMember,
  clusterOfMembers,
  type MemberFile,
  nodeFolder,
  readCluster,
  readMember,
  readMembers,
  writeCluster,
  writeMember,
} from '../../src/node/cluster-folder.js';
import { MemoryFileSystem } from '../doubles/index.js';
import { codeThrown } from '../fixtures/failures.js';

const manifest: ClusterManifest = {
  clusterId: new Uint8Array(16).fill(9),
  state: 'created',
  isTakenOver: false,
  nodes: 3,
  groups: 5,
  incarnations: [1, 4, 2],
};

const { clusterId, nodes, groups } = manifest;
const heard = [1, 2, 3].map((node) => ({ incarnation: node, boot: node * 2 ** 33 }));
const member: MemberFile = { clusterId, node: 2, incarnation: 4, nodes, groups, heard };

function ports() {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirectory('/c');
  for (const node of [1, 2, 3]) fileSystem.makeDirectory(nodeFolder('/c', node));
  return { fileSystem, kernel: portableKernel };
}

function spoil(fileSystem: MemoryFileSystem, path: string): void {
  const file = fileSystem.open(path, { access: 'read-write' });
  file.write(Uint8Array.of(0xff), 0, 1, 34);
  file.close();
}

test('a cluster and its members are read as they were written', () => {
  const around = ports();
  assert.is(readCluster(around, '/c'), null);
  writeCluster(around, '/c', { ...manifest, state: 'creating' });
  assert.is(readCluster(around, '/c')?.state, 'creating');
  writeCluster(around, '/c', manifest);
  assert.equal(readCluster(around, '/c'), manifest);
  writeMember(around, '/c/node-2', member);
  assert.equal(readMember(around, '/c/node-2'), member);
  assert.is(readMember(around, '/c/node-1'), null);
});

test('damaged files count as lost; the members know the cluster, too', () => {
  const around = ports();
  writeCluster(around, '/c', manifest);
  writeMember(around, '/c/node-2', member);
  writeMember(around, '/c/node-3', { ...member, node: 3, incarnation: 2 });
  spoil(around.fileSystem, '/c/cluster');
  assert.is(readCluster(around, '/c'), null);
  const known = { ...manifest, incarnations: [1, 1, 1] };
  assert.equal(clusterOfMembers(readMembers(around, '/c', 5)), known);
  spoil(around.fileSystem, '/c/node-2/member');
  spoil(around.fileSystem, '/c/node-3/member');
  assert.equal(readMembers(around, '/c', 3), [null, null, null]);
  assert.is(clusterOfMembers([null, null]), null);
});

test('another cluster and another node are named', () => {
  checkMember('/c/node-2', member, manifest, 2);
  const strangers = [
    { member, node: 1 },
    { member: { ...member, clusterId: new Uint8Array(16) }, node: 2 },
  ];
  for (const { member: stranger, node } of strangers) {
    assert.is(
      codeThrown(() => checkMember('/c', stranger, manifest, node)),
      'THEMIS_FOLDER_FOREIGN',
    );
  }
});

test.run();
