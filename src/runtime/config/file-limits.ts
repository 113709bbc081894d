/** Bounds of `themis-engine/files`. */
import { KiB, MiB } from '../base/index.ts';

/** Also of an upload's id, and of a content type. */
export const fileNameCharactersMax = 1_024;
/** Keeps a file's record in the log, so a listing reads no device. */
export const fileMetadataBytesMax = 32 * KiB;
/** A body that joins a transaction or a commit is in memory until the commit. */
export const fileJoinedBytesMax = 4 * MiB;
/** `put` writes a body up to this length in one commit, and a longer one as an upload. */
export const fileHeadBytes = 256 * KiB;
/** The TTL of that upload, which matters only after a crash. */
export const fileStagedMs = 3_600_000;

export const uploadTtlMs = 86_400_000;
export const uploadSweepMs = 60_000;
/** A part ends at this length. Each end waits for two syncs. */
export const uploadPartBytes = 64 * MiB;
/** A part of a slow body ends after this time, once it has `uploadSlowPartBytes`. */
export const uploadPartMs = 10_000;
export const uploadSlowPartBytes = MiB;
/** One commit deletes all parts of a file. */
export const uploadPartsMax = 10_000;
