/** The workloads by name, and the store that they share. */
import type { Themis } from '../../../api/database/index.ts';
import type { ProtocolName } from '../../../protocols/transaction/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import type { NodesClock } from '../../checker/index.ts';
import { collectionPrefixes, collections } from './collections.ts';
import { commitBeforeRivals, commitBehindPuts, commits, keepCommitting } from './commits.ts';
import { counterPrefix, counters, holdIncrement } from './counters.ts';
import { expiry } from './expiry.ts';
import type { KeyRecorder } from './key-recorder.ts';
import { leaseBeforeCommit, leases } from './leases.ts';
import { bank, lists, watch } from './lists-and-bank.ts';
import { meterPrefix, meters } from './meters.ts';
import { overwrites } from './overwrites.ts';
import { pages } from './pages.ts';
import { queue, queuePrefix } from './queue.ts';
import { recordedCommit, recordedKeys } from './recorded-keys.ts';
import { everyRead, everyWrite } from './register-calls.ts';
import {
  chooseWitnesses,
  getRegisters,
  keepCalling,
  registers,
  writeRegisters,
} from './registers.ts';
import { sagas } from './sagas.ts';
import { scanAlone, scans } from './scans.ts';
import { fireVolley, shapes } from './shapes.ts';
import { skew } from './skew.ts';
import { snapshots } from './snapshots.ts';
import type { AimedCalls, Workload, WorkloadContext } from './workload.ts';
import type { WorkloadName } from './workload-names.ts';
import { writes } from './writes.ts';

export const allWorkloads: Readonly<Record<WorkloadName, Workload<unknown>>> = {
  writes,
  registers,
  lists,
  bank,
  watch,
  sagas,
  leases,
  commits,
  expiry,
  snapshots,
  overwrites,
  shapes,
  collections,
  queue,
  skew,
  scans,
  pages,
  counters,
  meters,
};

/** The calls at which a fault aims, and the workload that judges them. */
export const allAims = {
  commits: { workload: 'commits', calls: keepCommitting },
  'held-commit': { workload: 'commits', calls: commitBehindPuts },
  'open-commits': { workload: 'commits', calls: commitBeforeRivals },
  volley: { workload: 'shapes', calls: fireVolley },
  'every-read': { workload: 'registers', calls: keepCalling(everyRead) },
  'every-write': { workload: 'registers', calls: keepCalling(everyWrite) },
  writes: { workload: 'registers', calls: writeRegisters },
  witnesses: { workload: 'registers', calls: chooseWitnesses },
  gets: { workload: 'registers', calls: getRegisters },
  'held-increment': { workload: 'counters', calls: holdIncrement },
  'lone-scans': { workload: 'scans', calls: scanAlone },
  // Ends during a stop of its holder.
  'short-lease': { workload: 'leases', calls: leaseBeforeCommit(2_000) },
  // Outlasts an election without a renewal.
  'long-lease': { workload: 'leases', calls: leaseBeforeCommit(30_000) },
} satisfies Record<string, { workload: WorkloadName; calls: AimedCalls<unknown> }>;

export type AimName = keyof typeof allAims;

export interface WorkloadSettings {
  readonly name: string;
  readonly protocol: ProtocolName;
  /** On the machine's monotonic clock. */
  readonly originMs: number;
  readonly nodesClock: NodesClock;
}

const generationMs = 2_000;

export function placeIn(
  db: Themis,
  { name, protocol, originMs, nodesClock }: WorkloadSettings,
  history: KeyRecorder,
): WorkloadContext {
  const generation = () => Math.floor((machineMs() - originMs) / generationMs);
  const keys = recordedKeys(db.sublevel(name), history);
  const commit = recordedCommit(db, name, history);
  return { db, keys, commit, name, protocol, nodesClock, history, generation };
}

/** Every key of a run begins with one of these. */
export function prefixesOfRun(name: string): string[] {
  return [
    `!${name}!`,
    ...collectionPrefixes(name),
    queuePrefix(name),
    counterPrefix(name),
    meterPrefix(name),
  ];
}
