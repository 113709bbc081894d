/** The tasks as threads run them: answers that cross a border, the same as inline. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { outcomeValue } from '../../../src/runtime/pool/index.ts';
import { inlineCompute, runBlobTask } from '../../../src/storage/blob/index.ts';
import { randomValue, small } from './blob-fixture.ts';
import { planRange, storedValue } from './piece-fixture.ts';

const value = randomValue(small);

test('a task runs inline on the files that it is given', async () => {
  const { argument, setting, bytesOf } = planRange(await storedValue(value), 0, small);
  const results = await inlineCompute(setting).run('read-pieces', argument);
  assert.equal(results, [{ kind: 'ok', findings: [] }]);
  assert.ok(bytesOf(0).equals(value));
});

test('in a thread it runs on the files of the machine and the kernel of that name', async () => {
  const { argument } = planRange(await storedValue(value), 0, small);
  const run = (kernel: string, coder: string) => {
    const names = { kernel, coder };
    return runBlobTask({ task: 'read-pieces', argument: { names, argument } });
  };
  const outcome = await run('portable', 'portable');
  const reply = outcomeValue(outcome, 'read-pieces');
  const [result] = reply.result as { kind: string; findings: unknown[] }[];
  assert.ok(reply.workedMs > 0);
  assert.is(result?.kind, 'lost', 'its volumes are not on this machine');
  assert.is(result?.findings.length, 6);
  const unknown = await run('abacus', 'portable');
  assert.is(unknown.kind === 'failed' ? unknown.code : '', 'THEMIS_KERNEL_UNAVAILABLE');
});

test.run();
