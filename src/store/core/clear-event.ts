/** Records a clear, with the time to restore to if it was a mistake. */
import { bufferOf, messageOf } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { isReserved, type KeyRange } from '../../storage/state/index.js';
import type { Backend } from './backend/backend.js';

/** `shard`: null in a store without replicas. `clear` resolves with the number of deleted keys. */
export async function recordedClear(
  { events, clock }: Pick<Backend, 'events' | 'clock'>,
  { shard, what }: { shard: number | null; what: KeyRange | readonly Uint8Array[] },
  clear: () => Promise<number>,
): Promise<number> {
  const began = new Date(clock.wallMs()).toISOString();
  const range: KeyRange = Array.isArray(what) ? {} : (what as KeyRange);
  const [from, to] = [keyText(range.gte ?? range.gt), keyText(range.lte ?? range.lt)];
  const place = shard === null ? '' : ` in shard ${shard}`;
  const bounds = (from === null ? '' : ` from "${from}"`) + (to === null ? '' : ` to "${to}"`);
  const subject = `A clear${bounds}${place}, begun at ${began},`;
  const details = { shard, from, to, began };
  try {
    const keys = await clear();
    const message = `${subject} deleted ${keys === 1 ? '1 key' : `${keys} keys`}.`;
    events.record(keys === 0 ? 'debug' : 'info', 'keys cleared', message, { ...details, keys });
    return keys;
  } catch (error) {
    events.record('warn', 'clear interrupted', `${subject} stopped: ${messageOf(error)}`, details);
    throw error;
  }
}

/** A range without an upper bound ends at the reserved keys. */
function keyText(key: Uint8Array | undefined): string | null {
  if (key === undefined || key.length === 0 || isReserved(key)) return null;
  const text = bufferOf(key).toString('utf8', 0, limits.eventKeyBytesMax);
  return key.length > limits.eventKeyBytesMax ? `${text}...` : text;
}
