/** Bugs in the judgement of zones, and in the moves that even out the fragments of nodes. */
import type { PlantedBug } from './run-planted.ts';

const plan = 'src/storage/blob/stripe-plan.ts';
const balance = 'src/cluster/replica/values/fragment-balance.ts';
const hosts = 'src/cluster/replica/values/cluster-fragment-hosts.ts';
const simulated = 'test/simulation/nodes/balance.test.ts';
const hostsTest = 'test/cluster/replica/values/cluster-fragment-hosts.test.ts';
const copies = 'src/cluster/replica/values/whole-copies.ts';
const copiesTest = 'test/cluster/replica/values/whole-copies.test.ts';

export const placementBugs: readonly PlantedBug[] = [
  {
    name: 'copies: a fourth node takes parity from large values',
    file: 'src/cluster/replica/values/cluster-code.ts',
    find: 'Math.max(parityOfSmallValues(shape), minorityOf(nodes))',
    replace: 'nodes <= replicas ? parityOfSmallValues(shape) : minorityOf(nodes)',
    test: 'test/cluster/replica/values/cluster-code.test.ts',
    expects: 'a further node never makes a large value less safe',
  },
  {
    name: 'copies: the old fragments go before all whole copies exist',
    file: copies,
    find: 'sound.length <= parity ||',
    replace: 'sound.length === 0 ||',
    test: copiesTest,
    expects: 'a change of the cluster takes no redundancy',
  },
  {
    name: 'copies: whole copies go before the stored code has all its fragments again',
    file: 'src/storage/blob/blob-repair.ts',
    find: "isWhole || copy.state !== 'sound'",
    replace: 'true',
    test: copiesTest,
    expects: 'a change of the cluster takes no redundancy',
  },
  {
    name: 'placement: a zone with half of the voters is not critical',
    file: 'src/store/health/zone-health.ts',
    find: 'voters.length - majorityOf(health)',
    replace: 'voters.length / 2',
    test: 'test/store/health/zone-health.test.ts',
    expects: 'health names the shards that stop',
  },
  {
    name: 'placement: the new shard of a split does not survey the values that it has taken',
    file: 'src/cluster/replica/values/value-repair.ts',
    find: 'this.#deps.ownership()',
    replace: "''",
    test: 'test/simulation/nodes/zones.test.ts',
    expects: 'after a slow split',
  },
  {
    name: 'placement: a cluster is healthy before its large values are surveyed',
    file: 'src/store/health/judge.ts',
    find: 'hasFragments(cluster) && isUnsurveyed(cluster, groups)',
    replace: 'false',
    test: 'test/simulation/nodes/value-copies.test.ts',
    expects: 'the survey is slower than the new replicas',
  },
  {
    name: 'placement: a survey counts although it skips a lost node that has returned',
    file: 'src/store/health/blob-findings.ts',
    find: 'skipped.includes(node)',
    replace: 'false',
    test: 'test/store/health/judge.test.ts',
    expects: 'a cluster with large values is healthy only',
  },
  {
    name: 'placement: a write that leaves out a node waits for the periodic survey',
    file: 'src/cluster/replica/values/shard-values.ts',
    find: 'this.upkeep.committed(value);',
    replace: '',
    test: 'test/simulation/nodes/value-copies.test.ts',
    expects: 'writes leave out a node that stays connected',
  },
  {
    name: 'placement: a move deletes the old copy before the new one is durable',
    file: 'src/storage/blob/blob-repair.ts',
    find: 'const appends = new Map<number, Promise<FragmentCopy>>();',
    replace: `const appends = new Map();
      for (const { number, surplus: [old], movesTo } of plan.fragments) {
        if (movesTo !== undefined) await value.drop({ blob: manifest.blob, stripe, number }, old);
      }`,
    test: simulated,
    expects: 'when the target loses power',
  },
  {
    name: 'placement: both copies of an interrupted move are deleted',
    file: plan,
    find: '(copy !== kept && !stays(copy))',
    replace: '(copies.length > 1 && !stays(copy))',
    test: simulated,
    expects: 'when the source loses power',
  },
  {
    name: 'placement: a fragment moves into the zone of its copy',
    file: plan,
    find: 'return keepsSpread &&',
    replace: 'return true &&',
    test: simulated,
    expects: 'when the leader loses power',
  },
  {
    name: 'placement: leaders move by the bytes of all shards alone, and overshoot for ever',
    file: balance,
    find: 'isFuller(own.get(from), own.get(to))',
    replace: 'true',
    test: 'test/cluster/replica/values/fragment-balance.test.ts',
    expects: 'moves end',
  },
  {
    name: 'placement: a rebuild ignores the free space of its targets',
    file: hosts,
    find: 'this.#deps.balance.emptiestFirst(staying',
    replace: '(staying',
    test: simulated,
    expects: 'a replaced node gets its share',
  },
  {
    name: 'placement: a shard deletes a copy of a value whose key another shard owns',
    file: hosts,
    find: 'isForeign: !owns(key)',
    replace: 'isForeign: false',
    test: hostsTest,
    expects: 'a shard that does not own the key',
  },
];
