/** Bugs of commits in one round: a transaction that some shards write and others do not. */
import type { PlantedBug } from './run-planted.js';

function bug(
  name: string,
  file: string,
  [find, replace]: readonly [string, string],
  expects: string,
): PlantedBug {
  const test = 'test/protocols/transaction/two-phase/losses.test.js';
  return { name, file: `src/protocols/transaction/${file}`, find, replace, test, expects };
}

const oneRound = {
  file: 'src/cluster/router/one-round-commit.js',
  test: 'test/simulation/nodes/one-round.test.js',
};

export const percolatorBugs: readonly PlantedBug[] = [
  {
    ...oneRound,
    name: 'a serializable commit in one round has reads that no record locks',
    find: 'if (!areReadsCovered(part, keys))',
    replace: 'if (false)',
    filter: 'only a transaction',
    expects: 'only a transaction whose write locks cover its reads',
  },
  {
    ...oneRound,
    name: 'a serializable commit in one round validates nothing',
    find: 'unchangedCheck(shard, reads)();',
    replace: '',
    filter: 'concurrent transfers',
    expects: 'concurrent transfers lose no update',
  },
  {
    ...oneRound,
    name: 'a new leader aborts a transaction whose last entries waited for a round',
    file: 'src/protocols/transaction/participant/orphans.js',
    find: 'isCommitted: !missing.has(transaction)',
    replace: 'isCommitted: false',
    filter: 'a power cut of the leader',
    expects: 'a power cut of the leader leaves all of a transfer or nothing',
  },
  bug(
    'home forgets a shard of its transaction',
    'coordinator/percolator.js',
    ['others.map(({ number }) => number)', 'others.slice(1).map(({ number }) => number)'],
    'two losses under percolator',
  ),
  bug(
    'a transaction counts as committed before all of its parts are logged',
    'coordinator/percolator.js',
    [
      'await Promise.allSettled(shards.map(',
      `await ((parts) => {
        for (const part of parts)
            part.catch(() => undefined);
        return Promise.allSettled(parts.slice(0, 1));
    })(shards.map(`,
    ],
    'one loss under percolator',
  ),
  bug(
    'a shard logs its part after it has said that it never will',
    'participant/orphans.js',
    [
      `const kind = this.#deps.partOf(transaction)?.state.kind;
            if (kind === 'locked')`,
      `const kind = this.#deps.partOf(transaction)?.state.kind;
            if (false)`,
    ],
    'a part that comes when the next leader of home has asked for it is refused',
  ),
];
