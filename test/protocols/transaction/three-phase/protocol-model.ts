/**
 * All that can happen to one transaction: a small model checker over the step functions. It begins
 * when every shard has locked its keys. A message that was sent may come late, twice or never; so a
 * world in which it is under way is also one in which its sender is slow or lost. A shard that is
 * lost keeps what it has logged.
 */

import {
  coordinatorNumber,
  type Vote,
  type VotingMessage,
  type VotingState,
} from '../../../../src/protocols/transaction/common/voting-messages.ts';
import { step } from '../../../../src/protocols/transaction/three-phase/participant.ts';
import {
  findingOf,
  isMajority,
} from '../../../../src/protocols/transaction/three-phase/recovery.ts';
import { assert, must } from '../../../../src/runtime/base/index.ts';

export interface ModelLimits {
  readonly shards: number;
  /** Shards that may take over: the others are like them. */
  readonly electors: number;
  /** Highest number of an election. */
  readonly numberMax: number;
}

/** A shard, and what it has done with the transaction so far. */
export interface Part {
  readonly state: VotingState;
  readonly wasPrepared: boolean;
  readonly hasWritten: boolean;
}

type Sender = number | 'coordinator' | 'anybody';

/** A message, and who gets the answers; the end of a transaction is the same from anybody. */
interface Sent {
  readonly from: Sender;
  readonly message: VotingMessage;
}

/** What a sender knows by an answer: that a shard has logged an attempt, or its vote before. */
interface Known {
  readonly from: Sender;
  readonly number: number;
  readonly shard: number;
  readonly vote: Vote | 'logged';
}

/** Parts, messages and answers by their numbers; the latter two as bits. */
interface World {
  readonly parts: readonly number[];
  readonly sent: bigint;
  readonly known: bigint;
}

/** What comes of a message at a shard. */
interface Effect {
  readonly part: number;
  /** Bits that the answer adds. */
  readonly sent: bigint;
  readonly known: bigint;
}

/** Numbers for things, in the order in which they came up. */
class Numbers<T> {
  readonly all: T[] = [];
  readonly #numbers = new Map<string, number>();

  of(one: T): number {
    const name = JSON.stringify(one);
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    this.#numbers.set(name, this.all.length);
    return this.all.push(one) - 1;
  }

  bit(one: T): bigint {
    return 1n << BigInt(this.of(one));
  }

  /** Numbers of those whose bits are set. */
  in(bits: bigint): number[] {
    const numbers: number[] = [];
    for (let at = 0, left = bits; left !== 0n; at++, left >>= 1n) {
      if ((left & 1n) === 1n) numbers.push(at);
    }
    return numbers;
  }

  get(number: number): T {
    return must(this.all[number], 'it came up');
  }
}

const lost: Part = { state: { kind: 'absent' }, wasPrepared: false, hasWritten: false };

export class ProtocolModel {
  readonly #limits: ModelLimits;
  readonly #parts = new Numbers<Part>();
  readonly #sent = new Numbers<Sent>();
  readonly #known = new Numbers<Known>();
  readonly #effects = new Map<string, Effect>();
  readonly #standings = new Set<string>();
  readonly #lost = this.#parts.of(lost);
  readonly #attempt = this.#bitOf('coordinator', {
    kind: 'attempt',
    number: coordinatorNumber,
    verdict: 'commit',
  });
  readonly #takenBack = this.#bitOf('coordinator', { kind: 'finish', verdict: 'abort' });
  readonly #committed = this.#bitOf('anybody', { kind: 'finish', verdict: 'commit' });
  readonly #aborted = this.#bitOf('anybody', { kind: 'finish', verdict: 'abort' });
  readonly #forget = this.#bitOf('anybody', { kind: 'forget' });

  constructor(limits: ModelLimits) {
    this.#limits = limits;
  }

  /** What the shards had at some time: all combinations that came up. */
  get standings(): Part[][] {
    return Array.from(this.#standings, (name) => {
      return name.split(',').map((part) => this.#parts.get(Number(part)));
    });
  }

  /** Follows every way; returns the number of worlds. Throws when one of them is wrong. */
  explore(): number {
    const locked = this.#parts.of({ ...lost, state: { kind: 'locked' } });
    const first: World = {
      parts: Array.from({ length: this.#limits.shards }, () => locked),
      sent: this.#bitOf('coordinator', { kind: 'prepare', position: { shards: [], rank: 0 } }),
      known: 0n,
    };
    const seen = new Set([nameOf(first)]);
    const open = [first];
    for (let world = open.pop(); world !== undefined; world = open.pop()) {
      for (const next of this.#after(world)) {
        const name = nameOf(next);
        if (seen.has(name)) continue;
        seen.add(name);
        this.#check(next);
        open.push(next);
      }
    }
    return seen.size;
  }

  /** When the end is on its way, each shard has written or can. */
  #check({ parts, sent }: World): void {
    this.#standings.add(`${parts}`);
    if ((sent & this.#committed) === 0n) return;
    for (const part of parts) {
      const { state, hasWritten } = this.#parts.get(part);
      if (hasWritten || state.kind === 'prepared') continue;
      const all = parts.map((number) => this.#parts.get(number));
      assert(false, `a shard misses the transaction: ${JSON.stringify(all)}`);
    }
  }

  #after(world: World): World[] {
    const worlds: World[] = [];
    const messages = this.#sent.in(world.sent);
    for (const [shard, part] of world.parts.entries()) {
      const { state } = this.#parts.get(part);
      for (const message of messages) {
        const effect = this.#effectOf(shard, part, message);
        const sent = world.sent | effect.sent;
        const known = world.known | effect.known;
        if (effect.part === part && sent === world.sent && known === world.known) continue;
        const parts = effect.part === part ? world.parts : world.parts.with(shard, effect.part);
        worlds.push(this.#answered({ parts, sent, known }));
      }
      // Its leader is lost, or gives up what nobody ends.
      if (state.kind === 'locked') {
        worlds.push({ ...world, parts: world.parts.with(shard, this.#lost) });
      }
      if (state.kind !== 'prepared' || shard >= this.#limits.electors) continue;
      const number = state.vote.elected + 1;
      if (number > this.#limits.numberMax) continue;
      worlds.push(withSent(world, this.#bitOf(shard, { kind: 'elect', number })));
    }
    // The coordinator takes back what it has not tried to commit; then it never does.
    if ((world.sent & this.#attempt) === 0n) worlds.push(withSent(world, this.#takenBack));
    for (const sent of messages) {
      const { from, message } = this.#sent.get(sent);
      if (message.kind === 'elect') worlds.push(...this.#attempts(world, from, message.number));
    }
    return worlds;
  }

  #effectOf(shard: number, part: number, sent: number): Effect {
    const name = `${shard} ${part} ${sent}`;
    const effect = this.#effects.get(name) ?? this.#deliver(shard, part, sent);
    this.#effects.set(name, effect);
    return effect;
  }

  #deliver(shard: number, number: number, sent: number): Effect {
    const before = this.#parts.get(number);
    const { from, message } = this.#sent.get(sent);
    const { state, answer } = step(before.state, message);
    const part = this.#parts.of({
      state,
      wasPrepared: before.wasPrepared || state.kind === 'prepared',
      hasWritten: before.hasWritten || state.kind === 'written',
    });
    const nothing = { part, sent: 0n, known: 0n };
    if (message.kind === 'elect') {
      // Whoever asked sends the end when it gets such an answer.
      if (answer.kind === 'written') return { ...nothing, sent: this.#committed };
      if (answer.kind === 'absent') return { ...nothing, sent: this.#aborted };
      if (answer.kind !== 'agreed') return nothing;
      const known = { from, number: message.number, shard, vote: answer.vote };
      return { ...nothing, known: this.#known.bit(known) };
    }
    if (message.kind !== 'attempt' || answer.kind !== 'done') return nothing;
    const known = { from, number: message.number, shard, vote: 'logged' } as const;
    return { ...nothing, known: this.#known.bit(known) };
  }

  /** Adds what is sent as soon as all answers for it are there. */
  #answered(world: World): World {
    let { sent } = world;
    const parts = world.parts.map((part) => this.#parts.get(part));
    const isPrepared = parts.every(({ wasPrepared }) => wasPrepared);
    if (isPrepared && (sent & this.#takenBack) === 0n) sent |= this.#attempt;
    if (parts.every(({ hasWritten }) => hasWritten)) sent |= this.#forget;
    const logged = this.#known.in(world.known).map((one) => this.#known.get(one));
    for (const { from, message } of this.#sent.in(sent).map((one) => this.#sent.get(one))) {
      if (message.kind !== 'attempt') continue;
      const count = logged.filter((one) => {
        return one.vote === 'logged' && one.from === from && one.number === message.number;
      });
      if (!isMajority(count.length, this.#limits.shards)) continue;
      sent |= message.verdict === 'commit' ? this.#committed : this.#aborted;
    }
    return withSent(world, sent);
  }

  /** What a shard may try to log when it has the answers of some shards to its election. */
  #attempts(world: World, from: Sender, number: number): World[] {
    const [commit, abort] = (['commit', 'abort'] as const).map((verdict) => {
      return this.#bitOf(from, { kind: 'attempt', number, verdict });
    }) as [bigint, bigint];
    if ((world.sent & (commit | abort)) !== 0n) return [];
    const votes = this.#known.in(world.known).flatMap((at) => {
      const one = this.#known.get(at);
      if (one.from !== from || one.number !== number || one.vote === 'logged') return [];
      return [[one.shard, { kind: 'agreed', vote: one.vote }] as const];
    });
    return subsetsOf(votes).flatMap((some) => {
      const finding = findingOf(new Map(some), this.#limits.shards);
      if (finding.kind !== 'attempt') return [];
      return [withSent(world, finding.verdict === 'commit' ? commit : abort)];
    });
  }

  #bitOf(from: Sender, message: VotingMessage): bigint {
    return this.#sent.bit({ from, message });
  }
}

function nameOf({ parts, sent, known }: World): string {
  return `${parts}/${sent}/${known}`;
}

function withSent(world: World, bits: bigint): World {
  return { ...world, sent: world.sent | bits };
}

function subsetsOf<T>(all: readonly T[]): T[][] {
  return Array.from({ length: 2 ** all.length }, (_, bits) => {
    return all.filter((_one, at) => ((bits >> at) & 1) === 1);
  });
}
