/**
 * Random journals with the model that they must replay to. Leaders of rising ballots extend logs
 * that hold all that is committed; an acceptor takes parts of them, promises, shortens its log,
 * installs snapshots, fills holes. Only what a real acceptor could meet is generated.
 */

import { ballotOf } from '../../../src/protocols/consensus/ballot.ts';
import {
  type BaseRecord,
  blockOf,
  EntryBlock,
  type EntryName,
  entryKinds,
  type JournalRecord,
  logStart,
  type Membership,
} from '../../../src/protocols/consensus/index.ts';
import { encodeMembership } from '../../../src/protocols/consensus/membership-codec.ts';
import { WriteSessionTable } from '../../../src/protocols/consensus/session-table.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';

/** A log: entry i is a block of one entry at position i - 1. */
export type Log = readonly EntryBlock[];

export interface JournalModel {
  readonly records: readonly { readonly sequence: number; readonly record: JournalRecord }[];
  /** The first record that is still needed. */
  readonly neededFrom: number;
  readonly log: Log;
  readonly base: EntryName;
  readonly membership: Membership;
  readonly commitIndex: number;
  readonly promised: number;
  /** Chain values of every entry that was ever accepted, by index. */
  readonly accepted: ReadonlyMap<number, ReadonlySet<number>>;
}

/** The first record of a group's journal, but for what `over` says otherwise. */
export function baseOf(membership: Membership, over: Partial<BaseRecord> = {}): BaseRecord {
  return {
    type: 'base',
    promised: 0,
    index: 0,
    entryBallot: 0,
    chain: 0,
    commitIndex: 0,
    membership,
    replaces: false,
    endKnown: true,
    sessions: new Uint8Array(0),
    ...over,
  };
}

export interface JournalShape {
  readonly steps: number;
  /** How often another leader takes over. */
  readonly elections: number;
}

export function nameIn(log: Log, index: number): EntryName {
  return index === 0 ? logStart : (log[index - 1] as EntryBlock).last;
}

/** Blocks that follow each other, as one. */
export function join(blocks: Log): EntryBlock {
  const first = blocks[0] as EntryBlock;
  const last = blocks.at(-1) as EntryBlock;
  return new EntryBlock({
    firstIndex: first.firstIndex,
    count: blocks.reduce((sum, block) => sum + block.count, 0),
    previousBallot: first.previousBallot,
    previousChain: first.previousChain,
    lastBallot: last.lastBallot,
    lastChain: last.lastChain,
    frames: new Uint8Array(Buffer.concat(blocks.map(({ frames }) => frames))),
  });
}

export function membershipAt(log: Log, first: Membership, index: number): Membership {
  let epoch = first.epoch;
  for (const block of log.slice(0, index)) {
    for (const { kind } of block.entries()) if (kind === entryKinds.membership) epoch++;
  }
  return { ...first, epoch };
}

const firstMembership: Membership = {
  epoch: 1,
  members: [{ node: 1, incarnation: 1, role: 'voter' }],
  removed: [],
};

export class JournalMaker {
  readonly #random: RandomStream;
  readonly #records: { sequence: number; record: JournalRecord }[] = [];
  readonly #accepted = new Map<number, Set<number>>();
  /** The sequence of the record that wrote an entry last, by index. */
  readonly #writtenBy = new Map<number, number>();
  #leader: EntryBlock[] = [];
  #others: EntryBlock[][] = [];
  #ballot = 0;
  #noopAt = 0;
  #log: EntryBlock[] = [];
  #base: EntryName = logStart;
  #committed = 0;
  #commitIndex = 0;
  #promised = 0;

  constructor(random: RandomStream) {
    this.#random = random;
    this.#put(this.#baseRecord(0, false));
    this.#elect();
  }

  make({ steps, elections }: JournalShape): JournalModel {
    const weighted = [
      [30, () => this.#propose()],
      [40, () => this.#accept()],
      [9, () => this.#commit()],
      [8, () => this.#compact()],
      [6, () => this.#repair()],
      [3, () => this.#install()],
    ] as const;
    const choices = weighted.flatMap(([weight, act]) => Array(weight).fill(act) as (() => void)[]);
    for (let i = 0; i < steps; i++) {
      if (this.#random.chance(elections)) this.#elect();
      else choices[this.#random.below(choices.length)]?.();
    }
    return this.#model();
  }

  #put(record: JournalRecord): number {
    const sequence = this.#records.length + 1;
    this.#records.push({ sequence, record });
    return sequence;
  }

  #elect(): void {
    const [random, before] = [this.#random, this.#ballot];
    const epoch = Math.floor(before / 2 ** 16) + 1 + random.below(3);
    this.#ballot = ballotOf(epoch, random.below(3), 1 + random.below(5));
    const committed = nameIn(this.#committed > 0 ? this.#leader : [], this.#committed);
    this.#others.push(this.#leader, this.#log.slice());
    const able = this.#others.filter((log) => nameOr(log, committed.index) === committed.chain);
    const from = able[random.below(able.length)] as EntryBlock[];
    const keep = this.#committed + random.below(from.length - this.#committed + 1);
    this.#leader = from.slice(0, keep);
    this.#others = able.slice(-6);
    this.#extend(entryKinds.noop);
    this.#noopAt = this.#leader.length;
    if (random.chance(0.6)) this.#promise();
  }

  #promise(): void {
    if (this.#ballot <= this.#promised) return;
    this.#promised = this.#ballot;
    this.#put({ type: 'promise', promised: this.#promised });
  }

  #propose(): void {
    for (let i = 1 + this.#random.below(4); i > 0; i--) {
      const kinds = [entryKinds.command, entryKinds.sessionStart, entryKinds.membership] as const;
      this.#extend(kinds[this.#random.below(12)] ?? entryKinds.command);
    }
  }

  #extend(kind: (typeof entryKinds)[keyof typeof entryKinds]): void {
    const previous = nameIn(this.#leader, this.#leader.length);
    let payload = new Uint8Array(this.#random.below(20));
    if (kind === entryKinds.membership) {
      const { epoch } = membershipAt(this.#leader, firstMembership, this.#leader.length);
      payload = new Uint8Array(
        encodeMembership({ ...firstMembership, epoch: epoch + 1 }, portableKernel),
      );
    }
    const client = kind === entryKinds.command ? this.#random.below(20) : 0;
    const draft = { kind, payload, client, clientSequence: this.#random.below(5) };
    this.#leader.push(blockOf(previous, this.#ballot, [draft], portableKernel));
  }

  #accept(): void {
    const [random, leader] = [this.#random, this.#leader];
    let common = 0;
    while (
      common < this.#log.length &&
      nameOr(leader, common + 1) === nameOr(this.#log, common + 1)
    )
      common++;
    if (common === leader.length) return;
    const last = common + 1 + random.below(leader.length - common);
    const earliest = Math.max(this.#commitIndex, this.#base.index);
    const back = random.chance(0.2) ? random.below(common - earliest + 1) : 0;
    const first = common + 1 - back;
    this.#promise();
    this.#log = leader.slice(0, last);
    this.#commitIndex = Math.max(this.#commitIndex, Math.min(this.#committed, last));
    const block = join(leader.slice(first - 1, last));
    const accept = { block, commitIndex: this.#commitIndex, endKnown: true };
    this.#wrote(block, this.#put({ type: 'accept', ...accept }));
  }

  #wrote(block: EntryBlock, sequence: number): void {
    for (const { index, chain } of block.entries()) {
      const chains = this.#accepted.get(index) ?? new Set();
      this.#accepted.set(index, chains.add(chain));
      this.#writtenBy.set(index, sequence);
    }
  }

  #commit(): void {
    const { length } = this.#leader;
    if (length < this.#noopAt) return;
    this.#committed = Math.max(
      this.#committed,
      this.#noopAt + this.#random.below(length - this.#noopAt + 1),
    );
  }

  #compact(): void {
    const index = this.#base.index + this.#random.below(this.#commitIndex - this.#base.index + 1);
    this.#base = nameIn(this.#log, index);
    this.#put(this.#baseRecord(index, false));
  }

  /** What is committed comes as a snapshot. */
  #install(): void {
    if (this.#committed <= this.#log.length) return;
    this.#promise();
    this.#log = this.#leader.slice(0, this.#committed);
    this.#commitIndex = this.#committed;
    this.#base = nameIn(this.#log, this.#committed);
    this.#put(this.#baseRecord(this.#committed, true));
  }

  #repair(): void {
    const kept = this.#log.length - this.#base.index;
    if (kept === 0) return;
    const first = this.#base.index + 1 + this.#random.below(kept);
    const last = first + this.#random.below(Math.min(3, this.#log.length - first + 1));
    const block = join(this.#log.slice(first - 1, last));
    this.#wrote(block, this.#put({ type: 'repair', block }));
  }

  #baseRecord(index: number, replaces: boolean): BaseRecord {
    const { ballot: entryBallot, chain } = nameIn(this.#log, index);
    return {
      type: 'base',
      promised: this.#promised,
      index,
      entryBallot,
      chain,
      commitIndex: Math.max(this.#commitIndex, index),
      membership: membershipAt(this.#log, firstMembership, index),
      replaces,
      endKnown: true,
      sessions: sessionsAt(this.#log, index),
    };
  }

  #model(): JournalModel {
    const bases = this.#records.filter(({ record }) => record.type === 'base');
    let neededFrom = bases.at(-1)?.sequence ?? 1;
    for (let index = this.#base.index + 1; index <= this.#log.length; index++) {
      neededFrom = Math.min(neededFrom, this.#writtenBy.get(index) ?? 1);
    }
    return {
      records: this.#records,
      neededFrom,
      log: this.#log,
      base: this.#base,
      membership: membershipAt(this.#log, firstMembership, this.#base.index),
      commitIndex: this.#commitIndex,
      promised: this.#promised,
      accepted: this.#accepted,
    };
  }
}

export const sessionsMaxInTests = 3;

export function sessionsAt(log: Log, index: number): Uint8Array {
  const table = new WriteSessionTable(sessionsMaxInTests);
  for (const block of log.slice(0, index)) for (const entry of block.entries()) table.step(entry);
  return table.encode(portableKernel);
}

function nameOr(log: Log, index: number): number {
  return index > log.length ? -1 : nameIn(log, index).chain;
}
