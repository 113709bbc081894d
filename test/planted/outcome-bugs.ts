/** Bugs in the search for a commit's outcome: a transaction that runs twice, or not at all. */
import type { Edit, PlantedBug } from './run-planted.ts';

const test = 'test/simulation/nodes/planned-restart.test.ts';

/** A client that attaches again finds none of its writes in the log, and repeats them. */
export const forgottenSession: Edit = {
  file: 'src/cluster/replica/shard/write-sessions.ts',
  find: 'const session = this.#table.get(client);',
  replace: 'const session = this.#table.get(client) && { sequence: 0 };',
};

export const outcomeBugs: readonly PlantedBug[] = [
  {
    name: 'a repeated put is logged again',
    ...forgottenSession,
    test,
    expects: 'a put whose answer is lost takes effect once',
  },
  {
    name: 'a receipt in the log is overlooked',
    file: 'src/cluster/router/transactions/commit-outcome.ts',
    find: '(await findReceipt(leader, name, sent.version)) !== null',
    replace: 'false',
    test,
    expects: 'each commit takes effect once',
  },
  {
    name: 'a commit without reads is valid under any ballot',
    file: 'src/cluster/router/transactions/coordinated-commit.ts',
    find: 'transaction.ballot ?? ballot',
    replace: 'ballot',
    test,
    expects: 'a commit that arrives under a later ballot',
  },
  {
    name: 'the next owner of a shared folder gets a write that is in the log',
    file: 'src/network/session/store-client/owner-calls.ts',
    find: 'logged.has(call.number)',
    replace: 'false',
    test: 'test/network/session/takeover.test.ts',
    expects: 'an increment whose answer is lost returns its own sum',
  },
];
