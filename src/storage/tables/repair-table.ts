/**
 * Decides what a store does about the condition of its files. It is a table so that it can be
 * proved complete: every combination of inputs matches exactly one row. The open, the rebuild while
 * open, the relief of a full disk and health() all ask it.
 *
 *   state     LevelDB's folder; `missing` if it holds nothing of this store's current data
 *   snapshot  the one to rebuild from. A log that has its first record needs none: that is `sound`
 *   parity    across the snapshot's tables; `damaged` also if it cannot make up for their damage
 *   log       from that snapshot to its end; `missing` if it begins later
 *   peers     the best of the other replicas, for the keys that the files above have lost
 *
 * `unreadable` is an error of the device. It may pass, so no file is discarded because of it.
 *
 *   serve    nothing to do
 *   protect  the state is sound and could not be rebuilt: take a snapshot, without a write
 *   rebuild  build a state beside the old one, and replace that only by a verified result
 *   fetch    take the lost ranges from a peer
 *   await    apply the log, but do not lead: a peer may soon have the ranges
 *   limp     read the blocks that are sound, but announce no loss: a peer may still have the ranges
 *   salvage  no source has everything: keep all files, and read the blocks that are sound
 */
import { assert } from '../../runtime/base/index.ts';

export const fileConditions = ['sound', 'damaged', 'missing', 'unreadable'] as const;
export type FileCondition = (typeof fileConditions)[number];

export type StorePart = 'state' | 'snapshot' | 'parity' | 'log';

/**
 *   sound        it can give some of those keys
 *   busy         it is being repaired itself, or catches up
 *   unreachable  it does not answer, or stays busy. It may have the keys, so none is discarded
 *   damaged      it has lost them too
 *   none         there is no other replica
 */
export const peerConditions = ['sound', 'busy', 'unreachable', 'damaged', 'none'] as const;
export type PeerCondition = (typeof peerConditions)[number];

export interface RepairInputs extends Readonly<Record<StorePart, FileCondition>> {
  /** Default: `none`. */
  readonly peers?: PeerCondition;
}

export interface RepairPlan {
  readonly action: 'serve' | 'protect' | 'rebuild' | 'fetch' | 'await' | 'limp' | 'salvage';
  readonly verdict: 'healthy' | 'degraded' | 'failed';
  /** Whether a snapshot or its parity may be replaced or dropped, and the log truncated. */
  readonly mayTrim: boolean;
  /** Whether the store may start over from older data when a salvage finds nothing. */
  readonly mayDiscard: boolean;
}

type ConditionCell = readonly FileCondition[];
export type RepairRow = readonly [
  state: ConditionCell,
  snapshot: ConditionCell,
  parity: ConditionCell,
  log: ConditionCell,
  peers: readonly PeerCondition[],
  action: RepairPlan['action'],
];

export const allSound: RepairInputs = {
  state: 'sound',
  snapshot: 'sound',
  parity: 'sound',
  log: 'sound',
};

const all = fileConditions;
const sound = ['sound'] as const;
const missing = ['missing'] as const;
const harmed = ['damaged', 'unreadable'] as const;
const unsound = ['damaged', 'missing', 'unreadable'] as const;
const anyPeer = peerConditions;
const busy = ['busy'] as const;
const away = ['unreachable'] as const;
const noHelp = ['damaged', 'none'] as const;

// biome-ignore format: a table
export const repairRows: readonly RepairRow[] = [
  // state   snapshot parity   log      peers    action
  [sound,    sound,   sound,   sound,   anyPeer, 'serve'],
  [sound,    sound,   unsound, sound,   anyPeer, 'protect'],
  [sound,    unsound, all,     sound,   anyPeer, 'protect'],
  [sound,    all,     all,     unsound, anyPeer, 'protect'],
  [unsound,  sound,   all,     sound,   anyPeer, 'rebuild'],
  [unsound,  harmed,  sound,   sound,   anyPeer, 'rebuild'],
  [unsound,  harmed,  unsound, sound,   sound,   'fetch'],
  [unsound,  missing, all,     sound,   sound,   'fetch'],
  [unsound,  all,     all,     unsound, sound,   'fetch'],
  [unsound,  harmed,  unsound, sound,   busy,    'await'],
  [unsound,  missing, all,     sound,   busy,    'await'],
  [unsound,  all,     all,     unsound, busy,    'await'],
  [unsound,  harmed,  unsound, sound,   away,    'limp'],
  [unsound,  missing, all,     sound,   away,    'limp'],
  [unsound,  all,     all,     unsound, away,    'limp'],
  [unsound,  harmed,  unsound, sound,   noHelp,  'salvage'],
  [unsound,  missing, all,     sound,   noHelp,  'salvage'],
  [unsound,  all,     all,     unsound, noHelp,  'salvage'],
];

const verdicts = {
  serve: 'healthy',
  protect: 'degraded',
  rebuild: 'degraded',
  fetch: 'degraded',
  await: 'degraded',
  limp: 'failed',
  salvage: 'failed',
} as const;

export function matchesRepairRow(
  [state, snapshot, parity, log, peers]: RepairRow,
  inputs: RepairInputs,
) {
  return (
    state.includes(inputs.state) &&
    snapshot.includes(inputs.snapshot) &&
    parity.includes(inputs.parity) &&
    log.includes(inputs.log) &&
    peers.includes(inputs.peers ?? 'none')
  );
}

export function decideRepair(inputs: RepairInputs): RepairPlan {
  const row = repairRows.find((candidate) => matchesRepairRow(candidate, inputs));
  assert(row !== undefined, 'the repair table has a row for every input');
  const [, , , , , action] = row;
  const mayReturn = Object.values(inputs).includes('unreadable');
  return {
    action,
    verdict: verdicts[action],
    mayTrim: inputs.state === 'sound',
    mayDiscard: action === 'salvage' && !mayReturn,
  };
}
