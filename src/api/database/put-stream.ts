/** `db.putStream`: checks the options, and ends the source if the write fails. */
import { durationMs, instantMs } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { kinds } from '../../runtime/slo/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { type ByteSource, expiryOf, StreamSource } from '../../store/writes/index.ts';
import {
  abortable,
  callOptions,
  checkStreamEncoding,
  checkWriteBeside,
  expectedVersion,
  levelIn,
  noFences,
  optionsOf,
  type PutStreamOptions,
  ttlIn,
  withFence,
} from '../level/index.ts';

export interface StreamTarget {
  readonly db: object;
  readonly clock: Clock;
  /** Encodes and copies the key. */
  readonly key: () => Uint8Array;
  readonly whenOpen: (write: (store: PublicStore) => Promise<void>) => Promise<void>;
}

export async function putStream(
  { db, clock, key, whenOpen }: StreamTarget,
  source: ByteSource,
  given: PutStreamOptions | undefined,
): Promise<void> {
  const options = optionsOf(given);
  const chunks = new StreamSource(source, options);
  try {
    callOptions.putStream.check(given);
    const level = levelIn(db, options);
    checkStreamEncoding(level, options);
    const ttlMs = durationMs(ttlIn(level, options));
    const lifetime = { ttlMs, expiresMs: instantMs(options.expiresMs) };
    const terms = {
      ...(expiryOf(lifetime, clock) !== undefined && lifetime),
      version: expectedVersion(options) ?? undefined,
      lease: withFence(noFences, options.lease)[0],
    };
    const own = key();
    await abortable(options.signal, (sending) => {
      chunks.onEnd = sending;
      return whenOpen(async (store) => {
        checkWriteBeside(store.transactions, [{ key: own }]);
        // Not timed, because the source sets the pace.
        return store.calls.count(kinds.write, store.putStream(own, chunks, terms));
      });
    });
  } catch (error) {
    chunks.cancel();
    throw error;
  }
}
