/** Every folder has one kind, and every door has a decision for every kind. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf } from '../../../../src/runtime/base/index.ts';
import { type FileSystem, makeWithParents, parentOf } from '../../../../src/runtime/io/index.ts';
import {
  checkFolderAt,
  type Door,
  decisionAt,
  doors,
} from '../../../../src/store/core/folder/folder-doors.ts';
import { type FolderKind, inspectFolder } from '../../../../src/store/core/folder/folder-kind.ts';
import { FaultyFileSystem, MemoryFileSystem } from '../../../doubles/index.ts';

const path = '/srv/data';
const block = new Uint8Array(4096);

/** Entries are suffixes of the folder's path. One that ends in a slash is a folder. */
function diskWith(entries: readonly string[]): MemoryFileSystem {
  const disk = new MemoryFileSystem();
  for (const entry of entries) {
    const isFolder = entry.endsWith('/');
    makeWithParents(disk, isFolder ? path + entry.slice(0, -1) : parentOf(path + entry));
    if (isFolder) continue;
    const file = disk.open(path + entry, { access: 'read-write', create: true });
    file.write(block, 0, block.length, 0);
    file.close();
  }
  return disk;
}

/** For each kind an example, and the doors that accept it. The type demands every kind. */
const examples: Record<FolderKind['kind'], readonly [string, string]> = {
  unreadable: ['/identity', ''],
  missing: ['.other', 'open replicas node files'],
  'not a folder': ['', ''],
  empty: ['/lock/LOCK /log/ /lost+found/', 'open replicas node files'],
  foreign: ['/photo.jpg', ''],
  'unfinished copy': ['.themis-new/store/', ''],
  'partial store': ['/identity.partial', 'open node files'],
  'partial replicas': ['/node-1/ /cluster.partial', 'replicas'],
  store: ['/identity', 'open files restore doctor'],
  replicas: ['/node-1/node', 'open replicas restore doctor'],
  'store and replicas': ['/identity /cluster', 'files doctor'],
  'new node': ['/node', 'node files recover'],
  node: ['/node /identity /cluster', 'node files recover doctor'],
  'node of format 1': ['/member /identity', 'files doctor'],
  'node without its file': ['/identity /shards/group-0/', 'files doctor'],
  'store without identity': ['/log/1.wal', ''],
  'node without identity': ['/node /superblock', ''],
};

function accepts(door: Door, fileSystem: FileSystem): boolean {
  try {
    checkFolderAt(door, fileSystem, path);
    return true;
  } catch (error) {
    assert.match(String(codeOf(error)), /^THEMIS_(FOLDER_INVALID|RESTORE_UNFINISHED)$|^EROFS$/);
    assert.match(messageOf(error), path);
    assert.not.match(messageOf(error), 'undefined');
    return false;
  }
}

for (const [kind, [entries, accepting]] of Object.entries(examples)) {
  test(`${kind}: accepted by ${accepting || 'no door'}`, () => {
    const disk = diskWith(entries.split(' '));
    const before = disk.paths();
    const unreadable = kind === 'unreadable' ? path : 'lost+found';
    const rules = [{ operation: 'list', path: unreadable, error: 'EROFS', sticky: true }] as const;
    const fileSystem = new FaultyFileSystem(disk, { rules });
    assert.is(inspectFolder(fileSystem, path).kind, kind);
    assert.is(doors.filter((door) => accepts(door, fileSystem)).join(' '), accepting);
    assert.equal(disk.paths(), before);
  });
}

test('in no mixture of entries is data given a new identity, or opened in another form', () => {
  const ofNode = ['/member', '/shards/group-0/'];
  const ofReplicas = ['/cluster', '/node-2/node'];
  const data = ['/identity', '/superblock', '/log/1.wal', ...ofNode];
  const all = [...data, ...ofReplicas, '/node', '/lost/', '/lock/', '/photo.jpg', '/node-1/'];
  for (let bits = 0; bits < 2 ** all.length; bits++) {
    const entries = all.filter((_, at) => (bits >> at) & 1);
    const hasAny = (some: readonly string[]) => some.some((entry) => entries.includes(entry));
    const found = inspectFolder(diskWith(['/', ...entries]), path);
    const expect = (holds: boolean) => assert.ok(holds, `${found.kind}: ${entries}`);
    const isCreated = doors.some((door) => decisionAt(door, found) === 'create');
    const isOpened = decisionAt('open', found) !== 'refuse';
    if (hasAny(data)) expect(!isCreated);
    if (hasAny(['/node', ...ofNode]))
      expect(!isOpened && decisionAt('replicas', found) === 'refuse');
    else if (hasAny(ofReplicas)) expect(!isCreated && isOpened !== hasAny(['/identity']));
    if (decisionAt('node', found) === 'use') expect(hasAny(['/node']));
  }
});

test.run();
