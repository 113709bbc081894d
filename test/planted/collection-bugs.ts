/** Bugs of collections: indexes that differ from their records, and pages of two points in time. */
import type { PlantedBug } from './run-planted.js';

const test = 'test/promises/plain.test.js';
const filter = '^collections: (a page sees|an index is built beside)';

export const collectionBugs: readonly PlantedBug[] = [
  {
    name: 'a write keeps only the indexes that are ready',
    file: 'src/modules/collection/writes.js',
    find: `state !== 'dropping'`,
    replace: `state === 'ready'`,
    test,
    filter,
    expects: 'collections: an index is built beside a release that does not know it',
  },
  {
    name: 'a page takes a record that was written after its entry',
    file: 'src/modules/collection/queries.js',
    find: 'if (layout.hasStampOf(pointer, value))',
    replace: 'if (value !== undefined)',
    test: 'test/promises/connect.test.js',
    filter,
    expects: 'collections: a page sees one point in time',
  },
  {
    name: 'a page keeps a record that expired while it was read',
    file: 'src/modules/collection/filled-page.js',
    find: 'expiresMs > expiredMs',
    replace: 'true',
    test,
    filter: '^expiry: a page',
    expects: 'expiry: a page has all or none of the records that expire together',
  },
  {
    name: 'a cursor leads below a bound that has moved',
    file: 'src/modules/collection/cursors.js',
    find: 'higher(span.gte, edge)',
    replace: 'edge',
    test,
    filter: '^pages: a cursor',
    expects: 'pages: a cursor outlasts a moving bound',
  },
  {
    name: 'the previous release inserts behind a migration',
    file: 'src/modules/collection/releases.js',
    find: 'old !== undefined && revisionOfRecord(old)',
    replace: 'old === undefined || revisionOfRecord(old)',
    test,
    filter: 'migrations: a function reaches each record once',
    expects: 'migrations: a function reaches each record once',
  },
  {
    name: 'the previous release queries a half migrated index',
    file: 'src/modules/collection/definition.js',
    find: 'oldest <= shape.revision && ',
    replace: '',
    test,
    filter: 'migrations: a function reaches each record once',
    expects: 'migrations: a function reaches each record once',
  },
  {
    name: 'a write overtakes one whose schema is still checking',
    file: 'src/api/database/ordered-call.js',
    find: ' || order.isReserved([group])',
    replace: '',
    test,
    filter: 'record writes: any two writes of a key',
    expects: 'record writes: any two writes of a key',
  },
  {
    name: 'a pass retries the records that keep expiring',
    file: 'src/modules/collection/passes.js',
    find: '++attempts > 1',
    replace: 'false',
    test: 'test/modules/collection/passes.test.js',
    expects: 'a build ends although a record expires',
  },
  {
    name: 'a node joins the entries of a dropped index',
    file: 'src/store/contract/node-join.js',
    find: ' || !holds',
    replace: '',
    test: 'test/api/client/joins.test.js',
    expects: 'a page of an index that another handle has dropped fails',
  },
];
