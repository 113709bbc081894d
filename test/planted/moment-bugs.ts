/** Bugs in how scans and snapshots of clients show one moment of several shards. */
import type { PlantedBug } from './run-planted.ts';

const test = 'test/api/client/moments.test.ts';

export const momentBugs: readonly PlantedBug[] = [
  {
    name: 'shards do not pause for a snapshot',
    file: 'src/cluster/router/cuts/cut-taker.ts',
    find: `this.#deps.form === 'embedded'`,
    replace: `true`,
    test,
    expects: 'a snapshot shows no write without one that was acknowledged before its call',
  },
  {
    name: 'a shard acknowledges writes while it pauses',
    file: 'src/cluster/replica/apply/shard-log.ts',
    find: `pause === undefined ? end : Math.min(end, pause.index)`,
    replace: `end`,
    test: 'test/cluster/replica/apply/shard-log.test.ts',
    expects: 'a pause holds back what is committed behind it',
  },
  {
    name: 'a snapshot lacks what a transaction has not written in each shard',
    file: 'src/cluster/router/cuts/paused-shards.ts',
    find: `all.some(({ hasTransactions }) => hasTransactions)`,
    replace: `false`,
    test,
    expects: 'what is committed is in a scan although a shard has not written it',
  },
  {
    name: 'a leader reads a range that was written after the version of its caller',
    file: 'src/cluster/replica/service/range-reads.ts',
    find: `recentWrites.isUnchanged(since.version, reads)`,
    replace: `true`,
    test,
    expects: 'a scan shows no write without one that was acknowledged before its call',
  },
  {
    name: 'a leader reads a range that a transaction has locked',
    file: 'src/cluster/replica/service/range-reads.ts',
    find: `barriers.isCommittingIn(request.range)`,
    replace: `false`,
    test,
    expects: 'what is committed is in a scan although a shard has not written it',
  },
  {
    name: 'a get does not wait for the writes that a cut has',
    file: 'src/cluster/replica/shard/read-barriers.ts',
    find: `this.#store.horizon.raise(pause.index);`,
    replace: ``,
    test,
    expects: 'a get does not lack a write that an earlier cut has',
  },
  {
    name: 'a get does not wait for the writes that a transaction over shards has read',
    file: 'src/protocols/transaction/transaction-attempt.ts',
    find: `begun.raiseHorizon();`,
    replace: `void begun;`,
    test,
    expects: 'no read lacks a proposed write that a read of several shards has seen',
  },
  {
    name: 'a write overtakes a committed transaction in a sublevel in braces',
    file: 'src/protocols/transaction/common/key-locks.ts',
    find: '!this.#writers.has(orderKey) && ',
    replace: '',
    test,
    expects: 'no write overtakes a committed transaction',
  },
];
