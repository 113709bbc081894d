/** The machine’s file system: the contract, permissions, open flags. */
import builtin, * as fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { alignedBytes, nodeFileSystem } from '../../../../src/runtime/io/index.ts';
import { fileSystemContract } from '../../../contract/file-system.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { testIf, testLinux } from '../../../runner/skip.ts';

/** Whether the file system of the temporary folder knows O_DIRECT, asked without Themis. */
function directHere(): boolean {
  const flag: number | undefined = fs.constants.O_DIRECT;
  if (flag === undefined) return false;
  const path = `${temporaryFolder()}/probe`;
  fs.writeFileSync(path, '');
  try {
    fs.closeSync(fs.openSync(path, fs.constants.O_RDWR | flag));
    return true;
  } catch (error) {
    if (error instanceof Error && Reflect.get(error, 'code') === 'EINVAL') return false;
    throw error;
  }
}

const direct = directHere();
const testDirect = testIf(direct, 'a file system with O_DIRECT');

fileSystemContract(test, 'node', () => ({
  files: nodeFileSystem(),
  root: temporaryFolder(),
  direct,
  afterPowerCut: () => null,
}));

test('node: removeTree follows no link, and takes any name', () => {
  const root = temporaryFolder();
  for (const path of ['größe/日本', 'kept/inner'])
    fs.mkdirSync(`${root}/${path}`, { recursive: true });
  fs.symlinkSync(`${root}/kept`, `${root}/größe/link`);
  fs.symlinkSync(`${root}/nowhere`, `${root}/größe/dangling`);
  const notUtf8 = Buffer.concat([Buffer.from(`${root}/größe/`), Buffer.of(0xff)]);
  if (process.platform === 'linux') fs.writeFileSync(notUtf8, '');
  nodeFileSystem().removeTree(`${root}/größe`);
  assert.equal(fs.readdirSync(root, { recursive: true }), ['kept', 'kept/inner']);
});

test('node: new files and folders are the owner’s alone', () => {
  const root = temporaryFolder();
  const files = nodeFileSystem();
  files.open(`${root}/f`, { access: 'read-write', create: true }).close();
  files.makeDirectory(`${root}/d`);
  assert.is(fs.statSync(`${root}/f`).mode & 0o077, 0);
  assert.is(fs.statSync(`${root}/d`).mode & 0o077, 0);
});

testDirect('node: a direct write leaves nothing in the page cache to be synced', () => {
  const path = `${temporaryFolder()}/f`;
  const options = { access: 'read-write', create: true, sync: 'direct' } as const;
  const handle = nodeFileSystem().open(path, options);
  handle.write(alignedBytes(4_096).fill(3), 0, 4_096, 0);
  const flags = fs.readdirSync('/proc/self/fd').flatMap((descriptor) => flagsOf(descriptor, path));
  handle.close();
  const wanted = fs.constants.O_DIRECT | fs.constants.O_DSYNC;
  assert.is(flags.length, 1);
  assert.is((flags[0] ?? 0) & wanted, wanted);
});

testLinux('node: a folder that the system cannot sync is as durable as it gets', () => {
  // Folders of /proc refuse fsync with EINVAL, as those of some network shares do.
  nodeFileSystem().syncDirectory('/proc');
  assert.throws(() => nodeFileSystem().syncDirectory('/proc/missing'), /ENOENT/);
});

test('node: space is counted in fragments where Node tells their size', () => {
  const original = builtin.statfsSync;
  const found = { type: 0x6a656a63, bsize: 2 ** 20, frsize: 4_096, blocks: 1_000, bavail: 100 };
  try {
    Reflect.set(builtin, 'statfsSync', () => found);
    syncBuiltinESMExports();
    const { freeBytes, totalBytes } = nodeFileSystem().space(temporaryFolder());
    assert.equal([freeBytes, totalBytes], [409_600, 4_096_000]);
  } finally {
    Reflect.set(builtin, 'statfsSync', original);
    syncBuiltinESMExports();
  }
});

/** The open flags of a descriptor of this process, if it is of the given file. */
function flagsOf(descriptor: string, path: string): number[] {
  const link = `/proc/self/fd/${descriptor}`;
  if (!fs.existsSync(link) || fs.readlinkSync(link) !== path) return [];
  const info = fs.readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8');
  return [Number.parseInt(/flags:\s+([0-7]+)/.exec(info)?.[1] ?? '0', 8)];
}

test.run();
