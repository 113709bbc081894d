/** Bugs in reads that followers witness. */
import type { PlantedBug } from './run-planted.ts';

const client = 'src/cluster/router/reads/witnessed-reads.ts';
const ranges = 'src/cluster/replica/service/range-reads.ts';
const together = 'src/cluster/router/read-together.ts';
const played = 'test/cluster/router/reads/witnessed-reads.test.ts';
const scans = 'test/cluster/router/cuts/unchanged-range.test.ts';
const simulated = 'test/simulation/nodes/witnessed-reads.test.ts';

export const witnessBugs: readonly PlantedBug[] = [
  {
    name: 'getMany over shards proves no leader',
    file: together,
    find: ` && claim?.ballot === read.point.ballot`,
    replace: ``,
    test: simulated,
    expects: 'getMany over shards does not return the values of a deposed leader',
  },
  {
    name: 'witnesses prove a getMany over shards that has a newer value',
    file: together,
    find: ` && read.since <= known.version`,
    replace: ``,
    test: simulated,
    expects: 'getMany over shards needs a round only',
  },
  {
    name: 'witnesses prove a getMany over shards that has an expired value',
    file: together,
    find: ` && read.lapsedMs === 0`,
    replace: ``,
    test: simulated,
    expects: 'getMany over shards needs a round only',
  },
  {
    name: "a transaction's scan of a range that was written is not validated",
    file: 'src/protocols/transaction/remote-reads.ts',
    find: `isUnchanged ? earlier : version`,
    replace: `earlier ?? version`,
    test: simulated,
    expects: 'a scan in a transaction shows no write',
  },
  {
    name: "a witness's higher ballot is ignored",
    file: client,
    find: `answer.ballot === claim.ballot`,
    replace: `answer.ballot >= claim.ballot`,
    test: simulated,
    expects: 'get does not return the value of a deposed leader',
  },
  {
    name: 'a witness that has lost its folder counts',
    file: client,
    find: `answer.incarnation === voter.incarnation && `,
    replace: ``,
    test: played,
    expects: 'if a witness has lost its folder',
  },
  {
    name: 'a read shares a question that was sent to a witness before the read began',
    file: client,
    find: `sending();`,
    replace: ``,
    test: played,
    expects: 'a read shares only a question that is sent after it has begun',
  },
  {
    name: 'witnesses prove that a value has expired',
    file: 'src/cluster/replica/service/key-reads.ts',
    find: `proof = 'round';`,
    replace: ``,
    test: simulated,
    expects: 'get needs no round of the leader, except for a value that has expired',
  },
  {
    name: 'a witness that a copy has replaced proves a scan',
    file: client,
    find: ` && answer.boot === voter.boot`,
    replace: ``,
    test: scans,
    expects: 'if its witness was replaced by a copy',
  },
  {
    name: 'a scan ignores its witnesses',
    file: 'src/cluster/router/reads/leader-round.ts',
    find: `check.proves(answer)`,
    replace: `check.confirms ? check.proves(answer) : true`,
    test: simulated,
    expects: 'a scan does not return the value of a deposed leader',
  },
  {
    name: 'a page ignores its witnesses',
    file: 'src/cluster/router/reads/leader-round.ts',
    find: `check.proves(answer)`,
    replace: `check.confirms ? check.proves(answer) : true`,
    test: simulated,
    expects: 'a page does not return the entries of a deposed leader',
  },
  {
    name: 'witnesses prove versions of several shards that are later than their answers',
    file: 'src/store/contract/node-ranges.ts',
    find: `isOneTick: true, confirms: true`,
    replace: `isOneTick: true`,
    test: simulated,
    expects: 'need a round only after a write in their range',
  },
  {
    name: 'a read of several keys claims a round that it has not made',
    file: 'src/cluster/replica/service/replica-service.ts',
    find: `return { ...claim, values };`,
    replace: `return { ...claim, isConfirmed: true, values };`,
    test: simulated,
    expects: 'getMany does not return the value of a deposed leader',
  },
  {
    name: 'a read without cursors skips the round of its leader',
    file: ranges,
    find: `if (confirms)`,
    replace: `if (false)`,
    test: simulated,
    expects: 'need a round only after a write in their range',
  },
  {
    name: 'a read without cursors shows keys that a split has moved',
    file: ranges,
    find: ` && territory.owns(key)`,
    replace: ``,
    test: simulated,
    expects: 'short scans skip the keys that a split has left in the old shard',
  },
  {
    name: 'a page without cursors ignores its condition',
    file: 'src/store/contract/node-join.ts',
    find: `!hasValue(found?.entries[0], condition.value)`,
    replace: `false`,
    test: simulated,
    expects: 'a page of an index that another handle has dropped fails',
  },
];
