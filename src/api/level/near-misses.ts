/** Finds the option that a misspelled name, or the name of another library, stands for. */

import { warnOnce } from '../../runtime/base/index.js';
import { nearestWord } from '../../runtime/config/index.js';

/** The options of Themis, with their names in Redis, Deno KV, lmdb-js and others. */
const synonyms: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    ttlMs: 'ttl ttlSeconds expireIn expiresIn expirationTtl maxAge lifetime ex px',
    expiresMs: 'expire expires expiresAt expireAt expiry expiration exat pxat',
    ifAbsent: 'ifNotExists ifNoExists ifMissing ifNoneMatch nx noOverwrite overwrite',
    ifVersion: 'expectedVersion ifMatch ifExists xx versionstamp',
    valueEncoding: 'encoding',
    sublevel: 'prefix namespace',
    signal: 'abortSignal',
    timeoutMs: 'timeout',
    attemptsMax: 'attempts maxAttempts retries maxRetries',
    compensate: 'undo rollback revert compensating compensations',
    lease: 'lock fence fencingToken leaseToken',
    waitMs: 'wait timeout timeoutMs',
    bytesMax: 'maxBytes',
    since: 'position version after revision startRevision cursor',
    sinceMs: 'since',
    windowSeconds: 'window',
    readsPerSecond: 'reads',
    writesPerSecond: 'writes',
    dataBytes: 'data',
    prefix: 'match pattern startsWith beginsWith keyPrefix',
    gt: 'cursor after startAfter offset skip $gt',
    gte: 'start from min startKey ge $gte',
    lt: 'end to before until $lt',
    lte: 'max endKey le $lte',
    limit: 'count take first pageSize',
    reverse: 'rev desc descending order direction',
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
  const nearest = nearestWord(name, known.filter(isNear));
  // `version` and `absent` are words of their own, which hooks may use.
  return nearest?.toLowerCase() === `if${name}` ? null : nearest;
}

export function warnOfOption(message: string): void {
  warnOnce('THEMIS_OPTION_IGNORED', message);
}
