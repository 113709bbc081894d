/** A backup that ends at any step leaves the earlier one or the new one, and the next call ends it. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { backupPorts, openAnyStore } from '../../../src/api/database/open-any-store.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../src/runtime/config/index.ts';
import {
  backgroundFilesOver,
  type FileSystem,
  nodeFileSystem,
} from '../../../src/runtime/io/index.ts';
import { backUp } from '../../../src/store/backup/back-up.ts';
import type { PublicStore } from '../../../src/store/contract/public-store.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const root = temporaryFolder();
const changes = ['makeDirectory', 'rename', 'unlink', 'syncDirectory'] as const;

/**
 * Its nth change of a folder fails, and every one after that, as after the end of a process. The
 * count starts at the first change whose last path ends with `from`.
 */
function endingAt(step: number, from: string): { fileSystem: FileSystem; ended: () => boolean } {
  const fileSystem = { ...nodeFileSystem() };
  let steps = 0;
  for (const name of changes) {
    const change = fileSystem[name] as (...args: string[]) => void;
    fileSystem[name] = (...args: string[]) => {
      const isCounted = steps > 0 || args.at(-1)?.endsWith(from);
      if (isCounted && steps++ >= step) throw new Error('ended');
      change(...args);
    };
  }
  return { fileSystem, ended: () => steps > step };
}

function backUpOn(fileSystem: FileSystem, store: PublicStore, folder: string) {
  const ports = { ...backupPorts(), fileSystem, files: backgroundFilesOver(fileSystem) };
  const source = { store, location: path.join(root, 'source') };
  return backUp(ports, source, { folder, options: {} }, {});
}

async function valueIn(folder: string): Promise<string | undefined> {
  const store = await openAnyStore(validateOptions(folder, { createIfMissing: false }));
  try {
    return (await store.get(Buffer.from('key')))?.toString();
  } finally {
    await store.close();
  }
}

const loses = 'that ends at any step loses neither the earlier one nor the next';
test(`a backup ${loses}`, () => endAtEachStep('backup', 0, ''));
// The replaced value is most of the backup, so each update rewrites it.
test(`the rewrite of a backup ${loses}`, () => endAtEachStep('rewritten', 500_000, '/copying'));

async function endAtEachStep(name: string, paddingBytes: number, from: string): Promise<void> {
  const source = await openAnyStore(validateOptions(path.join(root, 'source'), {}));
  const folder = path.join(root, name);
  const padding = randomBytes(paddingBytes);
  let earlier: string | undefined;
  if (paddingBytes > 0) {
    await source.put(Buffer.from('padding'), padding);
    await backUpOn(nodeFileSystem(), source, folder);
    earlier = await valueIn(folder);
  }
  for (let step = 0; ; step++) {
    const next = `value ${step}`;
    await source.put(Buffer.from('key'), Buffer.from(next));
    await source.put(Buffer.from('padding'), padding);
    const { fileSystem, ended } = endingAt(step, from);
    const outcome = await backUpOn(fileSystem, source, folder).catch((error: Error) => error);
    assert.is(outcome instanceof Error, ended(), `step ${step}: ${outcome}`);
    if (fs.existsSync(folder)) {
      const found = await valueIn(folder);
      assert.ok(found === earlier || found === next, `step ${step}: ${found}`);
    } else assert.ok(earlier === undefined || fs.existsSync(`${folder}.themis-new/earlier`));
    if (!ended()) {
      assert.ok(step >= 5, `only ${step} steps`);
      break;
    }
    assert.ok(step < 100);
    await backUpOn(nodeFileSystem(), source, folder);
    assert.is(await valueIn(folder), next, `step ${step}`);
    earlier = next;
  }
  assert.not(fs.existsSync(`${folder}.themis-new`));
  await source.close();
}

test('a full disk is said to be one, and the earlier backup stays', async () => {
  const source = await openAnyStore(validateOptions(path.join(root, 'source'), {}));
  const folder = path.join(root, 'backup');
  const before = await valueIn(folder);
  const full = { ...nodeFileSystem(), rename: fail };
  function fail(): never {
    throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
  }
  const error = await backUpOn(full, source, folder).catch((caught: unknown) => caught);
  assert.is(codeOf(error), 'THEMIS_DISK_FULL');
  assert.match(String(error), `${folder}.themis-new`);
  assert.is(await valueIn(folder), before);
  await source.close();
});

test.run();
