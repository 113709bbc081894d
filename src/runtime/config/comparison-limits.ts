/** Bounds of the comparison of a group's replicas. */
import { KiB, MiB } from '../base/index.ts';

/** Time between the starts of two passes. The hour that is left of a day is for restarts. */
export const comparisonIntervalMs = 23 * 3_600_000;
/** A state is also compared when its log has grown by this multiple of its size. */
export const comparisonLogFactor = 2;
/** A leader checks this often whether a pass is due, first this long after its node's start. */
export const comparisonDelayMs = 60_000;
/** Delay after a pass that left a replica out, or could not repair a difference. */
export const comparisonRepeatMs = 3_600_000;
/** A restart repeats at most this much of a pass. */
export const comparisonSaveMs = 10_000;
/** The daily pass reads no faster, unless it is behind its deadline. */
export const comparisonBytesPerSecond = 32 * MiB;
/** Time in which a replica hashes a range at any load: well before its leader stops waiting. */
export const comparisonDigestMs = 5_000;
/** A step ends after this many keys, or bytes of keys and values. */
export const comparisonStepKeys = 32_768;
export const comparisonStepBytes = 8 * MiB;
/** A step that lists its keys also ends after this many bytes of keys and their hashes. */
export const comparisonListBytes = 64 * KiB;
/** Failures of one step after which a replica is left out, and the pause after each. */
export const comparisonAttemptsMax = 5;
export const comparisonRetryMs = 200;
/** Ranges that a pass lists. Beyond them, it only counts the keys that differ. */
export const comparisonRangesMax = 100;
/** Ranges that an event names. */
export const comparisonEventRangesMax = 5;
