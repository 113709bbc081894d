/** The hints of a fault survive wrapping, a thread's border and both forms of the wire. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readError, writeError } from '../../../src/network/frames/message.ts';
import { errorOf, statusOf } from '../../../src/network/rpc/error-status.ts';
import { faultHints, ThemisError } from '../../../src/runtime/base/index.ts';
import { BodyWriter, bodyReader } from '../../../src/runtime/codec/index.ts';
import { SystemError } from '../../../src/runtime/io/index.ts';
import { failure, outcomeValue } from '../../../src/runtime/pool/index.ts';

const crossings: Record<string, (error: unknown) => unknown> = {
  'a wrapper': (error) => new ThemisError('THEMIS_UNAVAILABLE', 'wrapped', error, { leader: 1 }),
  'a thread': (error) => {
    try {
      return outcomeValue(structuredClone(failure(error)), 'task');
    } catch (thrown) {
      return thrown;
    }
  },
  'a frame': (error) => {
    const memory = Buffer.alloc(1_000);
    const out = new BodyWriter(memory);
    writeError(out, error);
    return readError(bodyReader(memory.subarray(0, out.at)));
  },
  'a status': (error) => errorOf(statusOf(error)),
};

const ofSystem = new SystemError('EIO', 'read', '/größe/000007.ldb');
const systemHints = { errno: 'EIO', files: [ofSystem.path] };
const recordHints = { isWrongRecord: true, files: ['a', 'b'] } as const;
const faults = [
  [ofSystem, systemHints],
  [new ThemisError('THEMIS_IO', 'no words of use', ofSystem), systemHints],
  [new ThemisError('THEMIS_STATE_CORRUPT', 'wrong', undefined, recordHints), recordHints],
  [new ThemisError('THEMIS_IO', ofSystem.message), {}],
] as const;

for (const [name, cross] of Object.entries(crossings)) {
  test(`hints pass through ${name}, and through any crossing after it`, () => {
    for (const [error, hints] of faults) {
      for (const next of Object.values(crossings))
        assert.equal(faultHints(next(cross(error))), hints);
    }
  });
}

test('a status leaves out files that would not fit its header', () => {
  const error = new SystemError('EIO', 'read', 'x'.repeat(4_000));
  assert.equal(faultHints(errorOf(statusOf(error))), { errno: 'EIO' });
});

test.run();
