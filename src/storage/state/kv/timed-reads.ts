/** Reports the reads of a handle that run in threads to the meter of its disk. */
import type { DiskMeter } from '../../../runtime/io/index.ts';
import type { KeyValueIterator, KeyValueSnapshot, KeyValueStore } from './key-value-store.ts';

/** A read of more keys may take long on any disk. */
const shortReadKeysMax = 16;

/** Replaces the methods of the handle in place, so that its other members need no forwarding. */
export function withTimedReads(
  store: KeyValueStore,
  disk: DiskMeter,
  folder: string,
): KeyValueStore {
  const lane = disk.lane('reads of tables', folder);
  const timePages = (iterator: KeyValueIterator): KeyValueIterator => {
    const { nextPacked } = iterator;
    return {
      nextv: (count) => lane.time(iterator.nextv(count), true),
      ...(nextPacked && {
        nextPacked: (count) => lane.time(nextPacked.call(iterator, count), true),
      }),
      rest: iterator.rest?.bind(iterator),
      close: () => iterator.close(),
    };
  };
  const timeScans = <Source extends Pick<KeyValueSnapshot, 'iterate'>>(source: Source): Source => {
    const { iterate } = source;
    source.iterate = (range) => timePages(iterate.call(source, range));
    return source;
  };
  const { get, getMany, snapshot } = store;
  store.get = (key) => lane.time(get.call(store, key));
  store.getMany = (keys) => lane.time(getMany.call(store, keys), keys.length > shortReadKeysMax);
  store.snapshot = () => timeScans(snapshot.call(store));
  return timeScans(store);
}
