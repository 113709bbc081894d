/**
 * Estimates the number of keys in a range from samples. Keys of different kinds differ in size,
 * such as documents and the keys of their index. So the range is halved repeatedly, and each part
 * is extrapolated from a sample of its own.
 */
import type { KeyValueStore } from '../../../storage/state/index.ts';

type SampledStore = Pick<KeyValueStore, 'countKeys' | 'approximateBytes' | 'iterate'>;

/** The keys in (low, high] that no sample has counted. */
interface UncountedKeys {
  readonly low: Uint8Array;
  readonly high: Uint8Array;
  readonly bytes: number;
  readonly keys: number;
}

/** Enough short keys to fill several blocks, which are the unit of `approximateBytes`. */
const sampleKeys = 4096;
const halvingsMax = 16;

/** The keys after `after` and before `end`. */
export async function estimateKeys(
  store: SampledStore,
  after: Uint8Array,
  end: Uint8Array,
): Promise<number> {
  let counted = 0;
  const parts: UncountedKeys[] = [];
  const sample = async (from: Uint8Array, high: Uint8Array | undefined): Promise<void> => {
    if (high === undefined) return;
    const { keys, last: low } = await store.countKeys({ gt: from, lte: high }, sampleKeys);
    counted += keys;
    if (keys < sampleKeys || low === null) return;
    const sampled = await store.approximateBytes(from, low);
    const bytes = await store.approximateBytes(low, high);
    parts.push({ low, high, bytes, keys: sampled === 0 ? 0 : (keys * bytes) / sampled });
  };
  await sample(after, await lastKey(store, { gt: after, lt: end }));
  for (let halvings = 0; halvings < halvingsMax; halvings++) {
    // A sample of short keys overestimates its part; one of long values may hide many short keys.
    const measure = halvings % 2 === 0 ? 'keys' : 'bytes';
    const part = parts.sort((a, b) => a[measure] - b[measure]).pop();
    if (part === undefined) break;
    const middle = keyBetween(part.low, part.high);
    await sample(part.low, await lastKey(store, { gt: part.low, lte: middle }));
    await sample(middle, part.high);
  }
  return Math.round(parts.reduce((sum, { keys }) => sum + keys, counted));
}

async function lastKey(store: SampledStore, range: Parameters<SampledStore['iterate']>[0]) {
  const iterator = store.iterate({ ...range, reverse: true });
  const [entry] = await iterator.nextv(1).finally(() => iterator.close());
  return entry?.[0];
}

/** The mean of two keys, as fractions with one digit for each byte. */
function keyBetween(low: Uint8Array, high: Uint8Array): Buffer {
  const digits = 2 * Math.max(low.length, high.length);
  const fraction = (key: Uint8Array) =>
    BigInt(`0x${Buffer.from(key).toString('hex').padEnd(digits, '0')}`);
  const mean = (fraction(low) + fraction(high)) / 2n;
  const middle = Buffer.from(mean.toString(16).padStart(digits, '0'), 'hex');
  // The mean may be `high` with zeros appended.
  return middle.compare(high) > 0 ? Buffer.from(high) : middle;
}
