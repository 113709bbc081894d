/** Adds keys to errors about lost and late values; fragments carry only the blob number. */
import { bufferOf, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

export function quotedKey(key: Uint8Array): string {
  const text = JSON.stringify(bufferOf(key).toString('utf8', 0, limits.lostKeyBytesMax));
  return key.length > limits.lostKeyBytesMax ? `${text}...` : text;
}

/** Adds the key to a THEMIS_BLOB_LOST; returns other errors as they are. */
export function namingKey(key: Uint8Array, error: unknown): unknown {
  if (!isThemisError(error, 'THEMIS_BLOB_LOST')) return error;
  const message = `The value of the key ${quotedKey(key)} cannot be read. ${error.message}`;
  return new ThemisError(error.code, message, error);
}

/** Adds the key to the timeout of a write; returns other errors as they are. */
export function namingWrittenKey(key: Uint8Array, error: unknown): unknown {
  if (!isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED')) return error;
  const message = `The put of the key ${quotedKey(key)} failed. ${error.message}`;
  return new ThemisError(error.code, message, error);
}

/** `key` is undefined for an iterator over values alone. */
export function valueOfKey<T>(key: Uint8Array | undefined, read: Promise<T>): Promise<T> {
  if (key === undefined) return read;
  return read.catch((error: unknown) => {
    throw namingKey(key, error);
  });
}

export async function* chunksOfKey<T>(
  key: Uint8Array,
  chunks: AsyncIterable<T>,
): AsyncGenerator<T, void, undefined> {
  try {
    yield* chunks;
  } catch (error) {
    throw namingKey(key, error);
  }
}
