/** State shared by the steps of an open. */

import type { ReplicatedLog } from '../../protocols/consensus/index.js';
import type { Undo } from '../../runtime/base/index.js';
import type { ValidatedOptions } from '../../runtime/config/index.js';
import type { CallMeter } from '../../runtime/slo/index.js';
import type { SwitchedStore } from '../../storage/state/index.js';
import type { Backend, SharedDeps, StartedLogClient } from './backend/backend.js';
import type { ComputeTarget } from './backend/compute-tasks.js';
import type { CorruptionMarker } from './backend/corruption-marker.js';
import type { EngineMetrics } from './backend/metric-catalog.js';
import type { SnapshotSurvey } from './backend/snapshot-tasks.js';
import type { StateClient } from './backend/state-client.js';
import type { StateRenewal } from './backend/state-renewal.js';
import type { PreparedState } from './backend/state-service.js';
import type { LogVerdict } from './damage-verdict.js';

/** Dependencies of every step. */
export interface StoreOpening {
  readonly backend: Backend;
  readonly options: ValidatedOptions;
  readonly shared: SharedDeps;
  readonly metrics: EngineMetrics;
  readonly calls: CallMeter;
  readonly undo: Undo;
  readonly beganMs: number;
}

/** Results of steps 3 to 6. */
export interface Recovered extends StartedLogClient {
  readonly state: StateClient;
  readonly setting: ComputeTarget;
  readonly survey: SnapshotSurvey;
  readonly prepared: PreparedState;
  readonly verdict: LogVerdict;
  readonly readHandle: SwitchedStore;
  readonly marker: CorruptionMarker;
  readonly renewal: StateRenewal;
  readonly replicated: ReplicatedLog;
  /** The newest record that log or state had at the open. */
  readonly lastIndex: number;
}
