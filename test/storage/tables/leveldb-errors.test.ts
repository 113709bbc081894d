/** LevelDB's failures get the same code and fields, whatever the path, the binding or the C library. */
import { mkdirSync, readdirSync, renameSync, unlinkSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { basename } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, must, type ThemisError } from '../../../src/runtime/base/index.ts';
import { nodeFileSystem, SystemError } from '../../../src/runtime/io/index.ts';
import { openLevelStore } from '../../../src/storage/state/kv/key-value-store-leveldb.ts';
import {
  damageBehind,
  levelFault,
  openError,
  storeError,
} from '../../../src/storage/tables/index.ts';
import { testKernel } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const folders = [
  '/data',
  '/anti-corruption-layer',
  '/Corruption: no space left',
  '/a: Input/output error',
  '/a: No locks available',
  '/000009.ldb: Too many open files',
  '/000009.ldb/failed its check\n',
];
const [io, corrupt] = ['THEMIS_IO', 'THEMIS_STATE_CORRUPT'];
const [full, exhausted] = ['THEMIS_DISK_FULL', 'THEMIS_RESOURCES_EXHAUSTED'];

// biome-ignore format: a table
const failures = [
  // errno   of a call  of an open words of the systems
  ['EMFILE', exhausted, exhausted, ['Too many open files', 'No file descriptors available']],
  ['ENFILE', exhausted, exhausted, ['Too many open files in system']],
  ['ENOMEM', exhausted, exhausted, ['Cannot allocate memory', 'Out of memory']],
  ['EAGAIN', exhausted, exhausted, ['Resource temporarily unavailable']],
  ['ENOSPC', full,      full,      ['No space left on device', 'The disk is full.\r\n']],
  ['EROFS',  io,        io,        ['Read-only file system']],
  ['EIO',    io,        corrupt,   ['Input/output error', 'I/O error']],
  ['ENOENT', io,        corrupt,   ['No such file or directory']],
] as const;

function levelError(message: string, fields: object = { code: 'LEVEL_IO_ERROR' }): Error {
  return Object.assign(new Error(message), fields);
}

for (const [errno, ofCall, ofOpen, wordings] of failures) {
  test(`${errno} is ${ofCall} for a call and ${ofOpen} for an open`, () => {
    for (const path of folders.map((folder) => `${folder}/000007.ldb`)) {
      const errors = [
        new SystemError(errno, 'read', path),
        levelError('Corruption', { code: 'LEVEL_IO_ERROR', errno: -constants.errno[errno], path }),
        ...wordings.map((words) => levelError(`IO error: ${path}: ${words}`)),
        ...wordings.map((words) => levelError(`IO error: ${path}: ${words}`, {})),
      ];
      for (const error of errors) {
        const typed = storeError(error);
        const found = [typed.code, openError(path, error).code, typed.hints.errno];
        assert.equal(found, [ofCall, ofOpen, errno], error.message);
        assert.equal(damageBehind(typed).tables, [7], error.message);
      }
    }
  });
}

test('a failure in unknown words is no damage', () => {
  for (const folder of folders) {
    for (const end of ['', ': Zu viele offene Dateien']) {
      const error = levelError(`IO error: ${folder}/MANIFEST-000002${end}`);
      for (const typed of [storeError(error), openError(folder, error)]) {
        const { cause, tables } = damageBehind(typed);
        assert.equal(
          [typed.code, typed.hints.errno, cause, tables],
          [io, undefined, 'unreadable', []],
        );
      }
    }
  }
});

test('a held lock differs from a file system without locks', () => {
  for (const folder of folders) {
    const kinds = ['already held by process', 'No locks available'].map((words) => {
      const message = `IO error: lock ${folder}/LOCK: ${words}`;
      return levelFault(levelError(message, { code: 'LEVEL_LOCKED' })).kind;
    });
    assert.equal(kinds, ['locked', 'other']);
  }
});

const key = Buffer.from('key');

/** The error of an open and a read, after `harm` was done to the file whose name matches. */
async function failureAfter(kernel: string, name: RegExp, harm: (path: string) => void) {
  const folder = `${temporaryFolder()}/corruption 000099.ldb no space left`;
  const open = () => openLevelStore(folder, nodeFileSystem(), kernel);
  const written = await open();
  const batch = written.batch();
  batch.put(key, key);
  await written.write(batch, { sync: false });
  await written.compact(key, key);
  await written.close();
  const file = must(
    readdirSync(folder).find((one) => name.test(one)),
    'the file exists',
  );
  harm(`${folder}/${file}`);
  const error: unknown = await open()
    .then((store) => store.get(key).finally(() => store.close()))
    .catch((failure: ThemisError) => failure);
  assert.ok(isThemisError(error));
  assert.equal(
    error.hints.files?.map((path) => basename(path)),
    [file],
    error.message,
  );
  return [error.code, error.hints.errno];
}

function replaceByFolder(path: string): void {
  renameSync(path, `${path}.aside`);
  mkdirSync(path);
}

for (const kernel of ['portable', 'addon']) {
  testKernel(kernel)(`${kernel}: real failures have their file as a field`, async () => {
    assert.equal(await failureAfter(kernel, /\.ldb$/, unlinkSync), [corrupt, undefined]);
    assert.equal(await failureAfter(kernel, /^MANIFEST/, unlinkSync), [corrupt, 'ENOENT']);
    const [code] = await failureAfter(kernel, /^LOCK$/, replaceByFolder);
    assert.is(code, io);
    if (kernel === 'portable') return;
    const overwrite = (path: string) => writeFileSync(path, Buffer.alloc(20_000, 1));
    assert.equal(await failureAfter(kernel, /\.ldb$/, overwrite), [corrupt, undefined]);
  });
}

test.run();
