/** The workloads by name, and the store that they share. */
import type { Themis } from '../../../api/database/index.js';
import type { ProtocolName } from '../../../protocols/transaction/index.js';
import { machineMs } from '../../../runtime/io/index.js';
import { leases } from './leases.js';
import { bank, lists, watch } from './lists-and-bank.js';
import type { WorkloadKeys } from './reads.js';
import { registers } from './registers.js';
import { sagas } from './sagas.js';
import type { Workload, WorkloadContext } from './workload.js';
import type { WorkloadName } from './workload-names.js';
import { writes } from './writes.js';

export const allWorkloads: Readonly<Record<WorkloadName, Workload<unknown>>> = {
  writes,
  registers,
  lists,
  bank,
  watch,
  sagas,
  leases,
};

export interface WorkloadSettings {
  readonly name: string;
  readonly protocol: ProtocolName;
  /** On the machine's monotonic clock. */
  readonly originMs: number;
}

const generationMs = 2_000;

export function placeIn(
  db: Themis,
  { name, protocol, originMs }: WorkloadSettings,
): WorkloadContext {
  const generation = () => Math.floor((machineMs() - originMs) / generationMs);
  const sublevel = db.sublevel(name);
  const transaction: Themis['transaction'] = (callback, options) =>
    db.transaction((tx) => callback(tx.in(sublevel)), options);
  const keys: WorkloadKeys = Object.assign(sublevel, { transaction });
  return { db, keys, name, protocol, generation };
}
