/** Options of a batch are defaults. Those that exclude each other are replaced as a pair. */
import { optionsOf } from './levels.js';

const pairs = [
  ['ttlMs', 'expiresMs'],
  ['ifAbsent', 'ifVersion'],
] as const;

type PairedOptions = { readonly [Name in (typeof pairs)[number][number]]?: unknown };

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
  for (const [first, second] of pairs) {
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
