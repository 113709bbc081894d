/** A repair of a cluster tells a job that failed from one that its caller may not start. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RoutedRepair } from '../../../../src/cluster/router/values/routed-repair.ts';
import { codeOf, type ErrorCode, ThemisError } from '../../../../src/runtime/base/index.ts';
import { nothingRepaired } from '../../../../src/store/contract/index.ts';
import { ManualClock } from '../../../doubles/index.ts';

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

test('a shard without a leader is asked once, and the others are done', async () => {
  let asked = 0;
  const down = () => Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', `refusal ${++asked}`));
  const up = async () => ({ ...nothingRepaired, values: 2 }) as never;
  const leaders = [
    { group: 1, call: down },
    { group: 2, call: up },
  ];
  const deps = {
    clock: new ManualClock(),
    leaders: () => leaders,
    leaderOf: () => ({ group: 2, call: up }),
  };
  const job = await new RoutedRepair(deps).run({ kind: 'scrub' }, () => undefined);
  assert.equal([job.success, job.documentsScanned, asked], [false, 2, 1]);
});

test.run();
