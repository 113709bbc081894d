/**
 * Simulates an election on in-memory copies of some replicas, with every message delivered and
 * every record durable at once. The real consensus code thus decides how damage (holes, unknown
 * ends) affects phase one, and its rules exist only once.
 */
import {
  type ClusterView,
  type GroupEffect,
  type GroupEvent,
  type MemberName,
  PaxosGroup,
  type RecoveredGroup,
} from '../../protocols/consensus/index.ts';
import type { Random } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';

export interface Candidate {
  readonly self: MemberName;
  readonly recovered: RecoveredGroup;
}

interface RehearsedMessage {
  readonly to: number;
  readonly event: GroupEvent;
}

/** Virtual milliseconds until the election counts as failed: each replica has tried many times. */
const rehearsalMs = 60_000;

export function canElect(
  group: number,
  candidates: readonly Candidate[],
  { kernel, random }: { readonly kernel: Kernel; readonly random: Random },
): boolean {
  const nodes = new Set(candidates.map(({ self }) => self.node));
  const view: ClusterView = {
    fit: true,
    hears: (node) => nodes.has(node),
    heardBy: (node) => (nodes.has(node) ? nodes : new Set()),
    isFit: (node) => nodes.has(node),
    leadsLast: () => false,
    bootOf: () => 1,
    leaderless: 0,
    graceMs: 0,
    version: 1,
  };
  const replicas = new Map(
    candidates.map(({ self, recovered }) => {
      const stream = random.stream(`rehearsal ${group} ${self.node}`);
      const options = { group, self, priority: 0, view, kernel, random: stream, recovered };
      return [self.node, { self, replica: new PaxosGroup(options) }];
    }),
  );
  const sent: RehearsedMessage[] = [];
  const step = (node: number, event: GroupEvent, nowMs: number): void => {
    const player = replicas.get(node);
    if (player === undefined) return;
    const effects: GroupEffect[] = [];
    player.replica.step(event, nowMs, effects);
    for (const effect of effects) {
      if (effect.type === 'append') {
        sent.push({ to: node, event: { type: 'durable', sequence: effect.sequence } });
      } else if (effect.type === 'send') {
        const { to, message } = effect;
        sent.push({ to, event: { type: 'message', from: player.self, message } });
      }
    }
  };
  for (let nowMs = 0; nowMs < rehearsalMs;) {
    for (const node of nodes) step(node, { type: 'tick' }, nowMs);
    for (let next = sent.shift(); next !== undefined; next = sent.shift()) {
      step(next.to, next.event, nowMs);
      const all = [...replicas.values()];
      if (all.some(({ replica }) => replica.role.kind === 'leader')) return true;
    }
    const wakes = [...replicas.values()].map(({ replica }) => replica.wakeAtMs);
    nowMs = Math.max(nowMs + 1, Math.min(...wakes));
  }
  return false;
}
