/** A value that fits the log goes there while too few nodes can take its fragments. */
import { isThemisError } from '../../runtime/base/index.js';
import type { BlobDraft } from '../../storage/blob/index.js';
import type { WrittenValue } from './value-writer.js';

/** `inline`: the bytes of the value, or null if it is too long for the log. */
export async function orInline(
  staged: Promise<BlobDraft>,
  inline: () => Uint8Array | null,
): Promise<WrittenValue> {
  try {
    return await staged;
  } catch (error) {
    const bytes = isThemisError(error, 'THEMIS_DEVICES_TOO_FEW') ? inline() : null;
    if (bytes === null) throw error;
    return { inline: bytes };
  }
}
