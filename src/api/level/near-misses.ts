/** Finds the option that a misspelled name, or the name of another library, stands for. */

import { nearestWord } from '../../runtime/config/index.ts';

/** The options of Themis, with their names in Redis, Prisma, Deno KV, lmdb-js and others. */
const synonyms: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    ttlMs: 'ttl ttlSeconds expireIn expiresIn expirationTtl maxAge lifetime ex px',
    expiresMs: 'expire expires expiresAt expireAt expiry expiration exat pxat',
    ifAbsent:
      'ifNotExists ifNoExists ifMissing ifNoneMatch nx noOverwrite overwrite skipDuplicates',
    ifVersion: 'version etag cas expectedVersion ifMatch ifExists xx versionstamp',
    valueEncoding: 'encoding',
    sublevel: 'prefix namespace',
    signal: 'abortSignal',
    timeoutMs: 'timeout',
    attemptsMax: 'attempts maxAttempts retries maxRetries',
    compensate: 'undo rollback revert compensating compensations',
    isolation: 'isolationLevel',
    lease: 'lock fence fencingToken leaseToken',
    waitMs: 'wait timeout timeoutMs',
    bytesMax: 'maxBytes',
    since: 'position version after revision startRevision cursor from',
    sinceMs: 'since',
    windowSeconds: 'window',
    readsPerSecond: 'reads',
    writesPerSecond: 'writes',
    dataBytes: 'data',
    prefix: 'match pattern startsWith beginsWith keyPrefix',
    gt: 'cursor after startAfter $gt',
    gte: 'start from min startKey ge $gte',
    lt: 'end to before until $lt',
    lte: 'max endKey le $lte',
    limit: 'count take first pageSize',
    reverse: 'rev desc descending order orderBy sort direction',
  }).map(([option, names]) => [option, names.toLowerCase().split(' ')]),
);

/** Shorter options lie within one edit of too many other words. */
const misspelledLengthMin = 4;

/** The option among `known` that this name probably stands for; null for none. */
export function meantBy(name: string, known: readonly string[]): string | null {
  const lower = name.toLowerCase();
  const synonym = known.find((option) => synonyms.get(option)?.includes(lower));
  if (synonym !== undefined) return synonym;
  const isNear = (option: string) => option.length >= misspelledLengthMin || option === lower;
  return nearestWord(name, known.filter(isNear));
}

/** How an option differs from its synonyms. */
const differences: ReadonlyMap<string, string> = new Map([
  ['ttlMs', ' It counts milliseconds.'],
  ['expiresMs', ' It counts milliseconds since 1970.'],
  ['since', ' It takes a position; gte takes a key.'],
]);

/** Completes "There is no option `name`; …". */
export function suggestion(name: string, meant: string): string {
  if (name === 'skipDuplicates') {
    return 'ifAbsent fails the whole write, so put each key with it, and catch the errors.';
  }
  return `did you mean ${meant}?${differences.get(meant) ?? ''}`;
}
