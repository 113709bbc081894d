/** Bugs in commits by reference, in long commits, and in readers that wait for a stalled node. */
import type { PlantedBug } from './run-planted.ts';

const commits = 'test/simulation/nodes/big-commits.test.ts';
const references = 'test/cluster/replica/apply/prepared-writes.test.ts';
const readers = 'test/simulation/nodes/stalled-readers.test.ts';

export const commitBugs: readonly PlantedBug[] = [
  {
    name: 'a leader refers to a prepare that the next leader may have replaced',
    file: 'src/cluster/replica/apply/prepared-writes.ts',
    find: 'this.#proposed.clear();',
    replace: '',
    test: references,
    expects: 'a commit stays whole unless',
  },
  {
    name: 'history skips a commit whose prepare is gone',
    file: 'src/cluster/replica/apply/group-changes.ts',
    find: 'throw changesGone(after, version);',
    replace: 'continue;',
    test: references,
    expects: 'history without a prepare begins after its commit',
  },
  {
    name: 'a follower keeps the records of one short command for the next',
    file: 'src/cluster/replica/apply/prepared-writes.ts',
    find: 'this.#stored = null;',
    replace: '',
    test: references,
    expects: 'a follower and a reader of the log get the commands',
  },
  {
    name: 'the shards abort a long commit after the usual time',
    file: 'src/protocols/transaction/participant/participant.ts',
    find: '-lock.graceMs / sweepMs',
    replace: '0',
    test: 'test/protocols/transaction/two-phase/participant.test.ts',
    expects: 'a long commit is aborted only after its grace',
  },
  {
    name: 'a log gets a short command before its superblock has the new version',
    file: 'src/cluster/replica/driver/journal-queue.ts',
    find: 'this.#options.hasShortCommand?.(record.block) !== true',
    replace: 'true',
    test: commits,
    expects: 'no node logs a short command',
  },
  {
    name: 'a silent node costs its connection with all cursors',
    file: 'src/network/frames/caller.ts',
    find: 'this.#end(error, true);',
    replace: 'return false;',
    test: readers,
    expects: 'readers outlast the stall of each node',
  },
];
