/** The sweeps at full size, by name. */
import { modelSweeps } from '../model/sweeps.ts';
import { sweepClusterLives } from './cluster-sweeps.ts';
import {
  sweepBitFlips,
  sweepDamagedSnapshots,
  sweepLogCuts,
  sweepLostState,
  sweepMissingFiles,
  sweepStateDamage,
} from './damage-sweeps.ts';
import { sweepDeviceCrashes, sweepDeviceFaults, sweepDeviceFlips } from './device-sweeps.ts';
import { sweepDrives } from './drive-cuts.ts';
import { sweepEmptiedDisks } from './emptied-disk.ts';
import {
  type SweepResult,
  sweepFaults,
  sweepPowerCuts,
  sweepWindowsPowerCuts,
} from './engine-sweeps.ts';
import { sweepFaultPairs } from './fault-pairs.ts';
import { sweepFullDisks } from './full-disk.ts';
import { onDevices } from './memory-machine.ts';
import { sweepRepairCrashes } from './repair-sweeps.ts';
import * as wal from './wal-sweeps.ts';

interface Size {
  readonly seed: number;
  readonly operations: number;
  /** Of writes, in the sweeps of the model test. */
  readonly gigabytes: number;
  readonly progress: (states: number) => void;
}

type Sweep = (size: Size) => SweepResult | Promise<SweepResult>;

const devices = { store: onDevices, atOnce: 1 } as const;
const fdatasync = { store: { syncMode: 'fdatasync' } } as const;
/** Every nth call of a long run; with every one, each case is a whole run of its own. */
const faultStep = 3;

/** Each case is a whole run of its own. */
const deviceFaults = (size: Size): Size & { step: number } => {
  return { ...size, operations: size.operations / 10, step: faultStep };
};

export const sweeps: Readonly<Record<string, Sweep>> = {
  'power-cuts': (size) =>
    sweepDrives({ ...size, lives: Math.ceil(size.operations / 250), cuts: 5 }),
  'power-cuts-memory': (size) => sweepPowerCuts({ ...size, randomStates: 3 }),
  'power-cuts-fdatasync': (size) => sweepPowerCuts({ ...size, ...fdatasync, randomStates: 3 }),
  'power-cuts-devices': (size) => sweepPowerCuts({ ...size, ...devices, randomStates: 1, step: 3 }),
  'power-cuts-windows': (size) => sweepWindowsPowerCuts({ ...size, randomStates: 3 }),
  'power-cuts-windows-devices': (size) =>
    sweepWindowsPowerCuts({ ...size, ...devices, randomStates: 1, step: 3 }),
  'eio-devices': (size) => sweepFaults({ ...size, ...devices, error: 'EIO', step: faultStep }),
  'enospc-devices': (size) =>
    sweepFaults({ ...size, ...devices, error: 'ENOSPC', step: faultStep }),
  eio: (size) => sweepFaults({ ...size, error: 'EIO', step: faultStep }),
  enospc: (size) => sweepFaults({ ...size, error: 'ENOSPC', step: faultStep }),
  'short-writes': (size) => sweepFaults({ ...size, ...fdatasync, error: 'short-write' }),
  'emptied-disks': (size) =>
    sweepEmptiedDisks({ ...size, rounds: Math.ceil(size.operations / 100) }),
  'full-disk': (size) => sweepFullDisks({ ...size, operations: 64 }),
  // Every byte at the default size. Smaller sizes take odd steps, which meet every alignment.
  cuts: (size) => sweepLogCuts({ ...size, step: 2 * Math.ceil(500 / size.operations) - 1 }),
  flips: (size) => sweepBitFlips(size),
  missing: (size) => sweepMissingFiles(size),
  snapshots: (size) => sweepDamagedSnapshots(size),
  state: (size) => sweepStateDamage(size),
  'state-lost': (size) => sweepLostState(size),
  'fault-pairs': () => sweepFaultPairs(),
  'device-power-cuts': (size) => sweepDeviceCrashes({ ...size, operations: size.operations / 5 }),
  'device-eio': (size) => sweepDeviceFaults({ ...deviceFaults(size), error: 'EIO' }),
  'device-enospc': (size) => sweepDeviceFaults({ ...deviceFaults(size), error: 'ENOSPC' }),
  'device-enoent': (size) => sweepDeviceFaults({ ...deviceFaults(size), error: 'ENOENT' }),
  'device-flips': (size) => sweepDeviceFlips({ ...size, operations: size.operations / 5 }),
  'repair-replaced': (size) => sweepRepairCrashes({ ...size, kind: 'replaced' }),
  'repair-rotten': (size) => sweepRepairCrashes({ ...size, kind: 'rotten' }),
  'repair-while-open': (size) => sweepRepairCrashes({ ...size, kind: 'replaced-while-open' }),
  'repair-spare': (size) => sweepRepairCrashes({ ...size, kind: 'spare' }),
  'cluster-lives': (size) => sweepClusterLives(size),
  ...modelSweeps,
  'wal-torn': () => wal.sweepTornTails(12, 'text'),
  'wal-torn-zeros': () => wal.sweepTornTails(12, 'zeros'),
  'wal-cuts': ({ seed }) => wal.sweepCuts(1, seed),
  'wal-flips': ({ seed }) => wal.sweepBitFlips(1, seed),
};
