/** The arguments of an iterator, checked and encoded at its call. */

import type { KeyRange } from '../../runtime/base/index.ts';
import { ownRange, userTargets } from '../../storage/state/index.ts';
import type { BoundCheck } from './bound-types.ts';
import { codecOf, type LevelCodec } from './codec.ts';
import {
  type EntryTally,
  entryTally,
  type IteratorOptions,
  type ReadOptions,
} from './level-options.ts';
import type { AnyLevel } from './levels.ts';
import { levelRange, storedBounds } from './ranges.ts';
import { checkIteratorSignal } from './signals.ts';
import { checkedSnapshot } from './snapshot.ts';

/** The method that makes an iterator. Its items are entries, keys or values. */
export type ScanName = 'iterator' | 'keys' | 'values';

/** It shares no bytes with the caller, who may reuse them before the cursor opens. */
export interface Scan extends ReadOptions {
  readonly name: ScanName;
  readonly codec: LevelCodec;
  readonly range: KeyRange;
  /** Copies the stored key of a `seek`, and maps it into `range`. */
  readonly targetOf: (target: Uint8Array) => Uint8Array;
  readonly boundCheck: BoundCheck | undefined;
  readonly limit: number;
  readonly hasKeys: boolean;
  readonly hasValues: boolean;
  readonly hasLargeValues: boolean;
  readonly hasExpiries: boolean;
  readonly tally: EntryTally | undefined;
}

/** Throws THEMIS_CONFIG_INVALID, and the errors of the encodings. */
export function scanOf(level: AnyLevel, name: ScanName, given: IteratorOptions): Scan {
  const { signal, transaction, [entryTally]: tally, limit } = given;
  checkIteratorSignal(signal);
  const codec = codecOf(level, given);
  // `count` and the scans of `tx` are no calls of Level, so its exceptions do not apply.
  const options = levelRange(level, given, (tally ?? transaction) === undefined);
  const bounds = storedBounds(codec, options);
  const hasValues = name === 'iterator' ? given.values !== false : name === 'values';
  return {
    name,
    codec,
    range: hasValues ? ownRange(bounds) : { ...ownRange(bounds), keysOnly: true },
    targetOf: userTargets(bounds),
    boundCheck: options.boundCheck,
    limit: (limit ?? -1) < 0 ? Number.POSITIVE_INFINITY : Number(limit),
    hasKeys: name === 'iterator' ? given.keys !== false : name === 'keys',
    hasValues,
    hasLargeValues: hasValues && given.largeValues !== false,
    hasExpiries: given.expiries === true,
    tally,
    signal: signal ?? undefined,
    snapshot: checkedSnapshot(given.snapshot),
    transaction,
  };
}
