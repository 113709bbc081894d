/** Large values at a node of a cluster, as routers write and read them. Any node will do. */
import { ThemisError } from '../../runtime/base/index.ts';
import type { ByteRange, StripeRange } from '../../storage/blob/index.ts';

/** The chunks of a value, or of a part of it. */
export type ValueChunks = (AsyncIterable<Uint8Array> | Iterable<Uint8Array>) & {
  /**
   * True if the chunks have ended and another part of the value follows. Only the whole stripes of
   * this part are written; the next part must begin with the rest.
   */
  readonly isCut?: boolean;
};

export interface ValueService {
  /**
   * Writes the fragments of a value, and resolves with its manifest, which a write must reference
   * soon. A failure leaves only the earlier parts, whose manifest is `begun`. `key` is for
   * `redundancyByPrefix`, which only local nodes support.
   */
  stage(chunks: ValueChunks, begun?: Uint8Array, key?: Uint8Array): Promise<Uint8Array>;
  /**
   * Lets writes at this node reference values that another node has staged; false for a value whose
   * fragments are gone. With `areMoved`, another shard references them, so they are accepted even
   * while they are unreadable.
   */
  keep(manifests: readonly Uint8Array[], areMoved: boolean): Promise<boolean[]>;
  /** Deletes a staged value that no write will reference. */
  abandon(manifest: Uint8Array): void;
  /** The value, or a part of it, in chunks. Throws THEMIS_BLOB_LOST. */
  read(manifest: Uint8Array, range: ByteRange): AsyncIterable<Buffer>;
}

/** A range of a value. The node keeps the value's fragments until `close`. */
export interface OpenValue {
  /** One for each stripe of the range, in order. */
  readonly parts: readonly StripeRange[];
  /** Reads a part, or some of it. Throws THEMIS_BLOB_LOST. */
  read(part: StripeRange): Promise<Buffer>;
  /** Call it once. */
  close(): void;
}

/** The values that a node serves to sessions, which decide when each stripe is in memory. */
export interface ServedValues extends Omit<ValueService, 'read'> {
  open(manifest: Uint8Array, range: ByteRange): OpenValue | Promise<OpenValue>;
}

export function lostBeforeWrite(): ThemisError {
  const message = 'Fragments of a large value were lost before its write. Write it again.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}
