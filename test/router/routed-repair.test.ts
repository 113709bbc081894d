/** A repair of a cluster tells a job that failed from one that its caller may not start. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, type ErrorCode, ThemisError } from '../../src/base/index.js';
import { RoutedRepair } from '../../src/router/routed-repair.js';
import { ManualClock } from '../doubles/index.js';

function outcomeOf(code: ErrorCode): Promise<unknown> {
  const call = () => Promise.reject(new ThemisError(code, 'refused'));
  const leader = { group: 1, call };
  const deps = { clock: new ManualClock(), leaders: () => [leader], leaderOf: () => leader };
  const job = new RoutedRepair(deps).run({ kind: 'scrub' }, () => undefined);
  return job.then(({ success }) => success, codeOf);
}

test('a missing role rejects, and an outage ends the job without success', async () => {
  assert.is(await outcomeOf('THEMIS_PERMISSION_DENIED'), 'THEMIS_PERMISSION_DENIED');
  assert.is(await outcomeOf('THEMIS_UNAVAILABLE'), false);
});

test.run();
