/** Commits over several shards whose connection is lost before a call is answered. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { routedCommits } from '../../../../src/cluster/router/routes/routed-commits.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import type { ShardService } from '../../../../src/store/contract/shard-service.ts';

/** Loses the connection to the first node that it calls. */
class LosingLeader {
  calls = 0;

  async call<T>(work: (service: ShardService) => Promise<T>): Promise<T> {
    const prepare = async (): Promise<void> => {
      if (++this.calls === 1) throw new ThemisError('THEMIS_UNAVAILABLE', 'No connection.');
    };
    const service = { commits: { prepare } } as never;
    return work(service).catch(() => work(service));
  }

  readonly read = this.call;
  readonly callToEnd = this.call;

  unlessDeposed<T>(_: ShardService, answer: Promise<T>): Promise<T> {
    return answer;
  }

  isLost(): boolean {
    return true;
  }
}

for (const home of [null, 1]) {
  test(`keys are locked once, where home is ${home ?? 'this shard'}`, async () => {
    const leader = new LosingLeader();
    const request = {
      home,
      reads: { tracked: null },
      operations: [],
      ticket: null,
    };
    const lost = routedCommits(leader).prepare('t', request);
    assert.is(await lost.catch(codeOf), 'THEMIS_NOT_LEADER');
    assert.is(leader.calls, 1);
  });
}

test.run();
