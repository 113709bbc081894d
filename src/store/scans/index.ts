/**
 * scans: what an open cursor holds: a pin on its version, and a share of the memory for pages.
 * Invariants: both are bounded, and end with the cursor.
 */

export { AroundLost } from './around-lost.ts';
export { BoundedMerge } from './bounded-merge.ts';
export { JoinTries } from './join-tries.ts';
export { PinnedCursor } from './pinned-cursor.ts';
export { PageQueue, ScanMemory } from './scan-memory.ts';
export {
  createPins,
  type LeaseKind,
  type OldestSnapshot,
  type PinHolder,
  pinKinds,
  pinnedChunks,
  SnapshotPin,
  SnapshotPins,
} from './snapshot-pins.ts';
export { HoldingCursor, ListCursor, WaitingCursor } from './store-cursor.ts';
