/** A scan without a pause counts only the answers of leaders that a majority confirms. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ScanPoints } from '../../../src/cluster/router/leader-round.js';
import type { ShardLeader } from '../../../src/cluster/router/shard-leader.js';
import { UnchangedRange } from '../../../src/cluster/router/unchanged-range.js';
import type { ShardCommits } from '../../../src/protocols/transaction/index.js';
import { codeOf, must } from '../../../src/runtime/base/index.js';
import {
  notLeader,
  type RangeRequest,
  type ReplicaPromise,
  type ShardService,
} from '../../../src/store/contract/index.js';
import { ListCursor } from '../../../src/store/scans/index.js';

const ballot = 7;

/** Shard n is led by node n, whose own confirmation fails: it was deposed. */
async function scanOf(nodes: number, promised: () => Promise<ReplicaPromise>): Promise<unknown> {
  const voters = Array.from({ length: nodes }, (_, at) => ({ node: at + 1, incarnation: 1 }));
  const deposed = () => Promise.reject(notLeader(null));
  const leaders = [1, 2].map((group) => {
    const services = voters.map(({ node }) => {
      const openRange = async ({ confirms }: RangeRequest) => {
        if (confirms) await deposed();
        return { point: { ballot, version: 1 }, voters, cursor: new ListCursor([], {}) };
      };
      const commits: Partial<ShardCommits> = { checkReads: deposed };
      const played: Partial<ShardService> = { group, node, openRange, promised };
      return { ...played, commits } as ShardService;
    });
    const service = must(services[group - 1], 'it is led');
    const leader: Partial<ShardLeader> = {
      services,
      callNow: (work) => work(service),
      unlessDeposed: (_, answer) => answer,
      isLost: () => true,
    };
    return leader as ShardLeader;
  });
  const cut = new UnchangedRange({ range: {}, leaders, scans: new ScanPoints(), wanted: () => 1 });
  return cut.taken.then(() => 'taken', codeOf);
}

test('one witness confirms a leader of three voters, and none of five', async () => {
  const agrees = async () => ({ incarnation: 1, ballot });
  assert.is(await scanOf(3, agrees), 'taken');
  assert.is(await scanOf(5, agrees), 'THEMIS_NOT_LEADER');
});

test('a higher promise, another incarnation or a failed witness confirms nothing', async () => {
  const witnesses = [
    async () => ({ incarnation: 1, ballot: ballot + 1 }),
    async () => ({ incarnation: 2, ballot }),
    () => Promise.reject(notLeader(null)),
  ];
  for (const witness of witnesses) assert.is(await scanOf(3, witness), 'THEMIS_NOT_LEADER');
});

test.run();
