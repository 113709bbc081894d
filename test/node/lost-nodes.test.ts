/** What lies in the folder of a node, and whether it can be used: case by case. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf, ThemisError } from '../../src/base/index.js';
import { newestBoots } from '../../src/cluster/local/node-boots.js';
import { portableKernel as kernel } from '../../src/kernel/index.js';
import {
  type ClusterManifest,
  type ClusterPorts,
  nodeFolder,
  readMembers,
  writeMember,
} from '../../src/node/cluster-folder.js';
import { isAway, majorityLost, setAside, whyLost } from '../../src/node/lost-nodes.js';
import { superblockPath, writeSuperblock } from '../../src/wal/index.js';
import { MemoryFileSystem } from '../doubles/index.js';

const clusterId = new Uint8Array(16).fill(9);
const manifest: ClusterManifest = {
  clusterId,
  state: 'created',
  isTakenOver: false,
  nodes: 3,
  groups: 2,
  incarnations: [1, 2, 1],
};
const own = nodeFolder('/c', 2);

/** Node 2 of three, in its second incarnation, after its fifth start. */
function cluster(): ClusterPorts & { readonly fileSystem: MemoryFileSystem } {
  const ports = { fileSystem: new MemoryFileSystem(), kernel };
  ports.fileSystem.makeDirectory('/c');
  for (const node of [1, 2, 3]) {
    const folder = nodeFolder('/c', node);
    ports.fileSystem.makeDirectory(folder);
    writeMember(ports, folder, member(node, manifest.incarnations[node - 1] ?? 1));
    writeBoot(ports, folder, 5);
  }
  return ports;
}

function member(node: number, incarnation: number) {
  const heard = manifest.incarnations.map((known) => ({ incarnation: known, boot: 5 }));
  return { clusterId, node, incarnation, nodes: 3, groups: 2, heard };
}

function writeBoot({ fileSystem }: ClusterPorts, folder: string, sequence: number): void {
  const path = superblockPath(folder);
  if (fileSystem.stat(path) !== null) fileSystem.unlink(path);
  const nodeId = new Uint8Array(16).fill(1);
  const numbers = { incarnation: 1, sequence, ballot: 1, membershipEpoch: 1 };
  const reached = { ballotCeiling: 0, logPosition: 0 };
  writeSuperblock(fileSystem, path, kernel, {
    clusterId,
    nodeId,
    ...numbers,
    ...reached,
  });
}

/** What befalls the folder of node 2, and what is said of it; null: nothing. */
const cases: readonly {
  readonly what: string;
  readonly befall: (ports: ReturnType<typeof cluster>) => void;
  readonly why: RegExp | null;
}[] = [
  { what: 'nothing', befall: () => undefined, why: null },
  {
    what: 'a start that the others had no time to hear of',
    befall: (ports) => writeBoot(ports, own, 6),
    why: null,
  },
  {
    what: 'removal',
    befall: ({ fileSystem }) => fileSystem.removeTree(own),
    why: /folder is missing/,
  },
  {
    what: 'the loss of its file member',
    befall: ({ fileSystem }) => fileSystem.unlink(`${own}/member`),
    why: /file member is missing or damaged/,
  },
  {
    what: 'a flipped bit in its file member',
    befall: ({ fileSystem }) => fileSystem.flipBit(`${own}/member`, 36, 0),
    why: /file member is missing or damaged/,
  },
  {
    what: 'the loss of its superblock',
    befall: ({ fileSystem }) => fileSystem.unlink(superblockPath(own)),
    why: /superblock is missing/,
  },
  {
    what: 'damage to three copies of its superblock',
    befall: ({ fileSystem }) => {
      for (const copy of [0, 1, 3]) fileSystem.flipBit(superblockPath(own), copy * 4096 + 56, 0);
    },
    why: /1 of 4 copies are valid/,
  },
  {
    what: 'files of an older incarnation',
    befall: (ports) => writeMember(ports, own, member(2, 1)),
    why: /of incarnation 1, and 2 is the newest/,
  },
  {
    what: 'a copy of yesterday',
    befall: (ports) => {
      writeMember(ports, own, { ...member(2, 2), heard: [] });
      writeBoot(ports, own, 4);
    },
    why: /an older copy, of start 4, and it has made start 5/,
  },
  {
    what: 'a superblock of yesterday alone',
    befall: (ports) => {
      for (const node of [1, 3]) {
        const known = { ...member(node, manifest.incarnations[node - 1] ?? 1), heard: [] };
        writeMember(ports, nodeFolder('/c', node), known);
      }
      writeBoot(ports, own, 4);
    },
    why: /an older copy, of start 4/,
  },
];

for (const { what, befall, why } of cases) {
  test(`a node's folder after ${what}`, () => {
    const ports = cluster();
    befall(ports);
    const members = readMembers(ports, '/c', 3);
    const newest = newestBoots(manifest, members);
    const found = { manifest, members, newest, isManifestLost: false };
    const said = whyLost(ports, '/c', found, 2);
    if (why === null) assert.is(said, null);
    else assert.match(said ?? '', why);
    for (const node of [1, 3]) assert.is(whyLost(ports, '/c', found, node), null);
  });
}

test('what is left of a node is kept inside its folder, however often it is lost', () => {
  const ports = cluster();
  const { fileSystem } = ports;
  assert.is(setAside(ports, own), `${own}/lost/1`);
  assert.equal(fileSystem.list(own), ['lost']);
  assert.equal(fileSystem.list(`${own}/lost/1`).sort(), ['member', 'superblock']);
  assert.is(setAside(ports, own), null, 'nothing is left');
  writeBoot(ports, own, 1);
  assert.is(setAside(ports, own), `${own}/lost/2`);
  fileSystem.removeTree(own);
  assert.is(setAside(ports, own), null);
});

test('errors of a drive are told from those of its files', () => {
  const away = [
    Object.assign(new Error('no answer'), { code: 'EIO' }),
    Object.assign(new Error('a link that leads nowhere'), { code: 'EEXIST' }),
    new ThemisError('THEMIS_DISK_FULL', 'full'),
  ];
  for (const error of away) assert.ok(isAway(error));
  const others = [new ThemisError('THEMIS_FOLDER_FOREIGN', 'a copy'), new TypeError('a defect')];
  for (const error of others) assert.not.ok(isAway(error));
});

test('a majority that is lost is named, node by node', () => {
  const error = majorityLost(3, [
    { node: 1, why: 'gone' },
    { node: 3, why: 'old' },
  ]);
  assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
  assert.match(messageOf(error), /2 of 3 nodes are lost.*node 1: gone; node 3: old/);
});

test.run();
