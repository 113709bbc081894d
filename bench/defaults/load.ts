/** Brings a store into the state in which it is measured: loaded, compacted and warm. */
import { createRandomSource } from '../harness/index.ts';
import { type Encoding, moduleOf, Shuffle, untilWritesRest, YcsbRecords } from '../kv/index.ts';
import { createCodec, createYcsbCodec } from './codecs.ts';
import { checkedGet, type Subject } from './operations.ts';

export interface SubjectOptions {
  readonly contestant: string;
  /** An empty folder. */
  readonly folder: string;
  readonly encoding: Encoding;
  readonly isYcsb: boolean;
  /** The store must exceed the cache. */
  readonly isLarge?: boolean;
  readonly keys: number;
  readonly seed: number;
}

/** As in the tuned peers. The default cache of a large machine would hold the large store. */
const largeCacheBytes = 320 * 2 ** 20;
const batchEntries = 1_000;
/** The compactions of fewer keys end during the warm-up. */
const manyKeys = 500_000;
const warmKeysMax = 200_000;
const warmInFlight = 64;

export async function loadSubject(options: SubjectOptions): Promise<Subject> {
  const { encoding, isYcsb, keys, seed } = options;
  const module = await moduleOf(options.contestant);
  const peer: Subject['peer'] = await module.open(options.folder, {
    durability: 'sync',
    encoding,
    hasLongValues: isYcsb,
    cacheBytes: options.isLarge ? largeCacheBytes : undefined,
  });
  const codec = isYcsb ? createYcsbCodec(keys) : createCodec(encoding);
  // In random order, as data arrives: an ordered load would leave an LSM tree without overlap.
  const shuffle = new Shuffle(Math.max(1, keys), seed);
  for (let at = 0; at < keys; at += batchEntries) {
    const entries = Array.from({ length: Math.min(batchEntries, keys - at) }, (_, i) => {
      const number = module.loadsInOrder ? at + i : shuffle.at(at + i);
      return [codec.key(number), codec.value(number)] as const;
    });
    await peer.load(entries);
  }
  await peer.settle();
  const random = createRandomSource(seed, 'defaults');
  return { peer, codec, keys, random, records: new YcsbRecords(keys), puts: 0 };
}

export async function warmSubject(subject: Subject): Promise<void> {
  const { keys } = subject;
  const shuffle = new Shuffle(Math.max(1, keys), subject.random.u32());
  let next = 0;
  const reader = async (): Promise<void> => {
    while (next < Math.min(keys, warmKeysMax)) await checkedGet(subject, shuffle.at(next++));
  };
  await Promise.all(Array.from({ length: warmInFlight }, reader));
  // Reads start compactions, too. They would take processor time from all contestants.
  if (keys >= manyKeys) await untilWritesRest();
}
