/**
 * No message trips an assertion. A node receives well-formed packets that are stale, repeated,
 * reordered or made up, between its own elections, proposals, snapshots and restarts on a damaged
 * journal. Such peers break safety, so the node may refuse to go on: as diverged, or as corrupt.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ballotOf, epochMax, epochOf, nodeOf } from '../../../src/protocols/consensus/ballot.ts';
import {
  blockOf,
  ceilingFor,
  decodePacket,
  type EntryBlock,
  type EntryDraft,
  type EntryName,
  type Envelope,
  encodeMembership,
  encodePacket,
  entryKinds,
  type GroupEvent,
  type GroupMessage,
  type JournalRecord,
  JournalReplay,
  logStart,
  type NodeEffect,
  type NodeEvent,
  type NodeGroupEffect,
  PaxosGroup,
  PaxosNode,
  recordBytes,
  writeRecord,
} from '../../../src/protocols/consensus/index.ts';
import { isThemisError, must } from '../../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import { baseOf } from './journal-fixture.ts';
import { calmView, draftOf, membership } from './log-fixture.ts';
import { clusterId, messageTypes, randomEnvelope } from './message-fixture.ts';

const group = 1;
const self = { node: 1, incarnation: 1 };
const sessions = new Uint8Array(0);

/** The roles and effects that the seeds have reached. */
const reached = new Set<string>();

class Trial {
  readonly #random: RandomStream;
  #node = new PaxosNode<PaxosGroup>({ self, boot: 1 });
  /** By sequence, from 1; null for a record that damage has destroyed. */
  readonly #journal: (JournalRecord | null)[] = [baseOf(membership)];
  readonly #packets: Uint8Array[] = [];
  /** Every block that was made up, so that later messages can branch from it or repeat it. */
  readonly #blocks: EntryBlock[] = [];
  #lastFetch = { from: 2, first: 1, last: 1 };
  #ceiling = ceilingFor(0);
  #nowMs = 0;
  #hasEnded = false;

  constructor(seed: number) {
    this.#random = seededRandom(seed).stream('trial');
    this.#restart();
  }

  run(steps: number): void {
    for (let i = 0; i < steps && !this.#hasEnded; i++) {
      const dice = this.#random.float();
      if (dice < 0.55) this.#sendMadeUp();
      else if (dice < 0.65 && this.#packets.length > 0) this.#receive(this.#pick(this.#packets));
      else if (dice < 0.68) this.#sendRandom();
      else if (dice < 0.97) this.#stepGroup(this.#ownEvent());
      else this.#restart();
    }
  }

  get #replica(): PaxosGroup {
    return must(this.#node.group(group), 'the replica');
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random.below(values.length)] as T;
  }

  #index(): number {
    const { firstIndex, commitIndex, nextIndex } = this.#replica;
    const near = this.#pick([firstIndex, commitIndex, nextIndex, this.#random.below(40)]);
    return Math.max(0, near + this.#random.below(4) - 2);
  }

  #ballot(from: number): number {
    const { promised } = this.#replica;
    const dice = this.#random.float();
    if (dice < 0.85) return promised;
    if (dice < 0.95) return ballotOf(epochOf(promised) + 1, 0, from);
    return this.#pick([0, promised + 1, ballotOf(epochMax, 0, from), ballotOf(1, 0, from)]);
  }

  #name(): EntryName {
    const dice = this.#random.float();
    if (dice < 0.2 && this.#blocks.length > 0) return this.#pick(this.#blocks).last;
    const index = dice < 0.6 ? this.#replica.nextIndex - 1 : this.#index();
    const name = this.#replica.nameAt(index) ?? { ...logStart, index };
    return this.#random.chance(0.05) ? { ...name, ballot: name.ballot + 1 } : name;
  }

  #draft(): EntryDraft {
    const draft = draftOf(`${this.#random.u32()}`);
    if (this.#random.chance(0.96)) return draft;
    const members = membership.members.filter(() => this.#random.chance(0.7));
    const payload = encodeMembership({ ...membership, members }, kernel);
    return { ...draft, kind: entryKinds.membership, ...(this.#random.chance(0.8) && { payload }) };
  }

  #block(ballot: number): EntryBlock {
    if (this.#blocks.length > 0 && this.#random.chance(0.2)) return this.#pick(this.#blocks);
    const previous = this.#name();
    const drafts = Array.from({ length: 1 + this.#random.below(4) }, () => this.#draft());
    const own = this.#pick([ballot, ballot, previous.ballot, this.#ballot(2)]);
    const block = blockOf(previous, own, drafts, kernel);
    this.#blocks.push(block);
    return block;
  }

  #accept(ballot: number): GroupMessage {
    const block = this.#random.chance(0.8) ? this.#block(ballot) : null;
    const { index, ballot: previousBallot, chain } = block?.previous ?? this.#name();
    const previous = { previousIndex: index, previousBallot, previousChain: chain };
    const commitIndex = this.#random.chance(0.1) ? this.#index() : 0;
    const round = this.#random.below(3);
    return { type: 'accept', group, ballot, ...previous, block, commitIndex, round };
  }

  #promise(ballot: number): GroupMessage {
    const { index: lastIndex, ballot: lastBallot } = this.#block(ballot).last;
    const holes = this.#random.chance(0.1) ? [{ first: lastIndex, last: lastIndex }] : [];
    const firstIndex = this.#random.chance(0.1) ? this.#index() : 1;
    const end = { firstIndex, lastBallot, lastIndex, holes, tailKnown: this.#random.chance(0.9) };
    return { type: 'promise', group, ballot, ...end, commitIndex: this.#index() };
  }

  #entries(ballot: number): GroupMessage {
    const { first, last } = this.#lastFetch;
    const fitting = this.#blocks.filter((one) => one.firstIndex <= last && one.lastIndex >= first);
    const block = this.#pick([...fitting, this.#block(ballot)]);
    const blocks = this.#random.chance(0.9) ? [block] : [];
    return { type: 'entries', group, ballot, first, last, blocks };
  }

  #message(from: number): GroupMessage {
    const ballot = this.#ballot(from);
    const { kind } = this.#replica.role;
    if (this.#random.chance(0.7) && kind !== 'leader') {
      if (kind !== 'candidate') return this.#accept(ballot);
      return this.#random.chance(0.5) ? this.#promise(ballot) : this.#entries(ballot);
    }
    const [first, last, round] = [this.#index(), this.#index(), this.#random.below(3)];
    const { index, ballot: entryBallot, chain } = this.#name();
    const part = { index, entryBallot, chain, offset: 0, totalBytes: 0, checksum: 0 };
    const common = { group, ballot };
    return this.#pick<GroupMessage>([
      { ...common, type: 'accepted', durableIndex: last, commitIndex: first, round },
      { ...common, type: 'refused', lastIndex: last, commitIndex: first, round },
      { ...common, type: 'prepare', lastBallot: entryBallot, lastIndex: last, commitIndex: first },
      { ...common, type: 'fetch', first, last },
      { ...common, type: 'nack', promised: this.#ballot(from) },
      { ...common, type: 'transfer' },
      { ...common, type: 'snapshot', ...part, bytes: sessions },
      this.#accept(ballot),
    ]);
  }

  #sendMadeUp(): void {
    const owner = nodeOf(this.#replica.promised);
    const likely = owner > self.node ? owner : this.#lastFetch.from;
    const node = this.#random.chance(0.7) ? likely : 2 + this.#random.below(3);
    this.#send(node, this.#message(node));
  }

  #sendRandom(): void {
    const { message } = randomEnvelope(this.#random, this.#pick(messageTypes));
    this.#send(2, message.type === 'heartbeat' ? message : { ...message, group });
  }

  #send(node: number, message: Envelope['message']): void {
    const envelope = { from: { node, incarnation: 1 }, to: self.node, toIncarnation: 1, message };
    const packet = encodePacket([envelope], clusterId, kernel);
    this.#packets.push(packet);
    this.#receive(packet);
  }

  #receive(packet: Uint8Array): void {
    for (const envelope of decodePacket(packet, clusterId, kernel)) {
      this.#step({ type: 'receive', envelope });
    }
  }

  #ownEvent(): GroupEvent {
    const replica = this.#replica;
    const dice = this.#random.float();
    if (dice < 0.5) return { type: 'durable', sequence: this.#journal.length };
    if (dice < 0.7 && replica.canPropose) return { type: 'propose', drafts: [draftOf('own')] };
    const { index, ballot, chain } = must(replica.nameAt(replica.commitIndex), 'its name');
    this.#nowMs += this.#random.below(100);
    return this.#pick<GroupEvent>([
      { type: 'tick' },
      { type: 'rebase' },
      { type: 'read', id: this.#random.u32() },
      { type: 'transfer', to: 2 },
      { type: 'changeMembership', change: { type: 'remove', node: 1 + this.#random.below(3) } },
      { type: 'compact', index, entryBallot: ballot, chain, sessions },
    ]);
  }

  #restart(): void {
    const journal = this.#journal;
    const lost = journal.length - 1 - this.#random.below(6);
    if (lost > 0 && journal[lost]?.type === 'accept') journal[lost] = null;
    const replay = new JournalReplay({ kernel, appliedIndex: 0 });
    try {
      for (const [at, record] of journal.entries()) if (record !== null) replay.add(at + 1, record);
      const end = { lost: [], ballotCeiling: this.#ceiling, snapshot: null };
      const recovered = must(replay.finish(end), 'a journal');
      journal.length = recovered.sequence;
      const deps = { group, self, priority: 0, view: calmView, kernel, random: this.#random };
      this.#node = new PaxosNode<PaxosGroup>({ self, boot: 1 });
      this.#node.addGroup(group, () => new PaxosGroup({ ...deps, recovered }));
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_LOG_CORRUPT')) throw error;
      this.#hasEnded = true;
    }
  }

  #stepGroup(event: GroupEvent): void {
    this.#step({ type: 'group', group, event });
  }

  #step(event: NodeEvent): void {
    const effects: NodeEffect[] = [];
    this.#node.step(event, this.#nowMs, effects);
    this.#node.checkInvariants();
    const answers: GroupEvent[] = [];
    for (const effect of effects) {
      if (effect.type === 'group') this.#perform(effect.effect, answers);
      if (effect.type !== 'send') continue;
      encodePacket(effect.envelopes, clusterId, kernel);
      for (const { message } of effect.envelopes) {
        if (message.type === 'fetch') this.#lastFetch = { ...message, from: effect.to };
      }
    }
    for (const answer of answers) this.#stepGroup(answer);
  }

  /** Acts as the driver. It goes on after `diverged`, as a node does that is started again. */
  #perform(effect: NodeGroupEffect, answers: GroupEvent[]): void {
    reached.add(effect.type === 'role' ? effect.role.kind : effect.type);
    if (effect.type === 'append') {
      const { record } = effect;
      reached.add(record.type);
      writeRecord(record, new Uint8Array(recordBytes(record)), 0, kernel);
      if ('promised' in record) this.#ceiling = ceilingFor(record.promised);
      this.#journal.push(record);
    } else if (effect.type === 'readEntries') {
      answers.push({ ...effect, type: 'entriesRead', block: null });
    } else if (effect.type === 'snapshotPart') {
      answers.push({ ...effect.message, type: 'snapshotInstalled', membership, sessions });
    }
  }
}

test('no sequence of well-formed messages trips an assertion', () => {
  for (let seed = 1; seed <= 200; seed++) {
    try {
      new Trial(seed).run(300);
    } catch (error) {
      assert.unreachable(`seed ${seed}: ${(error as Error).stack}`);
    }
  }
  const wanted = ['candidate', 'leader', 'learner', 'commit', 'repair', 'diverged', 'readReady'];
  assert.equal(
    wanted.filter((one) => !reached.has(one)),
    [],
  );
});

test.run();
