/** Options of a batch are defaults. Those that exclude each other are replaced as a pair. */
import { type OperationOption, optionPairs } from './call-table.js';
import { optionsOf } from './levels.js';

type PairedOptions = { readonly [Name in OperationOption]?: unknown };

/**
 * An operation that sets one option of a pair overrides the batch's default for both. An explicit
 * `undefined` keeps the default.
 */
export function overDefaults<T extends object>(
  operations: readonly T[],
  options: object | undefined,
): readonly T[] {
  const defaults = optionsOf<PairedOptions>(options);
  let result = operations;
  for (const [first, second] of optionPairs) {
    const isSet = (one: PairedOptions) => one[first] !== undefined || one[second] !== undefined;
    if (!isSet(defaults) || !Array.isArray(operations)) continue;
    const none = { [first]: undefined, [second]: undefined };
    const both = { [first]: defaults[first], [second]: defaults[second] };
    result = result.map((one) => {
      const own = optionsOf(one);
      if (isSet(own)) return { ...none, ...one };
      return first in own || second in own ? { ...one, ...both } : one;
    });
  }
  return result;
}
