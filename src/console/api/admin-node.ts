/** A node, as its admin API uses it. */
import type { RepairCounts, RepairJob, RepairRequest } from '../../blob/index.js';
import type { EventQuery, EventRecorder } from '../../events/index.js';
import type { Clock } from '../../io/index.js';
import type { SagaStatus } from '../../saga/index.js';
import type { GatheredEvents } from '../../session/index.js';
import type { Health } from '../../shard/index.js';
import type { TransactionListing } from '../../transaction/index.js';

/** Methods throw THEMIS_UNAVAILABLE while the node starts or stops. */
export interface AdminNode {
  readonly clock: Clock;
  readonly recorder: EventRecorder;
  identity(): { readonly clusterId: string | null; readonly node: number | null };
  /** The numbers of the shards that hold keys. */
  shards(): readonly number[];
  health(): Promise<Health>;
  /** Of this node, since its start. */
  repairCounts(): RepairCounts;
  repair(request: RepairRequest, onChange: (job: RepairJob) => void): Promise<RepairJob>;
  transactions(): Promise<TransactionListing>;
  sagas(limit: number): Promise<SagaStatus[]>;
  events(query: EventQuery): Promise<GatheredEvents>;
}
