/** The parts of a store; open-store.ts and replicas build them. */

import type { ReplicatedLog } from '../../protocols/consensus/index.js';
import type { LiveSnapshots, PendingIndex } from '../../storage/state/index.js';
import type { BlobSource, SnapshotLeases, StoreSpace, ValueWriter } from '../contract/index.js';
import type { Backend } from './backend/backend.js';
import type { EngineMetrics } from './backend/metric-catalog.js';
import type { Metrics } from './backend/metrics.js';
import type { StateClient } from './backend/state-client.js';
import type { StateReader } from './backend/state-reader.js';
import type { Checkpoint } from './checkpoint.js';
import type { Committer } from './committer.js';
import type { ExpirySweeper } from './expiry-sweeper.js';
import type { Observation } from './observation.js';
import type { StateAudit } from './state-audit.js';
import type { ReadChanges } from './store-changes.js';

export interface StoreDeps {
  /** Of the store or cluster, hexadecimal. */
  readonly storeId: string;
  readonly log: ReplicatedLog;
  readonly pending: PendingIndex;
  readonly reader: StateReader;
  readonly state: StateClient;
  readonly liveSnapshots: LiveSnapshots;
  readonly leases: SnapshotLeases;
  readonly committer: Committer;
  readonly writer: ValueWriter;
  readonly checkpoint: Checkpoint;
  readonly audit: StateAudit;
  readonly expiries: ExpirySweeper;
  readonly space: StoreSpace;
  readonly observation: Pick<Observation, 'archive' | 'status' | 'spaceLevel'>;
  /** Null in a replica, which is measured with its node. */
  readonly measured: Metrics | null;
  readonly metrics: EngineMetrics;
  readonly backend: Pick<Backend, 'timers' | 'endOfTurn' | 'hold' | 'clock' | 'events'>;
  /** Resolves when this replica has confirmed its leadership. */
  readonly confirm: () => Promise<unknown>;
  readonly readChanges: ReadChanges;
  readonly blobs: BlobSource;
  /** Deletes the truncated part of the log that is kept for watches. */
  readonly dropHistory: () => Promise<void>;
  /** Writes the proposed records, as far as there is space, and closes the log. */
  readonly endLog: () => Promise<void>;
  /** Ends threads and releases files and locks, in order. */
  readonly shutDown: () => Promise<void>;
}
