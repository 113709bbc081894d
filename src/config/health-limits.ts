/** Bounds of events, of the verdict and of the admin API. */
import { MiB } from '../base/index.js';

/** Events that a node or an embedded store keeps. */
export const eventsKeptMax = 1_000;
/** Characters of an event's message, and of each of its details. */
export const eventTextMax = 500;
/** Equal events of different nodes within this time count as one. */
export const eventsAlikeMs = 5_000;
/** Size at which a node's file of events is rewritten with the kept ones. */
export const eventFileBytes = 4 * MiB;
/** Pause between two writes of that file, so that a burst of events costs few syncs. */
export const eventFilePauseMs = 250;
/** How long a stopping node waits for the last write. */
export const eventFileCloseMs = 1_000;
/** Bytes of a key that an event shows. */
export const eventKeyBytesMax = 64;
