/** Bugs of three-phase commit: a transaction that ends in two ways. */
import type { PlantedBug } from './run-planted.ts';

const model = {
  test: 'test/protocols/transaction/three-phase/protocol.test.ts',
  expects: 'all shards write or none does, whatever comes late, twice or never',
} as const;

export const votingBugs: readonly PlantedBug[] = [
  {
    name: 'a shard that hears nothing ends a transaction by itself, as the textbook says',
    file: 'src/protocols/transaction/three-phase/voting-parts.ts',
    find: 'const ending = await elect(voters, number);',
    replace: `const verdict_ = vote.attempt === null ? 'abort' : 'commit';
        const ending = { kind: 'ended', verdict: verdict_ };`,
    test: 'test/protocols/transaction/two-phase/losses.test.ts',
    expects: 'two losses under three-phase commit',
  },
  {
    name: 'an election counts a shard twice',
    file: 'src/protocols/transaction/three-phase/recovery.ts',
    find: 'if (!isMajority(agreed, shards))',
    replace: 'if (!isMajority(agreed + 1, shards))',
    ...model,
  },
  {
    name: 'an election ignores the last attempt',
    file: 'src/protocols/transaction/three-phase/recovery.ts',
    find: `return { kind: 'attempt', verdict: last.verdict };`,
    replace: `return { kind: 'attempt', verdict: 'abort' };`,
    ...model,
  },
  {
    name: 'a coordinator is accepted after an election',
    file: 'src/protocols/transaction/three-phase/participant.ts',
    find: '|| message.number < state.vote.elected',
    replace: '',
    ...model,
  },
  {
    name: 'a shard that has given up its lock prepares',
    file: 'src/protocols/transaction/three-phase/participant.ts',
    find: `keep(state.kind === 'locked' ? absent : state)`,
    replace: 'keep(state)',
    ...model,
  },
];
