/** The lock of the folder, against real processes and threads. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as nodeFs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, isThemisError } from '../../../../src/runtime/base/index.ts';
import { loadFileLock } from '../../../../src/runtime/kernel/index.ts';
import { acquireFolderLock } from '../../../../src/store/core/folder/folder-lock.ts';
import { testAddon, testKernel } from '../../../fixtures/addon.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { testLinux } from '../../../runner/skip.ts';
import { type HolderKind, holderKinds, readAllFiles, takeFolder } from './folder-holder.ts';

const root = temporaryFolder();
const ownKinds = ['addon', 'portable'] as const;
let folders = 0;
function freshFolder(): string {
  const folder = path.join(root, String(folders++));
  nodeFs.mkdirSync(path.join(folder, 'lock'), { recursive: true });
  return folder;
}

/** Another process that takes and releases folders. */
class OtherProcess {
  readonly #child: ChildProcess;

  constructor() {
    const script = fileURLToPath(new URL('./folder-lock-child.ts', import.meta.url));
    this.#child = spawn(process.execPath, [script], { stdio: ['pipe', 'pipe', 'inherit'] });
  }

  take(kind: HolderKind, folder: string): Promise<string> {
    return this.#ask(`take ${kind} ${folder}`);
  }

  release(folder: string): Promise<string> {
    return this.#ask(`release ${folder}`);
  }

  async kill(): Promise<void> {
    const ended = once(this.#child, 'exit');
    this.#child.kill('SIGKILL');
    await ended;
  }

  async #ask(line: string): Promise<string> {
    this.#child.stdin?.write(`${line}\n`);
    const [chunk] = await once(this.#child.stdout as NodeJS.ReadableStream, 'data');
    return String(chunk).trim();
  }
}

const other = new OtherProcess();
test.after(async () => {
  await other.kill();
});

/** Result of an attempt by this process; releases a folder that it locked. */
async function attempt(kind: HolderKind, folder: string): Promise<string | undefined> {
  try {
    await (await takeFolder(kind, folder)).release();
    return 'taken';
  } catch (error) {
    return codeOf(error);
  }
}

for (const holder of holderKinds) {
  for (const newcomer of holderKinds) {
    if (holder === 'level' && newcomer === 'level') continue;
    const testPair = [holder, newcomer].includes('addon') ? testAddon : test;
    testPair(
      `held by ${holder}, a folder is refused to ${newcomer} of another process`,
      async () => {
        const folder = freshFolder();
        const lock = await takeFolder(holder, folder);
        assert.is(await other.take(newcomer, folder), 'LEVEL_LOCKED');
        // LevelDB's lock is lost by reading. The claim, which an older version ignores, is left.
        const hasOwnLock = holder === 'addon' && loadFileLock(undefined) !== null;
        if (hasOwnLock || (holder !== 'level' && newcomer !== 'level')) {
          readAllFiles(folder);
          assert.is(
            await other.take(newcomer, folder),
            'LEVEL_LOCKED',
            'after its files were read',
          );
        }
        await lock.release();
        assert.is(await other.take(newcomer, folder), 'taken');
        assert.is(await attempt(holder, folder), 'LEVEL_LOCKED');
        await other.release(folder);
        assert.is(await attempt(holder, folder), 'taken');
      },
    );
  }
}

for (const kind of ownKinds) {
  testKernel(kind)(`${kind}: refused attempts of this process let no other one in`, async () => {
    const folder = freshFolder();
    const alias = path.join(root, `alias-${kind}`);
    nodeFs.symlinkSync(folder, alias);
    const lock = await takeFolder(kind, folder);
    for (const again of ownKinds) {
      assert.is(await attempt(again, folder), 'LEVEL_LOCKED');
      assert.is(await attempt(again, alias), 'LEVEL_LOCKED');
      assert.is(await attemptOfThread(again, folder), 'LEVEL_LOCKED');
    }
    for (const newcomer of holderKinds) {
      assert.is(await other.take(newcomer, folder), 'LEVEL_LOCKED', newcomer);
    }
    await lock.release();
  });

  for (const deleted of ['lock/LOCK', 'lock']) {
    const register = process.platform === 'linux' ? testKernel(kind) : testLinux;
    register(`${kind}: a folder stays locked after ${deleted} was deleted`, async () => {
      const folder = freshFolder();
      const lock = await takeFolder(kind, folder);
      nodeFs.rmSync(path.join(folder, deleted), { recursive: true });
      for (const newcomer of ownKinds) {
        assert.is(await other.take(newcomer, folder), 'LEVEL_LOCKED', newcomer);
        assert.is(await attempt(newcomer, folder), 'LEVEL_LOCKED', newcomer);
      }
      await lock.release();
      assert.is(await attempt(kind, folder), 'taken');
    });
  }

  testKernel(kind)(`${kind}: a new folder in the place of a locked one is free`, async () => {
    const folder = freshFolder();
    const lock = await takeFolder(kind, folder);
    nodeFs.rmSync(folder, { recursive: true });
    nodeFs.mkdirSync(folder);
    assert.is(await other.take(kind, folder), 'taken');
    await other.release(folder);
    await lock.release();
  });

  testKernel(kind)(`${kind}: of many that try at once, one gets it`, async () => {
    const folder = freshFolder();
    const results = await Promise.allSettled(
      Array.from({ length: 8 }, () => takeFolder(kind, folder)),
    );
    const taken = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    assert.is(taken.length, 1);
    assert.is(await other.take(kind, folder), 'LEVEL_LOCKED', 'the losers took nothing from it');
    await taken[0]?.release();
  });

  testKernel(kind)(
    `${kind}: a process started by the holder gets the folder after it`,
    async () => {
      const folder = freshFolder();
      // LevelDB's descriptors are inherited.
      const lock = await takeFolder('portable', folder);
      const successor = new OtherProcess();
      assert.is(await successor.take(kind, folder), 'LEVEL_LOCKED');
      await lock.release();
      assert.is(await successor.take(kind, folder), 'taken');
      await successor.kill();
      assert.is(await attempt(kind, folder), 'taken', 'a killed holder frees the folder at once');
    },
  );
}

test('an older version in the same process keeps its folder', async () => {
  for (const kind of ownKinds) {
    const folder = freshFolder();
    const lock = await takeFolder('level', folder);
    assert.is(await attempt(kind, folder), 'LEVEL_LOCKED');
    assert.is(await other.take('level', folder), 'LEVEL_LOCKED', 'its lock is still there');
    await lock.release();
  }
});

async function attemptOfThread(kind: HolderKind, folder: string): Promise<unknown> {
  const module = new URL('./folder-holder.ts', import.meta.url).href;
  const thread = new Worker(
    `import('${module}').then(({ takeFolder }) => takeFolder('${kind}', '${folder}')).then(
      () => require('node:worker_threads').parentPort.postMessage('taken'),
      (error) => require('node:worker_threads').parentPort.postMessage(error.code));`,
    { eval: true },
  );
  const [said] = await once(thread, 'message');
  await thread.terminate();
  return said;
}

test('damage of any file of the lock does not lock the owner out, and nobody else in', async () => {
  const folder = freshFolder();
  const files = path.join(folder, 'lock');
  for (const pick of [/^CURRENT$/, /^MANIFEST/, /\.log$/, /^LOG$/, /^LOCK$/]) {
    await (await takeFolder('portable', folder)).release();
    const name = nodeFs.readdirSync(files).find((each) => pick.test(each)) ?? '';
    nodeFs.writeFileSync(path.join(files, name), 'not what LevelDB wrote');
    const inode = nodeFs.statSync(path.join(files, 'LOCK')).ino;
    const lock = await takeFolder('portable', folder);
    assert.is(nodeFs.statSync(path.join(files, 'LOCK')).ino, inode, 'LOCK is never replaced');
    assert.is(await other.take('portable', folder), 'LEVEL_LOCKED');
    await lock.release();
  }
});

test('files of others beside the lock stay', async () => {
  const folder = freshFolder();
  const lock = path.join(folder, 'lock');
  nodeFs.mkdirSync(path.join(lock, 'lost+found'));
  nodeFs.writeFileSync(path.join(lock, 'other.pid'), '7');
  for (const kernel of ['portable', undefined]) {
    await (await acquireFolderLock(folder, kernel)).release();
  }
  const others = nodeFs.readdirSync(lock).filter((name) => /^[a-z]/.test(name));
  assert.equal(others.sort(), ['lost+found', 'other.pid']);
});

test('refusals name the folder and say what to do', async () => {
  const folder = freshFolder();
  const refusal = async (): Promise<unknown> => {
    try {
      return await acquireFolderLock(folder);
    } catch (error) {
      return error;
    }
  };
  const lock = await acquireFolderLock(folder);
  const taken = await refusal();
  assert.ok(isThemisError(taken, 'LEVEL_LOCKED'));
  assert.ok(taken.message.startsWith(`${folder} is open already`));
  await lock.release();
  nodeFs.rmSync(path.join(folder, 'lock'), { recursive: true });
  nodeFs.writeFileSync(path.join(folder, 'lock'), 'a file');
  const broken = await refusal();
  assert.ok(isThemisError(broken, 'THEMIS_IO'));
  assert.match(broken.message, `${folder}/lock cannot be locked`);
});

test.run();
