/** Large values at a node of a cluster, as routers write and read them. Any node will do. */
import { ThemisError } from '../../runtime/base/index.js';
import type { ByteRange } from '../../storage/blob/index.js';

/** The chunks of a value, or of a part of it. */
export type ValueChunks = (AsyncIterable<Uint8Array> | Iterable<Uint8Array>) & {
  /**
   * True when they have ended and more of the value follows: only its whole stripes are written
   * then, and the rest has to come again with the next part.
   */
  readonly isCut?: boolean;
};

export interface ValueService {
  /**
   * Writes the fragments of a value; resolves with its manifest, which a write has to name soon.
   * Nothing is kept of a value that fails. `begun`: the manifest of the parts before, which stay.
   * `key` is for `redundancyByPrefix`, which only nodes of this process have.
   */
  stage(chunks: ValueChunks, begun?: Uint8Array, key?: Uint8Array): Promise<Uint8Array>;
  /**
   * Lets writes at this node name values that were staged at another one; false for those whose
   * fragments are gone. `areMoved`: another shard names them, so they count even while unreadable.
   */
  keep(manifests: readonly Uint8Array[], areMoved: boolean): Promise<boolean[]>;
  /** No write will name it. */
  abandon(manifest: Uint8Array): void;
  /** The value, or a part of it, in chunks. Throws THEMIS_BLOB_LOST. */
  read(manifest: Uint8Array, range: ByteRange): AsyncIterable<Buffer>;
}

export function lostBeforeWrite(): ThemisError {
  const message = 'Fragments of a large value were lost before its write. Write it again.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}
