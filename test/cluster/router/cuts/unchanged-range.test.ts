/** A scan without a pause counts only the answers of leaders that a majority confirms. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { UnchangedRange } from '../../../../src/cluster/router/cuts/unchanged-range.ts';
import { ScanPoints } from '../../../../src/cluster/router/reads/leader-round.ts';
import { WitnessedReads } from '../../../../src/cluster/router/reads/witnessed-reads.ts';
import type { ShardLeader } from '../../../../src/cluster/router/routes/shard-leader.ts';
import type { ShardCommits } from '../../../../src/protocols/transaction/index.ts';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import {
  notLeader,
  type ShardService,
  type WitnessAnswer,
} from '../../../../src/store/contract/index.ts';
import { ListCursor } from '../../../../src/store/scans/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const agreed: WitnessAnswer = { incarnation: 1, boot: 1, ballot: 7 };
const groups = [1, 2, 3];

/** Three shards at all nodes. A leader's round takes longer than the answer of a follower. */
function playedCluster(nodes: number, leaderOf: (group: number) => number) {
  const voters = Array.from({ length: nodes }, (_, at) => ({ ...agreed, node: at + 1 }));
  const state = {
    /** Of shard 2. */
    answer: agreed as WitnessAnswer | null,
    isDeposed: false,
    rounds: 0,
    /** In calls of their own. */
    questions: [] as string[],
    carried: [] as string[],
  };
  const answerOf = (shard: number) => (shard === 2 ? state.answer : agreed);
  const round = async (): Promise<void> => {
    state.rounds++;
    for (let turn = 0; turn < 20; turn++) await null;
    if (state.isDeposed) throw notLeader(null);
  };
  const serviceAt = (group: number, node: number): ShardService => {
    const played: Partial<ShardService> = {
      group,
      node,
      link: 'direct',
      commits: { checkReads: round } as Partial<ShardCommits> as ShardCommits,
      witness: async (shards) => {
        state.questions.push(`node ${node}: ${shards}`);
        return shards.map(answerOf);
      },
      openRanges: async ({ shards, promisesOf }) => {
        if (promisesOf.length > 0) state.carried.push(`node ${node}: ${promisesOf}`);
        await Promise.all(shards.filter(({ confirms }) => confirms).map(round));
        const leaders = shards.map(({ confirms }) => {
          return { isConfirmed: confirms, ballot: agreed.ballot, version: 1, voters };
        });
        return { leaders, witnessed: promisesOf.map(answerOf), cursor: new ListCursor([], {}) };
      },
    };
    return played as ShardService;
  };
  const leaders = groups.map((group) => {
    const services = voters.map(({ node }) => serviceAt(group, node));
    const leader: Partial<ShardLeader> = {
      services,
      callNow: (work) => work(must(services[leaderOf(group) - 1], 'it is led')),
      unlessDeposed: (_, answer) => answer,
    };
    return leader as ShardLeader;
  });
  const clock = new ManualClock();
  const scans = new ScanPoints(new WitnessedReads({ clock, timers: memoryTimers(clock) }));
  const scan = (): Promise<unknown> => {
    Object.assign(state, { rounds: 0, questions: [], carried: [] });
    const cut = new UnchangedRange({ range: {}, leaders, scans, wanted: () => 1 });
    return cut.taken.then(() => 'taken', codeOf);
  };
  return { state, scan };
}

async function withWitnesses(nodes: number, leaderOf: (group: number) => number) {
  const cluster = playedCluster(nodes, leaderOf);
  for (let scans = 0; scans < 3; scans++) assert.is(await cluster.scan(), 'taken');
  assert.is(cluster.state.rounds, 0);
  return cluster;
}

test('a scan asks each witness once for all shards, and two among five replicas', async () => {
  assert.equal((await withWitnesses(3, () => 1)).state.questions, ['node 2: 1,2,3']);
  const { state } = await withWitnesses(5, () => 1);
  assert.equal(state.questions, ['node 2: 1,2,3', 'node 3: 1,2,3']);
});

test('a node that a scan calls anyway witnesses within that call', async () => {
  const { state } = await withWitnesses(3, (group) => group);
  assert.equal([state.carried, state.questions], [['node 2: 1,3', 'node 3: 2'], []]);
  const five = (await withWitnesses(5, (group) => (group === 1 ? 4 : 5))).state;
  assert.equal([five.carried, five.questions], [['node 4: 2,3', 'node 5: 1'], ['node 1: 1,2,3']]);
});

const answers: Record<string, WitnessAnswer | null> = {
  'has promised a later ballot': { ...agreed, ballot: 8 },
  'has lost its folder': { ...agreed, incarnation: 2 },
  'was replaced by a copy': { ...agreed, boot: 0 },
  'has no replica': null,
};

for (const [name, answer] of Object.entries(answers)) {
  test(`the leader of a scanned shard confirms if its witness ${name}`, async () => {
    for (const isDeposed of [false, true]) {
      for (const leaderOf of [() => 1, (group: number) => group]) {
        const { state, scan } = await withWitnesses(3, leaderOf);
        Object.assign(state, { answer, isDeposed });
        assert.is(await scan(), isDeposed ? 'THEMIS_NOT_LEADER' : 'taken');
        assert.is(state.rounds, 1);
      }
    }
  });
}

test.run();
