/** Bugs of nodes and clients that the simulator must find in its profiles of nodes. */
import { repeatedCommand } from './command-bugs.ts';
import type { SimulatedBug } from './find-by-seeds.ts';

export const nodeBugs: readonly SimulatedBug[] = [
  {
    name: 'a scan waits at a deposed leader for a version that was dropped',
    profile: 'quiet',
    edits: [
      {
        file: 'src/store/core/shard/store.ts',
        find: 'canMerge ? this.committer.whenCommitted(version) :',
        replace: 'canMerge ? client.applyForRead(version) :',
      },
    ],
  },
  {
    name: 'a client never looks for other nodes',
    profile: 'nodes',
    edits: [
      {
        file: 'src/api/client/client-store.ts',
        find: `source,
      leaderMissing: () => view.refresh(),`,
        replace: `source,`,
      },
      {
        file: 'src/api/client/cluster-tracker.ts',
        find: `limits.clientDescribeEveryMs, () => this.refresh()`,
        replace: `limits.clientDescribeEveryMs, () => undefined`,
      },
    ],
  },
  {
    name: 'a copy of a running node does not wait for it to end',
    profile: 'nodes',
    edits: [
      {
        file: 'src/cluster/member/directory/handshake.ts',
        find: 'if (twin !== null) return twin;',
        replace: '',
      },
    ],
  },
  {
    name: 'an increment whose answer is lost counts twice',
    profile: 'nodes',
    edits: [repeatedCommand],
  },
  {
    name: 'meters: commits that share a transaction miss the sums of each other',
    profile: 'nodes',
    edits: [
      {
        file: 'src/store/writes/command-transaction.ts',
        find: 'this.#written.set(name, this.#asStored(operation));',
        replace: '',
      },
    ],
  },
  {
    name: 'a get misses a proposed write that a read of several shards has seen',
    profile: 'reads',
    edits: [
      {
        file: 'src/protocols/transaction/remote-reads.ts',
        find: `shard.raiseHorizon(version);`,
        replace: '',
      },
    ],
  },
];
