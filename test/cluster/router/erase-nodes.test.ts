/** The steps that nodes get after each kind of answer, and the causes that the caller learns. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { eraseNodes } from '../../../src/cluster/router/index.ts';
import { codeOf, type ErrorCode, ThemisError } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive, nodeTimers } from '../../../src/runtime/io/index.ts';
import {
  type ErasureAnswer,
  type ErasureRequest,
  ErasureWaits,
  erasureSteps,
} from '../../../src/store/contract/index.ts';

type Fault = Partial<ErasureAnswer> | ErrorCode;

/** Node 2 has the fault at the steps that match. Returns the requests that node 1 has got. */
async function erased(faultyStep: string, fault: Fault) {
  const requests: ErasureRequest[] = [];
  const nodes = [1, 2].map((number) => ({
    number,
    erase: async (request: ErasureRequest): Promise<ErasureAnswer> => {
      if (number === 1) requests.push(request);
      const own = number === 2 && request.step.match(faultyStep) ? fault : {};
      if (typeof own === 'string') throw new ThemisError(own, 'Refused.');
      const start = { stamp: `${number}`, beganMs: 0 };
      const members = number === 2 ? [1, 2] : null;
      return { start, obstacles: [], busy: { written: [], used: [] }, members, ...own };
    },
  }));
  const real = nodeTimers();
  const timers = Object.assign(Object.create(real), {
    after: (_: number, work: () => void) => real.after(1, work),
  });
  const waits = new ErasureWaits({ timers, keepAlive: keepProcessAlive });
  const obstacles = await eraseNodes({ nodes, waits });
  return {
    requests,
    causes: obstacles.map(({ cause, node, shard }) => `${cause} ${node ?? shard}`),
  };
}

const rows: readonly [step: string, fault: Fault, lastStep: string, cause: string][] = [
  ['begin|confirm', { members: null }, 'confirm', 'replica 0'],
  ['begin', { members: [1, 2, 3] }, 'begin', 'node 3'],
  ['begin', { obstacles: [{ cause: 'split', why: '' }] }, 'begin', 'split 2'],
  ['states', { obstacles: [{ cause: 'replica', why: '' }] }, 'states', 'replica 2'],
  ['states', { obstacles: [{ cause: 'reader', why: '' }] }, 'confirm', 'reader 2'],
  ['archive', 'THEMIS_UNAVAILABLE', 'archive', 'node 2'],
  ['confirm', { obstacles: [{ cause: 'replica', why: '' }] }, 'confirm', 'replica 2'],
];

for (const [step, fault, lastStep, cause] of rows) {
  test(`${cause} at ${step} is reported, and the last step is ${lastStep}`, async () => {
    const { requests, causes } = await erased(step, fault);
    assert.equal([requests.at(-1)?.step, causes], [lastStep, [cause]]);
  });
}

test('a node deletes fragments only with the list of the values that other nodes use', async () => {
  const busy = { written: [7], used: [8] };
  const { requests, causes } = await erased('archive', { busy });
  const start = { stamp: '1', beganMs: 0 };
  assert.equal([requests[3], causes], [{ step: 'files', start, busy }, []]);
});

test('an erasure waits for an election of the metadata shard, and repeats no work', async () => {
  for (const [at, step] of erasureSteps.slice(0, -1).entries()) {
    const { requests, causes } = await erased(step, { members: null });
    const steps = erasureSteps.toSpliced(at + 1, 0, 'confirm');
    assert.equal([requests.map((request) => request.step), causes], [steps, []]);
  }
});

test('a missing role is no cause, but the error of the call', async () => {
  const refused = await erased('begin', 'THEMIS_PERMISSION_DENIED').catch(codeOf);
  assert.is(refused, 'THEMIS_PERMISSION_DENIED');
});

test.run();
