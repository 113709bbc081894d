/** Opening, step by step over memory twins: when a step fails, those before it are taken back. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, ThemisError } from '../../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../../src/runtime/config/index.ts';
import { type FileSystem, seededRandom } from '../../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import type { Backend } from '../../../../src/store/core/backend/backend.ts';
import { createMemoryBackend } from '../../../../src/store/core/backend/backend-memory.ts';
import { openStoreOn } from '../../../../src/store/core/plain/open-store.ts';
import {
  bytesOf,
  codeOfFailure,
  contentsOf,
  location,
  type Machine,
  newMachine,
  openOn,
  segmentBytes,
} from '../../../crash/memory-machine.ts';
import { FaultyFileSystem, ManualClock, memoryTimers } from '../../../doubles/index.ts';

const kernel = loadKernel({ force: undefined });
const options = {
  ...validateOptions(location, { segmentBytes, recovery: 'refuse' }),
  ringBytes: 256 * KiB,
};

/** A backend whose steps are told; the one that is named fails. */
function tellingBackend(machine: Machine, failing: string | null, files?: FileSystem) {
  const steps: string[] = [];
  const step = (name: string): void => {
    steps.push(name);
    if (name === failing) throw new ThemisError('THEMIS_IO', `${name} failed`);
  };
  const clock = new ManualClock();
  const inner = createMemoryBackend({
    fileSystem: files ?? machine.files,
    stores: machine.stores,
    clock,
    timers: memoryTimers(clock),
    random: seededRandom(7),
    kernel,
  });
  const backend: Backend = {
    ...inner,
    lock: async (directory) => {
      step('lock');
      const release = await inner.lock(directory);
      return async () => {
        steps.push('unlock');
        await release();
      };
    },
    startLog: async (start, shared) => {
      step('log');
      return inner.startLog(start, shared);
    },
    openReadHandle: async (path) => {
      step('read handle');
      return inner.openReadHandle(path);
    },
    startState: async (start, shared, listener) => {
      step('state');
      return inner.startState(start, shared, listener);
    },
    compute: async (task, argument) => {
      step(task);
      return inner.compute(task, argument);
    },
    close: async () => {
      steps.push('close');
      await inner.close();
    },
  };
  return { backend, steps };
}

test('whatever step fails, the lock is given back and the next open succeeds', async () => {
  const steps = ['lock', 'survey-snapshots', 'audit-state', 'read handle', 'prepare-state', 'log'];
  for (const failing of [...steps, 'state']) {
    const machine = newMachine();
    const first = await openOn(machine);
    await first.store.put(bytesOf('k'), bytesOf('v'));
    await first.store.close();
    const telling = tellingBackend(machine, failing);
    const code = await codeOfFailure(openStoreOn(telling.backend, options));
    assert.is(code, 'THEMIS_IO', failing);
    assert.is(telling.steps.at(-1), 'close', failing);
    assert.is(telling.steps.includes('unlock'), failing !== 'lock', failing);
    const again = await openOn(machine);
    assert.equal([...(await contentsOf(again.store))], [['k', 'v']], failing);
    await again.store.close();
  }
});

test('whatever step fails in a new folder, nothing stays open', async () => {
  for (const failing of ['read handle', 'prepare-state', 'log', 'state']) {
    const machine = newMachine();
    const telling = tellingBackend(machine, failing);
    assert.is(await codeOfFailure(openStoreOn(telling.backend, options)), 'THEMIS_IO', failing);
    assert.equal(telling.steps.slice(-2), ['unlock', 'close'], failing);
    const again = await openOn(machine);
    await again.store.close();
  }
});

test("a system's error becomes a typed one that names the folder", async () => {
  const machine = newMachine();
  const faulty = new FaultyFileSystem(machine.files);
  faulty.inject({ operation: 'makeDirectory', error: 'EIO', sticky: true });
  const { backend } = tellingBackend(machine, null, faulty);
  const error = await openStoreOn(backend, options).then(
    () => null,
    (thrown: unknown) => thrown,
  );
  assert.instance(error, ThemisError);
  assert.match((error as ThemisError).message, location);
});

test.run();
