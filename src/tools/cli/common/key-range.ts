/** The range of keys that the flags of scan and list ask for, and the entries in it. */

import type { Themis } from '../../../api/database/index.ts';
import { parseTupleKey, spanFrom, tuplesFrom } from '../../../api/level/index.ts';
import { usageError } from '../../../runtime/base/index.ts';
import type { CliContext } from './command.ts';
import { keyOf } from './key-argument.ts';
import { asBytes } from './with-store.ts';

export interface StoreRange {
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly limit?: number;
  readonly reverse?: boolean;
}

/** The value is undefined if it is a large value; use `stat` for those. */
type ListedEntry = readonly [key: Uint8Array, value: Uint8Array | undefined];

/** Entries in the order of their keys; values that lie on devices are not read. */
export function listEntries(
  store: Themis,
  range: StoreRange,
  values = true,
): AsyncIterable<ListedEntry> {
  const options = { ...range, ...asBytes, values, largeValues: false };
  return store.iterator<Uint8Array, Uint8Array | undefined>(options);
}

/** Throws THEMIS_USAGE when the flags contradict each other. */
export function rangeOf(context: CliContext): StoreRange {
  const { settings } = context;
  const bound = (name: string): Buffer | undefined => {
    const word = settings.text(name);
    return word === null ? undefined : keyOf(context, word);
  };
  const prefix = bound('prefix');
  const [gte, lt] = [bound('gte'), bound('lt')];
  if (prefix !== undefined && (gte !== undefined || lt !== undefined)) {
    throw usageError('give either --prefix or --gte and --lt, not both');
  }
  const from = prefix ?? gte;
  const isTuple = prefix && parseTupleKey(String(settings.text('prefix')))?.equals(prefix);
  const to = prefix === undefined ? lt : isTuple ? tuplesFrom([], prefix)[1] : spanFrom(prefix)[1];
  const limit = settings.number('limit');
  return {
    ...(from === undefined ? {} : { gte: from }),
    ...(to === undefined || to === null ? {} : { lt: to }),
    ...(limit === null ? {} : { limit }),
    reverse: settings.isOn('reverse'),
  };
}
