/** Bugs of commits in one round: a transaction that some shards write and others do not. */
import type { PlantedBug } from './run-planted.ts';

function bug(
  name: string,
  file: string,
  [find, replace]: readonly [string, string],
  expects: string,
): PlantedBug {
  const test = 'test/protocols/transaction/two-phase/losses.test.ts';
  return { name, file: `src/protocols/transaction/${file}`, find, replace, test, expects };
}

const oneRound = {
  file: 'src/cluster/router/transactions/one-round-commit.ts',
  test: 'test/simulation/nodes/one-round.test.ts',
};

function readOnlyBug(
  name: string,
  [find, replace]: readonly [string, string],
  expects: string,
): PlantedBug {
  const test = 'test/simulation/nodes/read-only-keys.test.ts';
  return { ...oneRound, name, find, replace, test, expects };
}

export const percolatorBugs: readonly PlantedBug[] = [
  {
    ...oneRound,
    name: 'a range that is only read does not guard a commit in one round',
    find: ' || keys.reads.spans.length > 0',
    replace: '',
    expects: 'a transaction with a turn takes two phases if it only reads a',
  },
  readOnlyBug(
    'a shard that was only read logs no part, and so proves no leader',
    [
      'await commitInOneRound({ name, home, others: parts.slice(1) });',
      `const unwritten = parts.filter(({ keys }) => keys.writes.length === 0);
    for (const part of unwritten) {
        part.lock(name);
        void part.finish(name, false);
    }
    const others = parts.slice(1).filter((part) => !unwritten.includes(part));
    await commitInOneRound({ name, home, others });`,
    ],
    'a leader that is deposed in the read shard',
  ),
  readOnlyBug(
    'a shard that was only read validates nothing',
    [
      'unchangedCheck(shard, reads)();',
      'if (operations.length > 0) unchangedCheck(shard, reads)();',
    ],
    'a write before the commit',
  ),
  readOnlyBug(
    'a commit with read-only keys ignores cuts',
    ['if (isGuarded) {', 'if (false) {'],
    'a cut that began before the commit',
  ),
  readOnlyBug(
    'a part that waited is logged behind a cut',
    ['pauseCount !== null && shard.pauseCount === pauseCount', 'shard.pauseCount !== null'],
    'a cut that passes a late part',
  ),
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
    file: 'src/protocols/transaction/participant/orphans.ts',
    find: 'isCommitted: !missing.has(transaction)',
    replace: 'isCommitted: false',
    filter: 'a power cut of the leader',
    expects: 'a power cut of the leader leaves all of a transfer or nothing',
  },
  bug(
    'home forgets a shard of its transaction',
    'coordinator/percolator.ts',
    ['others.map(({ number }) => number)', 'others.slice(1).map(({ number }) => number)'],
    'two losses under percolator',
  ),
  bug(
    'a transaction counts as committed before all of its parts are logged',
    'coordinator/percolator.ts',
    [
      'await Promise.allSettled(\n    shards.map(',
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
    'participant/orphans.ts',
    [
      `const kind = this.#deps.partOf(transaction)?.state.kind;
      if (kind === 'locked')`,
      'const kind = this.#deps.partOf(transaction)?.state.kind; if (false)',
    ],
    'a part that comes when the next leader of home has asked for it is refused',
  ),
];
