/** The workloads by name, and the store that they share. */
import type { Themis } from '../../../api/database/index.js';
import type { ProtocolName } from '../../../protocols/transaction/index.js';
import { machineMs } from '../../../runtime/io/index.js';
import type { NodesClock } from '../../checker/index.js';
import { collectionPrefixes, collections } from './collections.js';
import { commitBeforeRivals, commitBehindPuts, commits, keepCommitting } from './commits.js';
import { counterPrefix, counters, holdIncrement } from './counters.js';
import { expiry } from './expiry.js';
import type { KeyRecorder } from './key-recorder.js';
import { leaseBeforeCommit, leases } from './leases.js';
import { bank, lists, watch } from './lists-and-bank.js';
import { meterPrefix, meters } from './meters.js';
import { overwrites } from './overwrites.js';
import { pages } from './pages.js';
import { queue, queuePrefix } from './queue.js';
import { recordedCommit, recordedKeys } from './recorded-keys.js';
import { everyRead, everyWrite } from './register-calls.js';
import {
  chooseWitnesses,
  getRegisters,
  keepCalling,
  registers,
  writeRegisters,
} from './registers.js';
import { sagas } from './sagas.js';
import { scanAlone, scans } from './scans.js';
import { fireVolley, shapes } from './shapes.js';
import { skew } from './skew.js';
import { snapshots } from './snapshots.js';
import type { AimedCalls, Workload, WorkloadContext } from './workload.js';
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
  // The clients of an upgrade are of the previous release.
  const commit = 'commit' in db ? recordedCommit(db, name, history) : null;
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
