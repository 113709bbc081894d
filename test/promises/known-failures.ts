/**
 * Promises that the product breaks. A listed promise must fail in the listed forms: once it holds,
 * the suite fails until its entry is removed. A race may pass, so remove it with its cause.
 */
import { clustered, connected, everywhere, type Form, replicated } from './forms.js';

interface KnownFailure {
  readonly promises: readonly string[];
  readonly forms: readonly Form[];
  readonly wrong: string;
  readonly isRace?: boolean;
}

export const knownFailures: readonly KnownFailure[] = [
  {
    promises: ['reads: an iterator does not show writes after its call'],
    forms: clustered,
    wrong: 'Called during a change of leader, it begins at a later version.',
    isRace: true,
  },

  {
    promises: ['client: a new snapshot works after a leader was restarted'],
    forms: ['connect'],
    wrong: 'A snapshot does not look for the next leader.',
    isRace: true,
  },

  {
    promises: [
      'isolation: getMany sees all of a batch or nothing',
      'isolation: getMany shows no write without those before it',
    ],
    forms: clustered,
    wrong: 'getMany reads each shard at a moment of its own.',
    isRace: true,
  },
  {
    promises: ['a scan', 'a snapshot'].map(
      (read) => `isolation: ${read} has what was acknowledged before its call (percolator)`,
    ),
    forms: connected,
    wrong: 'It lacks a write whose transaction only read other shards.',
    isRace: true,
  },
  {
    promises: [
      'isolation: a token that moves between two keys is found under one, however late a message is',
    ],
    forms: connected,
    wrong:
      'Each shard checks an absent key at another moment, so a state is committed that never was.',
    isRace: true,
  },
  {
    promises: ['isolation: a scan after a write has the transactions that precede that write'],
    forms: connected,
    wrong: 'A shard that was only read is not protected until the commit.',
    isRace: true,
  },
  {
    promises: ['a shard that it read', 'another shard'].map(
      (where) => `isolation: percolator writes to ${where} beside writes of what it only read`,
    ),
    forms: connected,
    wrong: 'The commit checks the reads, and conflicts in every attempt.',
  },
  {
    promises: ['isolation: percolator writes to another shard beside writes of what it only read'],
    forms: replicated,
    wrong: 'It conflicts in every attempt.',
  },
  {
    promises: [
      'isolation: a transaction over several shards gets its turn beside a constant writer',
      'isolation: transactions on the same keys take turns',
    ],
    forms: connected,
    wrong: 'Transactions over several shards take no turns: they starve, or run very often.',
    isRace: true,
  },

  {
    promises: ['watch: a watch since a snapshot does not repeat the batch before it'],
    forms: connected,
    wrong: 'The watch repeats the parts of the batch that their shards logged after the snapshot.',
    isRace: true,
  },
  {
    promises: ['backup: it keeps sagas, finished or not'],
    forms: everywhere,
    wrong: 'A backup has no records of sagas.',
  },
  {
    promises: ['backup: versions after a restore are above all earlier ones'],
    forms: everywhere,
    wrong: 'A restored store counts from the beginning.',
  },
];
