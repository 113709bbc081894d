/**
 * Decides when the metadata leader powers a node off: a pure step function, called about once a
 * second. A node is powered off only if all of this holds:
 *
 *   quorum   a majority of the nodes has answered throughout its silence
 *   silent   it has not answered, and none of those has received its heartbeats, for `afterMs`
 *   crashed  its last introduction said that it serves: it was neither starting nor stopping
 *   useful   it has replicas, and every shard and large value can do without it
 *   rate     the directory shows no attempt that is too recent
 *
 * `PowerState` lasts for one leadership. Attempts are stored in the directory, and survive it.
 */

import type { Introduction, PowerOffRecord, Topology } from '../../../protocols/metadata/index.ts';
import { isPresent } from '../../../protocols/metadata/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { isCurrent, needOf } from './fence-rules.ts';

export interface PowerView {
  readonly nowMs: number;
  readonly wallMs: number;
  readonly topology: Topology;
  /** The latest introduction of every reachable node, this one included. */
  readonly answers: readonly Introduction[];
  /** Whether each node served at its last introduction; absent if this process received none. */
  readonly wasServing: ReadonlyMap<number, boolean>;
  /** An attempt of this process has not ended yet. */
  readonly isBusy: boolean;
}

interface NodeSilence {
  readonly sinceMs: number;
  /** The earliest time of the next attempt. */
  readonly dueMs: number;
}

export interface PowerState {
  readonly steppedMs: number;
  readonly silences: ReadonlyMap<number, NodeSilence>;
}

export type PowerEffect =
  | { readonly kind: 'refused'; readonly node: number; readonly why: string }
  | { readonly kind: 'power off'; readonly node: number; readonly silentMs: number };

export const noPowerState: PowerState = {
  steppedMs: Number.NEGATIVE_INFINITY,
  silences: new Map(),
};

/** Appends at most one `power off` to `effects`. */
export function stepPower(
  state: PowerState,
  view: PowerView,
  afterMs: number,
  effects: PowerEffect[],
): PowerState {
  const { nowMs, topology, answers } = view;
  if (!hasQuorum(topology, answers)) return noPowerState;
  // A leader that was paused has not observed the nodes meanwhile.
  const known = nowMs - state.steppedMs > limits.observationGapMs ? noPowerState : state;
  const silences = new Map<number, NodeSilence>();
  let { isBusy } = view;
  for (const { node, state: nodeState } of topology.nodes) {
    const hasReplicas = topology.shards.some(({ members }) => members.includes(node));
    if (nodeState !== 'ACTIVE' || !hasReplicas || !isSilent(node, answers)) continue;
    const silence = known.silences.get(node) ?? { sinceMs: nowMs, dueMs: nowMs + afterMs };
    silences.set(node, silence);
    if (nowMs < silence.dueMs || isBusy) continue;
    const why = whyNotPowerOff(node, view);
    if (why === null) {
      effects.push({ kind: 'power off', node, silentMs: nowMs - silence.sinceMs });
      silences.set(node, { ...silence, dueMs: nowMs + afterMs });
      isBusy = true;
    } else effects.push({ kind: 'refused', node, why });
  }
  return { steppedMs: nowMs, silences };
}

/** Whether the node neither answers nor sends heartbeats to any node that does. */
export function isSilent(node: number, answers: readonly Introduction[]): boolean {
  return answers.every(({ membership, heard }) => {
    return membership?.self.node !== node && !heard.includes(node);
  });
}

/** The attempts that still count for the rate limit. Clocks of leaders may differ either way. */
export function recentPowerOffs({ powerOffs = [] }: Topology, wallMs: number): PowerOffRecord[] {
  return powerOffs.filter(({ atMs }) => Math.abs(wallMs - atMs) < limits.powerOffWindowMs);
}

/** The conditions `crashed`, `useful` and `rate`: null if they hold, or a sentence. */
export function whyNotPowerOff(node: number, view: PowerView): string | null {
  const { topology, answers, wasServing, wallMs } = view;
  const recent = recentPowerOffs(topology, wallMs);
  const own = recent.filter((attempt) => attempt.node === node);
  // An open attempt means that the previous leader checked this condition and then crashed.
  if (!(wasServing.get(node) ?? own.at(-1)?.outcome === 'started')) {
    return 'it was not serving when it last answered here, so it may have been stopped on purpose';
  }
  const address = topology.nodes.find((record) => record.node === node)?.address;
  const there = answers.find((answer) => answer.address === address)?.membership?.self.node;
  if (there !== undefined && there !== node) return `node ${there} answers at its address`;
  const need = needOf(node, topology, answers);
  if (need !== null) return need.why;
  if (own.length >= limits.powerOffsMax) return `${own.length} attempts were made within an hour`;
  const other = recent.findLast((attempt) => {
    return attempt.node !== node && Math.abs(wallMs - attempt.atMs) < limits.powerOffGapMs;
  });
  if (other === undefined) return null;
  return `the attempt for node ${other.node} was less than ${limits.powerOffGapMs / 60_000} minutes ago`;
}

function hasQuorum(topology: Topology, answers: readonly Introduction[]): boolean {
  const present = topology.nodes.filter(isPresent);
  const current = answers.filter((answer) => isCurrent(answer, topology));
  const answering = present.filter(({ node }) => {
    return current.some(({ membership }) => membership?.self.node === node);
  });
  return 2 * answering.length > present.length;
}
