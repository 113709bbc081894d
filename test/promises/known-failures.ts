/**
 * Promises that the product breaks. A listed promise must fail in the listed forms: once it holds,
 * the suite fails until its entry is removed. A race may pass, so remove it with its cause.
 */
import { clustered, connected, everywhere, type Form, replicated } from './forms.js';
import { allMethods, cells } from './options.js';

interface KnownFailure {
  readonly promises: readonly string[];
  readonly forms: readonly Form[];
  readonly wrong: string;
  readonly isRace?: boolean;
}

const conditions = ['ifAbsent', 'ifVersion', 'an ifVersion of 0'] as const;
const lifetimes = ['ttlMs', 'expiresMs', 'a negative ttlMs'] as const;
const encodings = ['keyEncoding', 'valueEncoding'] as const;

export const knownFailures: readonly KnownFailure[] = [
  {
    promises: ['reads: an iterator does not show writes after its call'],
    forms: clustered,
    wrong: 'Called during a change of leader, it begins at a later version.',
    isRace: true,
  },

  {
    promises: ['durability: clear is ordered among the writes around it'],
    forms: clustered,
    wrong:
      'The mark of a clear is not in the session: after a change of leader it can pass writes.',
    isRace: true,
  },
  {
    promises: [
      'durability: close waits for the writes that were called before it',
      'durability: close waits for a put while a transaction is under way',
    ],
    forms: clustered,
    wrong:
      'close gives up batches over several shards, and writes whose leader it has yet to find.',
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
    promises: ['bad input: an unknown operation in a transaction is refused'],
    forms: everywhere,
    wrong: 'tx.batch takes every type but del for a put.',
  },

  {
    promises: cells(
      ['tx.put', 'tx.del', 'tx.batch put', 'tx.batch del', 'whole tx.batch', 'tx.update'],
      conditions,
    ),
    forms: everywhere,
    wrong: 'Writes in a transaction ignore conditions.',
  },
  {
    promises: cells(['putStream', 'update', 'clear'], conditions),
    forms: everywhere,
    wrong: 'These methods ignore conditions.',
  },
  {
    promises: cells(allMethods, ['an ifAbsent that is no boolean']),
    forms: everywhere,
    wrong: 'Every ifAbsent but true counts as false.',
  },
  {
    promises: [
      ...cells(['whole tx.batch'], [...lifetimes, ...encodings]),
      ...cells(['chained write'], encodings),
      ...cells(['chained write'], [...lifetimes, ...conditions], ['']),
    ],
    forms: everywhere,
    wrong: 'Only db.batch(operations, options) applies its options to its operations.',
  },
  {
    promises: cells(['putStream', 'update', 'tx.update'], encodings),
    forms: everywhere,
    wrong: 'These methods ignore encodings.',
  },
  {
    promises: cells(
      [
        'put',
        'del',
        'chained write',
        'putStream',
        'update',
        'clear',
        'tx.put',
        'tx.del',
        'whole tx.batch',
        'tx.update',
      ],
      ['sublevel'],
    ),
    forms: everywhere,
    wrong: 'These methods ignore the sublevel, and write the key of their own level.',
  },
  {
    promises: cells(
      allMethods.filter((method) => method !== 'putStream'),
      ['signal'],
    ),
    forms: everywhere,
    wrong: 'Only putStream takes a signal; the others write although it has fired.',
  },
  {
    promises: ['bad input: a near miss of an option is refused or warned of'],
    forms: everywhere,
    wrong: 'The option ttl is ignored without a warning.',
  },
  {
    promises: ['bad input: every error has a code that the reference lists'],
    forms: everywhere,
    wrong: 'The reference lacks most LEVEL_ codes, and some mistakes throw a bare TypeError.',
  },
  {
    promises: [
      'transactions: hooks of a sublevel see its writes in a transaction, decoded',
      'transactions: hooks of the database see the keys of a transaction as those of put',
    ],
    forms: everywhere,
    wrong: 'A commit passes encoded operations, and only to the hooks of the database.',
  },
  {
    promises: ['transactions: a refused write fails its transaction, even if nobody awaits it'],
    forms: everywhere,
    wrong: 'The other writes are committed.',
  },
  {
    promises: ['transactions: a job of another caller that runs during a callback is not nested'],
    forms: everywhere,
    wrong: 'The job is refused with THEMIS_TRANSACTION_NESTED.',
  },
  {
    promises: [
      'durability: conditional writes keep the order of the calls, too',
      'durability: close waits for a conditional write',
    ],
    forms: everywhere,
    wrong: 'A conditional write is a transaction, which later calls overtake.',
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
