/** Bugs in the commands that leaders decide. */
import type { Edit, PlantedBug } from './run-planted.ts';

const leader = 'src/cluster/replica/shard/leader-commands.ts';
const shard = 'src/store/core/shard/shard-commands.ts';
const sender = 'src/cluster/router/routes/command-sender.ts';
const test = 'test/simulation/nodes/commands.test.ts';

/** A command whose answer is lost is sent again, also if the log has it. */
export const repeatedCommand: Edit = {
  file: sender,
  find: 'newest !== null && newest < sequence',
  replace: 'true',
};

export const commandBugs: readonly PlantedBug[] = [
  {
    name: 'a command that is in the log is sent again',
    ...repeatedCommand,
    test,
    expects: 'if the leader dies after the commit',
  },
  {
    name: 'a refused command counts as written, because a later one is',
    file: sender,
    find: 'newest === sequence && !hasResult',
    replace: '!hasResult',
    test,
    expects: 'a refused command stays refused',
  },
  {
    name: 'a leader refuses a command without confirming its leadership',
    file: shard,
    find: '[committed, shard.confirm()]',
    replace: '[committed]',
    test,
    expects: 'a deposed leader refuses no write',
  },
  {
    name: 'a leader refuses a command for a value that is only proposed',
    file: shard,
    find: '[committed, shard.confirm()]',
    replace: '[shard.confirm()]',
    test,
    expects: 'a refusal waits for the commit',
  },
  {
    name: 'meters: a commit ignores the limit of its counter',
    file: 'src/store/writes/steps.ts',
    find: ' || planned.sum > step.max',
    replace: '',
    test: 'test/tools/chaos/anomalies.test.ts',
    expects: 'on a sound store each workload gets its evidence',
  },
  {
    name: 'a waiting command is proposed after its session was closed',
    file: leader,
    find: 'throw writeConflict();',
    replace: ';',
    test,
    expects: 'a command that arrives after its session was attached',
  },
  {
    name: 'a session takes commands under a later ballot',
    file: leader,
    find: 'this.#ballots.get(session) === this.#log.ballot',
    replace: 'this.#ballots.has(session)',
    test,
    expects: 'a session stays closed when its leader leads again',
  },
  {
    name: 'a command that has waited for a lock is not checked again',
    file: shard,
    find: 'checkUnchanged?.();',
    replace: '',
    test,
    expects: 'increments that wait for a turn',
  },
  {
    name: 'the sums of a lost commit count a counter once',
    file: 'src/store/writes/steps.ts',
    find: 'before.set(name, sum - by);',
    replace: '',
    test,
    expects: 'if the leader dies after the commit',
  },
  {
    name: 'a merged command misses the writes of the one before',
    file: 'src/store/writes/command-transaction.ts',
    find: 'this.#written.set(name, this.#asStored(operation));',
    replace: '',
    test,
    expects: 'commits that share transactions take effect once',
  },
  {
    name: 'merged commands take no turn after a conflict',
    file: 'src/cluster/router/transactions/merged-commands.ts',
    find: 'this.#turnsLeft = groupsWithTurns;',
    replace: ';',
    test,
    expects: 'which seldom conflict',
  },
  {
    name: 'a command is written over a value that it has wrongly assumed',
    file: 'src/store/writes/steps.ts',
    find: 'isSameValue(value, step.value)',
    replace: 'true',
    test: 'test/promises/shared.test.ts',
    filter: 'commits: records keep',
    expects: 'commits: records keep their indexes and conditions',
  },
];
