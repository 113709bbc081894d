/** All promises by their full names, in the order in which they run. */

import { ownArguments } from './arguments.js';
import { asyncContext } from './async-context.js';
import { backup } from './backup.js';
import { badInput } from './bad-input.js';
import { besideTx } from './beside-tx.js';
import { callOrder } from './call-order.js';
import { client, outages } from './client.js';
import { collectionPages, expiringPages } from './collection-pages.js';
import { collections } from './collections.js';
import { commits } from './commits.js';
import { counted } from './counted.js';
import { differences } from './differences.js';
import { durability } from './durability.js';
import { erasure } from './erasure.js';
import { expiry } from './expiry.js';
import { explanations } from './explanations.js';
import { fieldTypes } from './field-types.js';
import { increments } from './increments.js';
import { indexAnswers } from './index-answers.js';
import { isolation } from './isolation.js';
import { leases } from './leases.js';
import { migrations } from './migrations.js';
import { mistakes } from './mistakes.js';
import { adapters, queues } from './modules.js';
import { names } from './names.js';
import { options } from './options.js';
import { patterns, shortLived } from './patterns.js';
import { ranges } from './ranges.js';
import { reads } from './reads.js';
import { recordWrites } from './record-writes.js';
import { retention } from './retention.js';
import { sagas } from './sagas.js';
import { signals } from './signals.js';
import { streams } from './streams.js';
import { together } from './together.js';
import { transactions } from './transactions.js';
import { alone } from './trial.js';
import { versions } from './versions.js';
import { watch } from './watch.js';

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
  'indexes',
  'record writes',
  'migrations',
  'pages',
  'queues',
  'adapters',
];

/**
 * Counts come first, while nothing else runs, and then backups, while the store is small. Outages
 * follow the last move of a leader, which could hit their nodes. Expiry moves the wall clock.
 */
export const topics = Object.entries({
  counted,
  backup,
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
  indexes: indexAnswers,
  'record writes': recordWrites,
  migrations,
  pages: collectionPages,
  queues,
  adapters,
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
