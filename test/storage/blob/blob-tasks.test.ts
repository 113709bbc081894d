/** The tasks as threads run them: answers that cross a border, the same as inline. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { portableCoding } from '../../../src/runtime/kernel/portable-coding.ts';
import { outcomeValue } from '../../../src/runtime/pool/index.ts';
import { inlineCompute, runBlobTask, TaskContext } from '../../../src/storage/blob/index.ts';
import { planPiece } from '../../../src/storage/blob/piece-plan.ts';
import { clusterId, fixture, manifestOf, put, randomValue, small } from './blob-fixture.ts';

const value = randomValue(small);

async function plannedRead() {
  const { store, devices } = fixture();
  const manifest = manifestOf(await put(store, value));
  const piece = must(
    planPiece(devices, manifest, { stripe: 0, from: 0, to: small }),
    'it is whole',
  );
  const memory = { target: Buffer.alloc(small), progress: new Int32Array(1) };
  return { argument: { clusterId, pieces: [piece], ...memory }, fileSystem: devices.fileSystem };
}

test('a task runs inline on the files that it is given', async () => {
  const { argument, fileSystem } = await plannedRead();
  const setting = new TaskContext({ fileSystem, kernel: portableKernel, coding: portableCoding });
  assert.equal(await inlineCompute(setting).run('read-pieces', argument), [[]]);
  assert.ok(argument.target.equals(value));
});

test('in a thread it runs on the files of the machine and the kernel of that name', async () => {
  const { argument } = await plannedRead();
  const run = (kernel: string, coder: string) => {
    const names = { kernel, coder };
    return runBlobTask({ task: 'read-pieces', argument: { names, argument } });
  };
  const outcome = await run('portable', 'portable');
  const reply = outcomeValue(outcome, 'read-pieces');
  const [findings] = reply.result as unknown[][];
  assert.ok(reply.workedMs > 0);
  assert.is(findings?.length, 4, 'its volumes are not on this machine');
  const unknown = await run('abacus', 'portable');
  assert.is(unknown.kind === 'failed' ? unknown.code : '', 'THEMIS_KERNEL_UNAVAILABLE');
});

test.run();
