/** Bugs that leave a call waiting until the next write of its shard, or for ever. */
import type { PlantedBug } from './run-planted.ts';

const quietWaits = 'test/cluster/replica/service/quiet-waits.test.ts';

export const waitBugs: readonly PlantedBug[] = [
  {
    name: 'waits: a call waits for an index that the log has dropped',
    file: 'src/store/core/commit/committer.ts',
    find: 'this.#log.has?.(index) === false',
    replace: 'false',
    test: quietWaits,
    expects: 'a version that a deposed leader drops',
  },
  {
    name: 'waits: a scan waits for the state to apply a dropped version',
    file: 'src/store/core/shard/store.ts',
    find: 'await this.committer.whenCommitted(version);',
    replace: ';',
    test: quietWaits,
    expects: 'a version that a deposed leader drops',
  },
  {
    name: 'waits: the end of an overload wakes no writer',
    file: 'src/cluster/replica/driver/node-driver.ts',
    find: 'this.#afterOverload.add(callback);',
    replace: '',
    test: quietWaits,
    expects: 'an overload by other shards has ended',
  },
  {
    name: 'waits: a command is accepted after the block that has filled the budget',
    file: 'src/cluster/replica/apply/shard-log.ts',
    find: 'this.#ballot === 0 || replica?.canPropose !== true',
    replace: 'this.#ballot === 0',
    test: 'test/cluster/replica/apply/shard-log.test.ts',
    expects: 'no command is left behind a block that fills',
  },
  {
    name: 'waits: the last applied position is missed when it follows its index',
    file: 'src/store/core/apply/state-client.ts',
    find: 'return this.#appliedPosition === this.#control.committedPosition;',
    replace: 'return true;',
    test: 'test/store/core/apply/state-client.test.ts',
    expects: 'a position that arrives after its index',
  },
  {
    name: 'waits: a retired leader keeps its waits until it is closed',
    file: 'src/cluster/replica/host/shard-host.ts',
    find: `this.#replica?.leadershipLost();
    this.#committedIndex = 0;`,
    replace: 'this.#committedIndex = 0;',
    test: quietWaits,
    expects: 'a leader that is retired ends its waits',
  },
  {
    name: 'waits: a closed state accepts waits',
    file: 'src/store/core/apply/state-client.ts',
    find: 'this.#hasLoopEnded = true;',
    replace: '',
    test: 'test/store/core/apply/state-client.test.ts',
    expects: 'a closed state refuses later waits',
  },
];
