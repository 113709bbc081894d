/** Deletes the keys that were inserted first, until at most `sizeMax` are left. */
export function evictOldest<Key>(keyed: Map<Key, unknown> | Set<Key>, sizeMax: number): void {
  while (keyed.size > sizeMax) keyed.delete(keyed.keys().next().value as Key);
}
