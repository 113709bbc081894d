/** All promises by their full names, in the order in which they run. */

import { ownArguments } from './arguments.ts';
import { asyncContext } from './async-context.ts';
import { backup } from './backup.ts';
import { badInput } from './bad-input.ts';
import { besideTx } from './beside-tx.ts';
import { callOrder } from './call-order.ts';
import { client, outages } from './client.ts';
import { collectionPages, expiringPages } from './collection-pages.ts';
import { collections } from './collections.ts';
import { commits } from './commits.ts';
import { counted } from './counted.ts';
import { differences } from './differences.ts';
import { durability } from './durability.ts';
import { erasure } from './erasure.ts';
import { expiry } from './expiry.ts';
import { explanations } from './explanations.ts';
import { fieldTypes } from './field-types.ts';
import { files, filesInBackups } from './files.ts';
import { increments } from './increments.ts';
import { indexAnswers } from './index-answers.ts';
import { isolation } from './isolation.ts';
import { leases } from './leases.ts';
import { migrations } from './migrations.ts';
import { mistakes } from './mistakes.ts';
import { adapters, queues } from './modules.ts';
import { names } from './names.ts';
import { options } from './options.ts';
import { patterns, shortLived } from './patterns.ts';
import { ranges } from './ranges.ts';
import { reads } from './reads.ts';
import { recordWrites } from './record-writes.ts';
import { retention } from './retention.ts';
import { sagas } from './sagas.ts';
import { signals } from './signals.ts';
import { streams } from './streams.ts';
import { together } from './together.ts';
import { transactions } from './transactions.ts';
import { alone } from './trial.ts';
import { tus } from './tus.ts';
import { valueTypes } from './value-types.ts';
import { versions } from './versions.ts';
import { watch } from './watch.ts';

/** Topics of short calls on keys of their own, without busy loops or short TTLs. */
const sideBySide = [
  'sagas',
  'transactions',
  'async context',
  'versions',
  'increments',
  'commits',
  'call order',
  'options',
  'mistakes',
  'collections',
  'field types',
  'value types',
  'indexes',
  'record writes',
  'migrations',
  'pages',
  'queues',
  'files',
  'adapters',
];

/**
 * Counts come first, while nothing else runs, and then backups, while the store is small. Outages
 * follow the last move of a leader, which could hit their nodes. Expiry moves the wall clock.
 */
export const topics = Object.entries({
  counted,
  backup: { ...backup, ...filesInBackups },
  sagas,
  arguments: ownArguments,
  watch,
  together,
  differences,
  transactions,
  'beside tx': besideTx,
  'async context': asyncContext,
  versions,
  increments,
  commits,
  leases,
  'call order': callOrder,
  isolation,
  reads,
  options,
  signals,
  streams,
  'bad input': badInput,
  mistakes,
  explanations,
  names,
  ranges,
  patterns,
  retention,
  collections,
  'field types': fieldTypes,
  'value types': valueTypes,
  indexes: indexAnswers,
  'record writes': recordWrites,
  migrations,
  pages: collectionPages,
  queues,
  files,
  adapters: { ...adapters, ...tus },
  durability,
  erasure,
  client,
  outages,
  expiry: { ...expiry, ...shortLived, ...expiringPages },
}).map(([topic, checks]) => {
  return Object.entries(checks).map(([name, check]) => {
    return [`${topic}: ${name}`, sideBySide.includes(topic) ? check : alone(check)] as const;
  });
});
