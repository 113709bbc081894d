/** A node, as its admin API uses it. */

import type { GatheredEvents } from '../../../network/session/index.ts';
import type { SagaStatus } from '../../../protocols/saga/index.ts';
import type { TransactionListing } from '../../../protocols/transaction/index.ts';
import type { EventQuery, EventRecorder } from '../../../runtime/events/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { RepairCounts, RepairJob, RepairRequest } from '../../../storage/blob/index.ts';
import type { Health } from '../../../store/contract/index.ts';

/** Methods throw THEMIS_UNAVAILABLE while the node starts or stops. */
export interface AdminNode {
  readonly clock: Clock;
  readonly recorder: EventRecorder;
  identity(): { readonly clusterId: string | null; readonly node: number | null };
  /** The numbers of the shards that hold keys. */
  shards(): readonly number[];
  health(): Promise<Health>;
  /** The repairs that this node has done since its start. */
  repairCounts(): RepairCounts;
  repair(request: RepairRequest, onChange: (job: RepairJob) => void): Promise<RepairJob>;
  transactions(): Promise<TransactionListing>;
  sagas(limit: number): Promise<SagaStatus[]>;
  events(query: EventQuery): Promise<GatheredEvents>;
}
