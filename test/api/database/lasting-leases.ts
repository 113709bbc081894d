/** Leases that never expire, for tests of other things. */

import { nodeClock, nodeTimers } from '../../../src/runtime/io/index.js';
import { SnapshotLeases } from '../../../src/store/contract/snapshot-leases.js';

export function lastingLeases(): SnapshotLeases {
  return new SnapshotLeases({ clock: nodeClock(), timers: nodeTimers(), secondsMax: 0 });
}
