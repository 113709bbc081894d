/** Pins that never expire, for tests of other things. */

import { nodeClock, nodeTimers } from '../../../src/runtime/io/index.ts';
import { SnapshotPins } from '../../../src/store/scans/snapshot-pins.ts';

export function lastingPins(): SnapshotPins {
  return new SnapshotPins({ clock: nodeClock(), timers: nodeTimers(), secondsMax: 0 });
}
