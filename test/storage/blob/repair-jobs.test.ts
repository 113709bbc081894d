/** Jobs: their progress, their result and their bound. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, ThemisError, Waiters } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { RepairJobs } from '../../../src/storage/blob/repair-jobs.ts';
import { ManualClock } from '../../doubles/index.ts';

const scrub = { kind: 'scrub' } as const;

test('a job succeeds only if it ran to its end and no document failed', async () => {
  const jobs = new RepairJobs(new ManualClock(), '0');
  const ended = await Promise.all([
    jobs.run(scrub, undefined, async () => null),
    jobs.run(scrub, undefined, async (progress) => {
      progress({ documentsFailed: 1 });
      return 'no device';
    }),
    jobs.run(scrub, undefined, () => Promise.reject(new ThemisError('THEMIS_CLOSED', 'stopped'))),
  ]);
  assert.equal(
    ended.map(({ completed, success, errorMessage }) => [completed, success, errorMessage]),
    [
      [true, true, null],
      [true, false, 'no device'],
      [true, false, 'stopped'],
    ],
  );
  assert.is(new Set(ended.map(({ jobId }) => jobId)).size, 3);
});

test('the time left is estimated by bytes while a job reads, then by documents', async () => {
  const clock = new ManualClock();
  const etas: (number | null)[] = [];
  await new RepairJobs(clock, '0').run(
    scrub,
    ({ etaSeconds }) => etas.push(etaSeconds),
    async (progress) => {
      progress({ bytesTotal: 1_000 });
      clock.advance(10_000);
      progress({ bytes: 250 });
      clock.advance(30_000);
      progress({ bytes: 1_000, documentsLeft: 6 });
      progress({ documentsRepaired: 3, documentsFailed: 1 });
      progress({ documentsLeft: 0 });
      return null;
    },
  );
  assert.equal(etas, [null, 30, null, 60, 0]);
});

test('running jobs are bounded', async () => {
  const jobs = new RepairJobs(new ManualClock(), '0');
  const waiters = new Waiters();
  const run = () => jobs.run(scrub, undefined, () => waiters.wait().then(() => null));
  const running = Array.from({ length: limits.repairJobsMax }, run);
  assert.is(await run().catch(codeOf), 'THEMIS_OVERLOADED');
  waiters.wake();
  await Promise.all(running);
  assert.ok((await jobs.run(scrub, undefined, async () => null)).success);
});

test.run();
