/**
 * Binary search: the first index in [from, to) for which `isBefore` is false, or `to`.
 * The searches that every put or get runs are written out, because the callback is an allocation.
 */
export function lowerBound(from: number, to: number, isBefore: (at: number) => boolean): number {
  let low = from;
  let high = to;
  while (low < high) {
    // Not a shift: log indexes exceed 32 bits.
    const middle = low + Math.floor((high - low) / 2);
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
