/**
 * A group on a few nodes where nothing happens by itself: messages lie on their links until they
 * are delivered, journals become durable when they are told to, time passes when it is let. A
 * journal is folded anew at every start. What is committed must be the same everywhere, a ballot
 * must have one leader, and a leader must have all that is committed; everything else is for the
 * caller to look at.
 */

import { mayEnter } from '../../../src/protocols/consensus/admission.ts';
import {
  type Ballot,
  type ConsensusTiming,
  ceilingFor,
  type EntryDraft,
  entryKinds,
  type GroupEffect,
  type GroupEvent,
  type GroupMessage,
  type JournalRecord,
  JournalReplay,
  type MemberName,
  type Membership,
  PaxosGroup,
  type RecoveredGroup,
} from '../../../src/protocols/consensus/index.ts';
import { assert, isThemisError, must } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/portable.ts';
import { baseOf } from './journal-fixture.ts';
import { type Facts, ScriptedView } from './scripted-view.ts';

const group = 1;
export interface WorldSettings {
  readonly windowBlocks?: number;
  readonly keptBytes?: number;
  readonly timing?: ConsensusTiming;
}

export interface ScriptedRecord {
  readonly sequence: number;
  readonly record: JournalRecord;
}

interface LostRange {
  readonly firstIndex: number;
  readonly lastIndex: number | null;
}

export interface ScriptedNode {
  readonly node: number;
  incarnation: number;
  boot: number;
  fit: boolean;
  /** Its disk answers nothing. */
  stalled: boolean;
  replica: PaxosGroup | null;
  view: ScriptedView;
  durable: ScriptedRecord[];
  unsynced: ScriptedRecord[];
  lost: LostRange[];
  /** No promise of its journal is higher: what it promises when records were lost. */
  ceiling: Ballot;
  /** Values that were applied, by index. */
  applied: Map<number, string>;
  appliedTo: number;
  membership: Membership;
}

export interface InFlight {
  readonly from: MemberName;
  readonly to: number;
  readonly message: GroupMessage;
}

export type Watcher = (node: number, effect: GroupEffect) => void;

export class ScriptedWorld {
  readonly settings: WorldSettings;
  readonly nodes = new Map<number, ScriptedNode>();
  readonly inFlight: InFlight[] = [];
  readonly cut = new Set<string>();
  /** Chain values of what was committed, by index, and the leaders of ballots. */
  readonly chosen = new Map<number, number>();
  readonly leaders = new Map<number, number>();
  /** The highest ballot that had led when an entry was committed: later leaders must have it. */
  readonly #chosenUnder = new Map<number, Ballot>();
  #highest: Ballot = 0;
  nowMs = 1_000;
  readonly #watch: Watcher;
  readonly #random: (node: number) => RandomStream;

  constructor(watch: Watcher, random: (node: number) => RandomStream, settings: WorldSettings) {
    this.#watch = watch;
    this.#random = random;
    this.settings = settings;
  }

  node(number: number): ScriptedNode {
    const node = this.nodes.get(number);
    assert(node !== undefined, `node ${number} exists`);
    return node;
  }

  replica(number: number): PaxosGroup {
    const { replica } = this.node(number);
    assert(replica !== null, `node ${number} runs`);
    return replica;
  }

  /** A node with the first record of its journal. */
  add(name: MemberName, membership: Membership): ScriptedNode {
    const { node, incarnation } = name;
    const record = baseOf(membership);
    const made: ScriptedNode = {
      node,
      incarnation,
      boot: this.nodes.get(node)?.boot ?? 0,
      fit: true,
      stalled: false,
      replica: null,
      view: new ScriptedView(node, this.#facts()),
      durable: [{ sequence: 1, record }],
      unsynced: [],
      lost: [],
      ceiling: ceilingFor(0),
      applied: new Map(),
      appliedTo: 0,
      membership,
    };
    this.nodes.set(node, made);
    return made;
  }

  /** Starts a node from its journal; says why when that is impossible. */
  start(number: number): string | null {
    const node = this.node(number);
    const recovered = this.#recover(node);
    if (typeof recovered === 'string') return recovered;
    node.boot++;
    node.view = new ScriptedView(number, this.#facts());
    const { windowBlocks, keptBytes, timing } = this.settings;
    const window = { blocksMax: windowBlocks ?? 64, bytesMax: 1 << 24 };
    node.replica = new PaxosGroup({
      group,
      self: { node: number, incarnation: node.incarnation },
      priority: 0,
      view: node.view,
      kernel: portableKernel,
      random: this.#random(number),
      window,
      recovered,
      ...(timing === undefined ? {} : { timing }),
      ...(keptBytes === undefined ? {} : { keptBytesMax: keptBytes }),
    });
    node.appliedTo = Math.max(node.appliedTo, recovered.baseIndex);
    node.membership = recovered.membership;
    this.look();
    return null;
  }

  #recover(node: ScriptedNode): RecoveredGroup | string {
    const replay = new JournalReplay({ kernel: portableKernel, appliedIndex: 0 });
    try {
      for (const { sequence, record } of node.durable) replay.add(sequence, record);
      const end = { lost: node.lost, ballotCeiling: node.ceiling, snapshot: null };
      const recovered = replay.finish(end);
      assert(recovered !== null, 'a journal has a base');
      return recovered;
    } catch (error) {
      if (isThemisError(error) && error.code === 'THEMIS_LOG_CORRUPT') return error.message;
      throw error;
    }
  }

  /** What was not durable is gone, and so is what it sent to itself; messages stay on their way. */
  crash(number: number): void {
    const node = this.node(number);
    node.replica = null;
    node.unsynced = [];
    this.look();
  }

  /** Makes what was appended durable; true if there was anything. */
  sync(number: number): boolean {
    const node = this.node(number);
    const last = node.unsynced.at(-1);
    if (node.replica === null || node.stalled || last === undefined) return false;
    node.durable.push(...node.unsynced);
    // The journal goes on behind what was lost: that is not reported again.
    node.lost = [];
    node.unsynced = [];
    this.step(number, { type: 'durable', sequence: last.sequence });
    return true;
  }

  /** Takes a message off its link and hands it over, unless the link or the receiver is down. */
  deliver(message: InFlight): void {
    const at = this.inFlight.indexOf(message);
    assert(at >= 0, 'the message is on its way');
    this.inFlight.splice(at, 1);
    const receiver = this.node(message.to).replica;
    if (receiver === null || !this.#carries(message.from.node, message.to)) return;
    if (!mayEnter(message.from, message.message, receiver.membership)) return;
    this.step(message.to, { type: 'message', from: message.from, message: message.message });
  }

  /** Syncs and delivers, the oldest first, until nothing is left. */
  settle(): void {
    for (let steps = 0; ; steps++) {
      assert(steps < 100_000, 'the world comes to rest');
      const synced = this.#numbers().filter((node) => this.sync(node)).length;
      const next = this.inFlight[0];
      if (next !== undefined) this.deliver(next);
      else if (synced === 0) return;
    }
  }

  /** Lets time pass; with `calm`, everything settles whenever something happened. */
  pass(ms: number, calm: boolean): void {
    const until = this.nowMs + ms;
    let ticks = 0;
    for (;;) {
      const due = this.#nextDue(until);
      if (due === null) break;
      ticks = due.atMs > this.nowMs ? 0 : ticks + 1;
      assert(ticks < 1_000, 'a replica that was woken sleeps again');
      this.nowMs = Math.max(this.nowMs, due.atMs);
      this.step(due.node, { type: 'tick' });
      if (calm) this.settle();
    }
    this.nowMs = until;
  }

  step(number: number, event: GroupEvent): void {
    const effects: GroupEffect[] = [];
    this.replica(number).step(event, this.nowMs, effects);
    this.replica(number).checkInvariants();
    for (const effect of effects) this.#perform(this.node(number), effect);
    // These disks serve no entries, so a member that lags needs a snapshot.
    for (const effect of effects) {
      if (effect.type !== 'readEntries') continue;
      this.step(number, { ...effect, type: 'entriesRead', block: null });
    }
  }

  propose(number: number, values: readonly string[]): void {
    const drafts: EntryDraft[] = values.map((value) => ({
      kind: entryKinds.command,
      payload: Buffer.from(value),
      client: 0,
      clientSequence: 0,
    }));
    this.step(number, { type: 'propose', drafts });
  }

  /** The state of one node is carried to another, which uses it. */
  snapshot(from: number, to: number): void {
    const source = this.node(from);
    const target = this.node(to);
    const index = source.appliedTo;
    const { ballot: entryBallot, chain } = must(
      this.replica(from).nameAt(index),
      'the entry is kept',
    );
    const { membership } = source;
    // A state that has more already stays, as in snapshot-receiver.ts.
    if (index > target.appliedTo) {
      target.applied = new Map([...source.applied].filter(([at]) => at <= index));
      target.appliedTo = index;
    }
    const sessions = new Uint8Array(0);
    const event = { index, entryBallot, chain, membership, sessions } as const;
    this.step(to, { type: 'snapshotInstalled', ...event });
  }

  compact(number: number, index: number): void {
    const { ballot: entryBallot, chain } = must(
      this.replica(number).nameAt(index),
      'the entry is kept',
    );
    this.step(number, {
      type: 'compact',
      index,
      entryBallot,
      chain,
      sessions: new Uint8Array(0),
    });
  }

  /** Lets every node see what changed of the others. */
  look(): void {
    for (const number of this.#numbers()) {
      const node = this.node(number);
      if (node.view.look() && node.replica !== null) this.step(number, { type: 'tick' });
    }
  }

  #perform(node: ScriptedNode, effect: GroupEffect): void {
    const { incarnation } = node;
    this.#watch(node.node, effect);
    switch (effect.type) {
      case 'send':
        this.inFlight.push({ from: { node: node.node, incarnation }, ...effect });
        break;
      case 'append':
        this.#append(node, { sequence: effect.sequence, record: effect.record });
        break;
      case 'truncateJournal':
        node.durable = node.durable.filter(({ sequence }) => sequence > effect.sequence);
        break;
      case 'commit':
        this.#apply(node, effect.index);
        break;
      case 'membership':
        if (effect.committed) node.membership = effect.membership;
        break;
      case 'role':
        if (effect.role.kind === 'leader') this.#lead(node.node, effect.role.ballot);
        break;
      default:
    }
  }

  #append(node: ScriptedNode, stored: ScriptedRecord): void {
    const { record } = stored;
    const promised = record.type === 'promise' || record.type === 'base' ? record.promised : 0;
    if (promised >= node.ceiling) node.ceiling = ceilingFor(promised);
    node.unsynced.push(stored);
  }

  #apply(node: ScriptedNode, index: number): void {
    const replica = this.replica(node.node);
    for (const block of replica.blocksBetween(node.appliedTo + 1, index)) {
      for (const entry of block.entries()) {
        const known = this.chosen.get(entry.index);
        assert(known === undefined || known === entry.chain, `one entry at ${entry.index}`);
        this.chosen.set(entry.index, entry.chain);
        if (known === undefined) this.#chosenUnder.set(entry.index, this.#highest);
        const isCommand = entry.kind === entryKinds.command;
        if (isCommand) node.applied.set(entry.index, Buffer.from(entry.payload).toString());
        node.appliedTo = entry.index;
      }
    }
    assert(node.appliedTo >= index, `node ${node.node} has what it committed`);
  }

  #lead(node: number, ballot: number): void {
    assert((this.leaders.get(ballot) ?? node) === node, 'a ballot has one leader');
    this.leaders.set(ballot, node);
    const replica = this.replica(node);
    this.#highest = Math.max(this.#highest, ballot);
    for (const [index, chain] of this.chosen) {
      const isLater = ballot > (this.#chosenUnder.get(index) as Ballot);
      if (!isLater || index < replica.firstIndex) continue;
      assert(replica.nextIndex > index, `a leader has entry ${index}, which was committed`);
      assert(
        must(replica.nameAt(index), 'the entry is kept').chain === chain,
        `a leader has the entry ${index} of all`,
      );
    }
  }

  #nextDue(until: number): { node: number; atMs: number } | null {
    let due: { node: number; atMs: number } | null = null;
    for (const number of this.#numbers()) {
      const atMs = this.node(number).replica?.wakeAtMs ?? Number.POSITIVE_INFINITY;
      if (atMs <= until && (due === null || atMs < due.atMs)) due = { node: number, atMs };
    }
    return due;
  }

  #numbers(): number[] {
    return [...this.nodes.keys()].sort((a, b) => a - b);
  }

  #carries(from: number, to: number): boolean {
    return !this.cut.has(`${from}>${to}`);
  }

  #facts(): Facts {
    return {
      nodes: () => this.nodes.keys(),
      isRunning: (node) => this.nodes.get(node)?.replica != null,
      carries: (from, to) => this.#carries(from, to),
      isFit: (node) => this.nodes.get(node)?.fit === true,
      bootOf: (node) => this.nodes.get(node)?.boot ?? 0,
    };
  }
}
