/**
 * Turns steps of one replica into the instruments of consensus-metrics.ts. The cost is per event
 * and effect, not per entry.
 */
import { type Ballot, epochOf } from './ballot.ts';
import type { ConsensusMetrics, PaxosInstruments } from './consensus-metrics.ts';
import type { GroupEffect, GroupRole } from './group-effect.ts';
import type { GroupEvent } from './group-event.ts';
import type { GroupReplica } from './group-replica.ts';
import type { GroupMessage } from './message.ts';

/** Maximum blocks, and batches of proposals, timed at once; more are not timed. */
const timedMax = 1_024;

/** Start times by index, reported when that index commits. */
class Timed {
  readonly #waiting: { readonly index: number; readonly atMs: number }[] = [];

  begin(index: number, atMs: number): void {
    if (this.#waiting.length < timedMax) this.#waiting.push({ index, atMs });
  }

  /** Elapsed milliseconds of all items up to `index`. */
  take(index: number, nowMs: number): number[] {
    const open = this.#waiting.findIndex((timed) => timed.index > index);
    const ended = this.#waiting.splice(0, open < 0 ? this.#waiting.length : open);
    return ended.map(({ atMs }) => nowMs - atMs);
  }

  clear(): void {
    this.#waiting.length = 0;
  }
}

export class ConsensusMeter {
  readonly #instruments: PaxosInstruments;
  readonly #blocks = new Timed();
  readonly #proposalTimes = new Timed();
  #role: GroupRole;
  #roleSinceMs = 0;
  #highest: Ballot = 0;
  #round = 0;
  #committed: number;
  /** Local proposals up to this index have been counted. */
  #counted = 0;
  #proposed = 0;
  /** Since when there is no leader; NaN while there is one. */
  #leaderlessMs = Number.NaN;

  constructor({ shards, other }: ConsensusMetrics, group: number, replica: GroupReplica) {
    this.#instruments = shards.get(group) ?? other;
    this.#role = replica.role;
    this.#committed = replica.commitIndex;
    this.#instruments.gauges?.committedSlot.set(this.#committed);
    this.#instruments.gauges?.showRole(this.#role);
  }

  stepped(
    replica: GroupReplica,
    event: GroupEvent,
    effects: readonly GroupEffect[],
    nowMs: number,
  ): void {
    if (event.type === 'message') this.#message(event.message);
    if (event.type === 'propose') this.#propose(event.drafts.length, replica.nextIndex - 1, nowMs);
    for (const effect of effects) this.#effect(effect, nowMs);
    if (!hasLeader(this.#role) && Number.isNaN(this.#leaderlessMs)) this.#leaderlessMs = nowMs;
  }

  #message(message: GroupMessage): void {
    const { ballot } = message;
    this.#see(message.type === 'nack' ? Math.max(ballot, message.promised) : ballot);
    const { promises, accept } = this.#instruments;
    const { kind } = this.#role;
    switch (message.type) {
      case 'promise':
        promises.received.inc();
        break;
      case 'nack':
        if (kind === 'candidate') promises.rejected.inc();
        else if (kind === 'leader') accept.failure.inc();
        break;
      case 'accepted':
        accept.success.inc();
        break;
      case 'refused':
        accept.failure.inc();
        break;
      case 'accept':
        this.#enter(ballot);
        break;
      default:
    }
  }

  #propose(count: number, lastIndex: number, nowMs: number): void {
    if (this.#counted === this.#proposed) this.#counted = lastIndex - count;
    this.#proposed = lastIndex;
    this.#proposalTimes.begin(lastIndex, nowMs);
  }

  #effect(effect: GroupEffect, nowMs: number): void {
    switch (effect.type) {
      case 'role':
        this.#become(effect.role, nowMs);
        break;
      case 'commit':
        this.#commit(effect.index, nowMs);
        break;
      case 'append':
        if (effect.record.type !== 'accept' || this.#role.kind !== 'leader') break;
        this.#blocks.begin(effect.record.block.lastIndex, nowMs);
        break;
      case 'proposalsLost':
        this.#lose(effect.fromIndex);
        break;
      default:
    }
  }

  #commit(index: number, nowMs: number): void {
    const { acceptSeconds, proposalSeconds, proposals, learned, gauges } = this.#instruments;
    const before = this.#committed;
    this.#committed = index;
    gauges?.committedSlot.set(index);
    if (this.#role.kind !== 'leader') {
      learned.add(index - before);
      return;
    }
    for (const ms of this.#blocks.take(index, nowMs)) acceptSeconds.observe(ms / 1000);
    for (const ms of this.#proposalTimes.take(index, nowMs)) proposalSeconds.observe(ms / 1000);
    const counted = Math.min(index, this.#proposed);
    if (counted <= this.#counted) return;
    proposals.success.add(counted - this.#counted);
    this.#counted = counted;
  }

  #lose(fromIndex: number): void {
    const lost = this.#proposed - Math.max(fromIndex - 1, this.#counted);
    if (lost > 0) this.#instruments.proposals.failure.add(lost);
    this.#counted = this.#proposed;
    this.#proposalTimes.clear();
  }

  #become(role: GroupRole, nowMs: number): void {
    const { prepare, prepareSeconds, convergenceSeconds } = this.#instruments;
    const before = this.#role;
    this.#role = role;
    if (before.kind === 'candidate') {
      if (role.kind === 'leader') {
        prepare.success.inc();
        prepareSeconds.observe((nowMs - this.#roleSinceMs) / 1000);
      } else {
        prepare.failure.inc();
      }
    }
    if (role.kind !== 'leader') this.#blocks.clear();
    this.#roleSinceMs = nowMs;
    if ('ballot' in role) {
      this.#see(role.ballot);
      this.#enter(role.ballot);
    }
    if (hasLeader(role)) {
      const sinceMs = this.#leaderlessMs;
      if (!Number.isNaN(sinceMs)) convergenceSeconds.observe((nowMs - sinceMs) / 1000);
      this.#leaderlessMs = Number.NaN;
    }
    this.#instruments.gauges?.showRole(this.#role);
  }

  #see(ballot: Ballot): void {
    if (ballot <= this.#highest) return;
    this.#highest = ballot;
    this.#instruments.gauges?.highestProposal.set(ballot);
  }

  #enter(ballot: Ballot): void {
    const round = epochOf(ballot);
    if (round <= this.#round) return;
    this.#round = round;
    this.#instruments.gauges?.round.set(round);
  }
}

/** Whether the replica has a leader that can serve. */
function hasLeader(role: GroupRole): boolean {
  switch (role.kind) {
    case 'leader':
      return role.ready;
    case 'candidate':
      return false;
    case 'follower':
    case 'learner':
      return role.leader !== null;
  }
}
