/**
 * A model of the protocol without messages: leaders of rising ballots, acceptors with logs. An
 * entry is named by its ballot, because a leader writes each place once. What was chosen is known
 * exactly, so that it is the oracle for what phase one may conclude from promises.
 */
import type { PromisedLog } from '../../../src/protocols/consensus/log-choice.ts';

/** Ballots of entries, in order. */
export type ModelLog = readonly number[];

export interface ModelState {
  readonly promised: readonly number[];
  readonly logs: readonly ModelLog[];
  /** By ballot: the leader's log. */
  readonly leaders: readonly (ModelLog | null)[];
  /** By ballot and acceptor: up to where it has the leader's log. */
  readonly acks: readonly (readonly number[])[];
  readonly chosen: ModelLog;
}

export function firstState(nodes: number): ModelState {
  const each = Array.from({ length: nodes }, () => 0);
  return {
    promised: each,
    logs: each.map(() => []),
    leaders: [null],
    acks: [each],
    chosen: [],
  };
}

export function isBetterLog(a: ModelLog, b: ModelLog): boolean {
  const [x, y] = [a.at(-1) ?? 0, b.at(-1) ?? 0];
  return x > y || (x === y && a.length > b.length);
}

/** A majority promises the next ballot; its leader goes on with the best log and a no-op. */
export function elect(state: ModelState, voters: readonly number[]): ModelState {
  const ballot = state.leaders.length;
  let best: ModelLog = [];
  for (const voter of voters) {
    const log = state.logs[voter] as ModelLog;
    if (isBetterLog(log, best)) best = log;
  }
  const promised = state.promised.map((old, node) => (voters.includes(node) ? ballot : old));
  const leaders = [...state.leaders, [...best, ballot]];
  return { ...state, promised, leaders, acks: [...state.acks, state.promised.map(() => 0)] };
}

export function append(state: ModelState, ballot: number): ModelState {
  const leaders = state.leaders.map((log, at) => (at === ballot && log ? [...log, ballot] : log));
  return { ...state, leaders };
}

/** An acceptor takes the leader's log up to a length, and what it had behind stays if it fits. */
export function accept(
  state: ModelState,
  ballot: number,
  node: number,
  length: number,
): ModelState | null {
  const leader = state.leaders[ballot];
  const promised = state.promised[node] as number;
  if (leader == null || promised > ballot || length > leader.length) return null;
  const before = state.logs[node] as ModelLog;
  const fits = before.every((entry, at) => at >= length || entry === leader[at]);
  const log = fits && before.length > length ? before : leader.slice(0, length);
  const logs = state.logs.map((old, at) => (at === node ? log : old));
  const acks = state.acks.map((row, at) => {
    return at === ballot ? row.map((old, of) => (of === node ? Math.max(old, length) : old)) : row;
  });
  const next = { ...state, promised: state.promised.with(node, ballot), logs, acks };
  return { ...next, chosen: chosenIn(next, ballot, leader) };
}

function chosenIn(state: ModelState, ballot: number, leader: ModelLog): ModelLog {
  const acks = [...(state.acks[ballot] as readonly number[])].sort((a, b) => b - a);
  const length = acks[Math.floor(acks.length / 2)] ?? 0;
  const isOwn = leader[length - 1] === ballot;
  return isOwn && length > state.chosen.length ? leader.slice(0, length) : state.chosen;
}

/** What is left of a log: entries up to `length`, with slots that cannot be read. */
export interface Damage {
  readonly length: number;
  readonly holes: readonly number[];
}

export const intact = (log: ModelLog): Damage => ({ length: log.length, holes: [] });

/** How the log ends, for a candidate; slots are counted from 1. */
export function endOf(log: ModelLog, { length, holes }: Damage): PromisedLog {
  return {
    firstIndex: 1,
    lastBallot: log[length - 1] ?? 0,
    lastIndex: length,
    commitIndex: 0,
    tailKnown: length === log.length,
    holes: holes.map((slot) => ({ first: slot, last: slot })),
  };
}

/** Every damage of a log: its end, or one slot before its end. */
export function damagesOf(log: ModelLog): Damage[] {
  const ends = Array.from({ length: log.length + 1 }, (_, length) => ({ length, holes: [] }));
  const holes = log.slice(0, -1).map((_, at) => ({ length: log.length, holes: [at + 1] }));
  return [...ends, ...holes];
}
