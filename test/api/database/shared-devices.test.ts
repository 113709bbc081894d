/** A copied data folder names the devices of the original: two engines, real files and processes. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/api/database/index.ts';
import { codeOf, isThemisError, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { acquireFolderLock } from '../../../src/store/core/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const childPath = fileURLToPath(new URL('./shared-devices-child.ts', import.meta.url));
const textOf = (word: string): string => word.repeat(20_000);
const names = ['a', 'b', 'c'] as const;
const options = { redundancy: '2+1', segmentBytes: 2 ** 20 } as const;

interface Place {
  readonly root: string;
  readonly location: string;
  readonly copy: string;
  readonly devices: readonly string[];
}

/** A closed store that holds `first` on devices outside, and a copy of its data folder. */
async function copiedStore(): Promise<Place> {
  const root = temporaryFolder();
  const devices = names.map((name) => path.join(root, name));
  const [location, copy] = [path.join(root, 'data'), path.join(root, 'copy')];
  const db = await open(location, { ...options, devices });
  await db.put('first', textOf('first'));
  await db.close();
  fs.cpSync(location, copy, { recursive: true });
  return { root, location, copy, devices };
}

const children: ChildProcess[] = [];
test.after(() => {
  for (const child of children) child.kill('SIGKILL');
});

/** A process that has the store open, and what it says, line by line. */
class Holder {
  readonly #child: ChildProcess;
  readonly #said: AsyncIterator<string>;

  constructor(location: string) {
    const child = spawn(process.execPath, [childPath, location], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#said = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    this.#child = child;
    children.push(child);
  }

  async said(): Promise<string> {
    const { value } = await this.#said.next();
    return String(value);
  }

  async put(word: string): Promise<void> {
    this.#child.stdin?.write(`${word}\n`);
    assert.is(await this.said(), `put ${word}`);
  }

  async end(signal?: 'SIGKILL'): Promise<void> {
    if (this.#child.exitCode !== null) return;
    const ended = once(this.#child, 'exit');
    if (signal === undefined) this.#child.stdin?.end();
    else this.#child.kill(signal);
    await ended;
  }
}

async function refusal(location: string): Promise<ThemisError> {
  try {
    const db = await open(location, options);
    await db.close();
  } catch (error) {
    if (isThemisError(error)) return error;
    throw error;
  }
  throw new ThemisError('THEMIS_ASSERTION', `${location} was opened by two`);
}

async function holds(db: Themis, word: string): Promise<void> {
  assert.ok((await db.get(word)) === textOf(word), word);
}

async function statesOf(db: Themis): Promise<string[]> {
  return (await db.devices()).map(({ state }) => state);
}

async function first(db: Themis): Promise<{ readonly state: string; readonly why: string }> {
  return must((await db.devices())[0], 'there are three');
}

/** Turns of the event loop go by until it is so. */
async function until(isSo: () => Promise<boolean>): Promise<void> {
  while (!(await isSo())) await new Promise((resolve) => setImmediate(resolve));
}

test('a copy does not open while another process has the devices; nothing is lost', async () => {
  const { location, copy, devices } = await copiedStore();
  const holder = new Holder(location);
  assert.is(await holder.said(), 'open');
  const { code, message } = await refusal(copy);
  assert.is(code, 'LEVEL_LOCKED');
  assert.ok(devices.some((device) => message.startsWith(`The device ${device} is in use`)));
  assert.match(message, 'Close it there first');
  await holder.put('second');
  await holder.end();
  const db = await open(location, options);
  assert.equal(await statesOf(db), ['healthy', 'healthy', 'healthy']);
  await holds(db, 'first');
  await holds(db, 'second');
  await db.close();
});

test('a process that is killed holds no device any more', async () => {
  const { location, copy } = await copiedStore();
  const holder = new Holder(location);
  assert.is(await holder.said(), 'open');
  assert.is((await refusal(copy)).code, 'LEVEL_LOCKED');
  await holder.end('SIGKILL');
  const db = await open(location, options);
  await holds(db, 'first');
  await db.close();
});

test('a copy is refused in the same process, and in another one meanwhile', async () => {
  const { location, copy } = await copiedStore();
  const db = await open(location, options);
  for (let i = 0; i < 2; i++) assert.is((await refusal(copy)).code, 'LEVEL_LOCKED');
  // The refused opens let nobody in: a close of LOCK by this process would drop its lock.
  const other = new Holder(copy);
  assert.match(await other.said(), /^LEVEL_LOCKED: The device /);
  await other.end();
  await holds(db, 'first');
  await db.close();
  const again = await open(copy, { ...options, readOnly: true });
  await holds(again, 'first');
  await again.close();
});

test('a device of another process is neither added nor a replacement', async () => {
  const { root, location, devices } = await copiedStore();
  const holder = new Holder(location);
  assert.is(await holder.said(), 'open');
  const own = names.map((name) => path.join(root, `own-${name}`));
  const db = await open(path.join(root, 'other'), { ...options, devices: own });
  await db.put('third', textOf('third'));
  const [taken = ''] = devices;
  for (const attempt of [() => db.addDevice(taken), () => db.replaceDevice(0, taken)]) {
    assert.is(await attempt().then(() => 'taken', codeOf), 'LEVEL_LOCKED');
  }
  await holder.end();
  await holds(db, 'third');
  await db.close();
});

test('a device that comes back while another engine has it waits for that', async () => {
  const { location, devices } = await copiedStore();
  const [device = ''] = devices;
  const away = `${device}-away`;
  fs.renameSync(device, away);
  const db = await open(location, options);
  assert.equal(await statesOf(db), ['failed', 'healthy', 'healthy']);
  await holds(db, 'first');
  const lock = await acquireFolderLock(away);
  fs.renameSync(away, device);
  // Until it was looked at: each look finds the lock, and says so.
  await until(async () => (await first(db)).why.startsWith(`The device ${device} is in use`));
  await lock.release();
  await until(async () => (await first(db)).state !== 'failed');
  await holds(db, 'first');
  await db.close();
});

test.run();
