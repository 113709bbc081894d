/**
 * scans: what an open cursor holds: a pin on its version, and a share of the memory for pages.
 * Invariants: both are bounded, and end with the cursor.
 */

export { AroundLost } from './around-lost.js';
export { BoundedMerge } from './bounded-merge.js';
export { JoinTries } from './join-tries.js';
export { PinnedCursor } from './pinned-cursor.js';
export { PageQueue, ScanMemory } from './scan-memory.js';
export {
  createPins,
  type LeaseKind,
  type OldestSnapshot,
  type PinHolder,
  pinKinds,
  pinnedChunks,
  SnapshotPin,
  SnapshotPins,
} from './snapshot-pins.js';
export { HoldingCursor, ListCursor, WaitingCursor } from './store-cursor.js';
