/** What a sync costs. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import {
  type Clock,
  type FileSystem,
  nodeClock,
  nodeFileSystem,
} from '../../../../src/runtime/io/index.ts';
import type { CliContext } from '../../../../src/tools/cli/common/command.ts';
import { measureSyncs } from '../../../../src/tools/cli/doctor/sync-cost.ts';
import { ManualClock, MemoryFileSystem } from '../../../doubles/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

function measured(fileSystem: FileSystem, clock: Clock, folder: string, isAborted = false) {
  const signal = isAborted ? AbortSignal.abort() : new AbortController().signal;
  const parts: unknown = { environment: { fileSystem, clock }, signal };
  return measureSyncs(parts as CliContext, folder);
}

test('every mode is measured on a real disk, and nothing stays behind', async () => {
  const folder = temporaryFolder();
  const files = nodeFileSystem();
  const costs = await measured(files, nodeClock(), folder);
  assert.equal(
    costs.map(({ mode }) => mode),
    ['direct', 'dsync', 'fdatasync'],
  );
  const plain = costs.find(({ mode }) => mode === 'fdatasync');
  assert.ok(plain !== undefined && 'p50Ms' in plain && plain.p50Ms <= plain.p99Ms);
  assert.is(await measured(files, nodeClock(), folder, true).catch(codeOf), 'THEMIS_ABORTED');
  assert.equal(files.list(folder), []);
});

test('a slow disk is given up on instead of waited for', async () => {
  const files = new MemoryFileSystem();
  files.makeDirectory('/d');
  const clock = new ManualClock();
  const slow = {
    monotonicMs: () => {
      clock.advance(400);
      return clock.monotonicMs();
    },
    wallMs: () => clock.wallMs(),
  };
  const costs = await measured(files, slow, '/d');
  assert.ok(clock.monotonicMs() < 20_000);
  for (const cost of costs) assert.ok('p50Ms' in cost && cost.p50Ms >= 399);
});

test('a disk that fails is told, and the file is removed', async () => {
  const full = new MemoryFileSystem({ capacityBytes: 8192 });
  full.makeDirectory('/d');
  const [cost] = await measured(full, new ManualClock(), '/d');
  assert.ok(cost !== undefined && 'problem' in cost && cost.problem.includes('ENOSPC'));
  assert.equal(full.list('/d'), []);
});

test.run();
