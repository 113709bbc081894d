/** Bugs in reads that followers witness. */
import type { PlantedBug } from './run-planted.js';

const client = 'src/cluster/router/witnessed-reads.js';
const played = 'test/cluster/router/witnessed-reads.test.js';
const simulated = 'test/simulation/nodes/witnessed-reads.test.js';

export const witnessBugs: readonly PlantedBug[] = [
  {
    name: "a witness's higher ballot is ignored",
    file: client,
    find: `answer.ballot === read.ballot`,
    replace: `answer.ballot >= read.ballot`,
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
    find: `chosen.unsent = null;`,
    replace: ``,
    test: played,
    expects: 'a read shares only a question that is sent after it has begun',
  },
  {
    name: 'witnesses prove that a value has expired',
    file: 'src/cluster/replica/shards/key-reads.js',
    find: `proof = 'round';`,
    replace: ``,
    test: simulated,
    expects: 'get needs no round of the leader, except for a value that has expired',
  },
];
