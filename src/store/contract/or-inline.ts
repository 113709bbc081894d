/**
 * Values that the log can carry go there while too few nodes take fragments: some are unreachable,
 * or run an earlier version.
 */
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
    const isRefused =
      isThemisError(error, 'THEMIS_DEVICES_TOO_FEW') || isThemisError(error, 'THEMIS_CALL_UNKNOWN');
    const bytes = isRefused ? inline() : null;
    if (bytes === null) throw error;
    return { inline: bytes };
  }
}
