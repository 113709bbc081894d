/** Copies of folders take no more space than the folders. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../../../src/runtime/base/index.ts';
import { copyFolder } from '../../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

test('the holes of a file stay holes, wherever its data lies', async () => {
  const folder = temporaryFolder();
  const source = join(folder, 'source');
  fs.mkdirSync(source);
  const sparse = fs.openSync(join(source, 'sparse'), 'w', 0o600);
  const pieces = [0, 3 * MiB - 5, 40 * MiB + 1].map((at) => ({
    at,
    bytes: Buffer.from(`at ${at}`),
  }));
  for (const { at, bytes } of pieces) fs.writeSync(sparse, bytes, 0, bytes.length, at);
  fs.ftruncateSync(sparse, 64 * MiB);
  fs.closeSync(sparse);

  await copyFolder(source, join(folder, 'copy'), () => false);

  const copy = join(folder, 'copy', 'sparse');
  assert.ok(fs.readFileSync(copy).equals(fs.readFileSync(join(source, 'sparse'))));
  const { blocks, mode } = fs.statSync(copy);
  assert.ok(blocks * 512 < MiB, `${blocks} blocks`);
  assert.is(mode & 0o777, 0o600);
});

test('data after gaps within their bound is copied, and the file keeps its size', async () => {
  const folder = temporaryFolder();
  const source = join(folder, 'source');
  fs.mkdirSync(source);
  const sparse = fs.openSync(join(source, 'sparse'), 'w');
  const places = [0, 3 * MiB, 6 * MiB, 15 * MiB];
  for (const at of places) fs.writeSync(sparse, Buffer.of(1), 0, 1, at);
  fs.ftruncateSync(sparse, 16 * MiB);
  fs.closeSync(sparse);
  const gapBytesOf = () => 3 * MiB;
  await copyFolder(source, join(folder, 'copy'), () => false, gapBytesOf);
  const copy = fs.readFileSync(join(folder, 'copy', 'sparse'));
  assert.is(copy.length, 16 * MiB);
  assert.ok(places.slice(0, 3).every((at) => copy[at] === 1));
});

test('links are followed, to files and to folders', async () => {
  const folder = temporaryFolder();
  const [source, drive, copy] = [
    join(folder, 'source'),
    join(folder, 'drive'),
    join(folder, 'copy'),
  ];
  for (const path of [source, drive]) fs.mkdirSync(path);
  fs.writeFileSync(join(drive, 'table'), 'data');
  fs.symlinkSync(drive, join(source, 'folder'));
  fs.symlinkSync(join(drive, 'table'), join(source, 'file'));
  await copyFolder(source, copy, () => true);
  fs.rmSync(drive, { recursive: true });
  for (const name of ['folder/table', 'file']) {
    assert.is(fs.readFileSync(join(copy, name), 'utf8'), 'data');
  }
});

test('files that never change are copied where they can have no second name', async () => {
  const source = fs.mkdtempSync('/dev/shm/themis-');
  try {
    fs.writeFileSync(join(source, 'table'), 'data');
    const copy = join(temporaryFolder(), 'copy');
    await copyFolder(source, copy, () => true);
    assert.is(fs.readFileSync(join(copy, 'table'), 'utf8'), 'data');
  } finally {
    fs.rmSync(source, { recursive: true });
  }
});

test.run();
