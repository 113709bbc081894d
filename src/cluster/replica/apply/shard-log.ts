/**
 * The log that the store of a replicated shard proposes to: a ring of commands in shared memory,
 * backed by a replica of the shard's group.
 *
 *   leader      writes commands into the ring, and proposes them as one block in the node's round
 *   follower    copies committed entries into the ring, as far as it has room
 *   both        the state applies committed records, which frees their room
 *
 * Indexes in the ring are those of the group, without a gap: an entry that is no command appears as
 * an empty command. When leadership is lost the ring is rewound to its committed end; another
 * leader may still commit the later proposals. Commands in the ring are whole, and may be shorter
 * as entries: see prepared-writes.ts.
 */

import {
  type Ballot,
  type Entry,
  type EntryBlock,
  type EntryDraft,
  entryKinds,
  frameEnd,
  type PaxosGroup,
  type ReplicatedLog,
  type WriteNumber,
} from '../../../protocols/consensus/index.ts';
import { assert, copyShared } from '../../../runtime/base/index.ts';
import {
  commandHeaderBytes,
  isShortCommand,
  wholeCommandBytes,
  writeCommandHeader,
  writeWholeCommand,
} from '../../../storage/state/index.ts';
import {
  RingReader,
  RingWriter,
  readRecordHeader,
  recordHeaderBytes,
  recordKinds,
  writeRecordHeader,
} from '../../../storage/wal/index.ts';
import { notLeader } from '../../../store/contract/index.ts';
import type { NodeDriver } from '../driver/node-driver.ts';
import type { PreparedWrites } from './prepared-writes.ts';

export interface ShardLogOptions {
  /** A power of two, at least three times the longest command. */
  readonly memory: Uint8Array;
  readonly driver: NodeDriver;
  /** Also the stream that the state's applier reads. */
  readonly group: number;
  readonly appliedIndex: number;
  /** Everything up to `index` is committed; it ends at `position` in the ring. */
  readonly committed: (index: number, position: number) => void;
  /** Called when the node's log has room again, after `reserve` has found it overloaded. */
  readonly roomFreed: () => void;
  /** Bytes of a block of commands, with their frames, unless one command is longer. */
  readonly blockBytesMax: number;
  readonly prepared: PreparedWrites;
}

/** While it lasts, the log reports no commit after its index. */
export interface CommitPause {
  readonly index: number;
}

/** Receives the offset of a command in the ring's memory, and its index. */
type CommandVisitor = (offset: number, index: number) => void;

/** Bound of the committed entries that wait for room, as a fraction of the ring's size. */
const backlogPartMax = 1 / 16;

const noNumber: WriteNumber = { client: 0, sequence: 0 };

/**
 * Invariants: the reported commit index never falls, and never passes the ring's end, the group's
 * commit index or a pause; commands are proposed only between `serve` and `leadershipLost`; the
 * group accepts every command that waits for a round.
 */
export class ShardLog implements ReplicatedLog {
  readonly memory: Uint8Array;
  readonly #options: ShardLogOptions;
  readonly #ring: RingWriter;
  readonly #view: DataView;
  readonly #record = { length: 0, kind: recordKinds.command, stream: 0, index: 0, ballot: 0 };
  /** End positions of the ring's records whose commit was not reported yet. */
  readonly #positions: PositionQueue;
  #ballot: Ballot = 0;
  /** The newest index in the ring. */
  #ringIndex: number;
  #committed: number;
  #committedPosition = 0;
  #releasedPosition = 0;
  #copied: CommandVisitor | null = null;
  /** The group's commit index; ahead of `#committed` while the ring has no room. */
  #groupCommitted: number;
  /** Committed entries that wait for room in the ring. */
  #backlog: EntryBlock[] = [];
  #backlogBytes = 0;
  #drafts: EntryDraft[] = [];
  #draftBytes = 0;
  #reserved = 0;
  #takenBytes = 0;
  /** In the order of their indexes. */
  readonly #pauses = new Set<CommitPause>();
  #pauseCount = 0;

  constructor(options: ShardLogOptions) {
    const { memory, group, appliedIndex } = options;
    this.#options = options;
    this.memory = memory;
    this.#ring = new RingWriter(memory);
    this.#view = new DataView(memory.buffer, memory.byteOffset, memory.length);
    this.#record.stream = group;
    this.#positions = new PositionQueue(appliedIndex + 1);
    this.#ringIndex = appliedIndex;
    this.#committed = appliedIndex;
    this.#groupCommitted = appliedIndex;
  }

  get ballot(): Ballot {
    return this.#replica()?.canPropose === true ? this.#ballot : 0;
  }

  #replica(): PaxosGroup | undefined {
    return this.#options.driver.runningReplica(this.#options.group);
  }

  get proposedIndex(): number {
    return this.#ringIndex;
  }

  get committedIndex(): number {
    return this.#committed;
  }

  /** Bytes of commands that went through the ring so far. */
  get takenBytes(): number {
    return this.#takenBytes;
  }

  /** The ring, as NodeMemory resizes it. */
  get ring(): Pick<RingWriter, 'bytes' | 'resize' | 'discard'> {
    return this.#ring;
  }

  get usedBytes(): number {
    return this.#ring.used;
  }

  /** True while committed entries wait for room. */
  get isBusy(): boolean {
    return this.#backlog.length > 0;
  }

  /**
   * True while so many committed entries wait for room that new ones are dropped. The leader
   * resends dropped entries only after a delay, so the bound ignores the ring's current window.
   */
  get isFlooded(): boolean {
    return this.#backlogBytes > this.memory.length * backlogPartMax;
  }

  /** Allows proposals under this ballot. The ring has all committed entries. */
  serve(ballot: Ballot): void {
    assert(this.#backlog.length === 0, 'a leader has all committed entries in its ring');
    this.#ballot = ballot;
  }

  /** Throws THEMIS_DISK_FULL while the group takes deletes only. */
  checkGrowth(): void {
    this.#options.driver.room?.checkGrowth(this.#options.group);
  }

  /** Throws THEMIS_DISK_FULL while the group refuses deletes too. */
  checkDeletes(): void {
    this.#options.driver.room?.checkDeletes(this.#options.group);
  }

  reserve(commandBytes: number, isDelete = false, isPromised = false): number {
    // Before the check below, because this block may fill the group's budget for entries.
    if (frameEnd(this.#draftBytes, commandBytes) > this.#options.blockBytesMax) this.flush();
    const replica = this.#replica();
    if (this.#ballot === 0 || replica?.canPropose !== true) {
      throw notLeader(replica?.leader ?? null);
    }
    if (!isDelete) this.checkGrowth();
    else if (!isPromised) this.checkDeletes();
    if (this.#options.driver.isOverloaded) {
      // Other shards may have caused it, and then this state applies nothing that frees room.
      this.#options.driver.afterOverload(this.#options.roomFreed);
      return -1;
    }
    if (this.#drafts.length === 0 && !this.#catchUp(replica)) return -1;
    const offset = this.#ring.reserve(commandBytes);
    if (offset < 0) return -1;
    this.#reserved = offset;
    return offset + recordHeaderBytes;
  }

  propose(commandBytes: number, number = noNumber, canWait = false): number {
    const offset = this.#reserved + recordHeaderBytes;
    const index = this.#take(this.#reserved, commandBytes, this.#ballot);
    const command = this.memory.subarray(offset, offset + commandBytes);
    const payload = this.#options.prepared.shorten(command, index);
    const { client, sequence: clientSequence } = number;
    this.#drafts.push({ kind: entryKinds.command, payload, client, clientSequence });
    this.#draftBytes = frameEnd(this.#draftBytes, payload.length);
    const { rounds } = this.#options.driver;
    if (canWait) rounds.joinLater(this);
    else rounds.join(this);
    return index;
  }

  /** A leader's group may have entries of its own, such as a session's, after the ring's end. */
  has(index: number): boolean {
    if (index <= this.#ringIndex) return true;
    return this.#ballot !== 0 && index < (this.#replica()?.nextIndex ?? 0);
  }

  checkInvariants(): void {
    const isAccepted = this.#drafts.length === 0 || this.#replica()?.canPropose !== false;
    assert(isAccepted, 'the group accepts every command that waits for a round');
  }

  hurry(index: number): void {
    const firstDraft = this.#ringIndex - this.#drafts.length + 1;
    if (this.#drafts.length > 0 && index >= firstDraft) this.#options.driver.rounds.join(this);
  }

  /** Passes the proposed commands to the group. */
  flush(): void {
    if (this.#drafts.length === 0) return;
    const drafts = this.#drafts;
    const replica = this.#replica();
    if (replica?.canPropose !== true) return;
    assert(replica.nextIndex + drafts.length - 1 === this.#ringIndex, 'the ring is the log');
    this.#drafts = [];
    this.#draftBytes = 0;
    this.#options.driver.propose(this.#options.group, drafts);
  }

  release(position: number): void {
    this.#ring.release(position);
    this.#releasedPosition = position;
    this.copyBacklog();
  }

  /** Visits the commands in the ring, and from now on those that were not proposed here. */
  follow(visit: CommandVisitor): void {
    new RingReader(this.memory).visitBetween(this.#releasedPosition, this.#ring.head, (offset) => {
      visit(offset, readRecordHeader(this.#view, offset - recordHeaderBytes).index);
    });
    this.#copied = visit;
  }

  groupCommitted(blocks: readonly EntryBlock[], index: number): void {
    this.#groupCommitted = Math.max(index, this.#groupCommitted);
    if (index > this.#ringIndex) {
      for (const block of blocks) {
        if (block.lastIndex <= this.#ringIndex) continue;
        this.#backlog.push(block);
        this.#backlogBytes += block.bytes;
      }
    }
    this.copyBacklog();
    this.#reportCommits();
  }

  /**
   * Reports no commit of later proposals until `resume`. Their commit takes a round of replication
   * anyway, so a pause that short delays no writer.
   */
  pause(): CommitPause {
    const pause = { index: this.#ringIndex };
    this.#pauses.add(pause);
    this.#pauseCount++;
    return pause;
  }

  get pauseCount(): number | null {
    return this.#pauses.size > 0 ? null : this.#pauseCount;
  }

  /** Returns false if the pause had already ended. */
  resume(pause: CommitPause): boolean {
    if (!this.#pauses.delete(pause)) return false;
    this.#reportCommits();
    return true;
  }

  resumeAll(): void {
    this.#pauses.clear();
    this.#reportCommits();
  }

  /**
   * Removes uncommitted commands from the ring. Returns the first index that was never proposed.
   */
  leadershipLost(): number {
    this.#ballot = 0;
    this.#options.prepared.leadershipLost();
    const firstUnproposed = this.#ringIndex - this.#drafts.length + 1;
    this.#drafts = [];
    this.#draftBytes = 0;
    if (this.#ringIndex === this.#committed) return firstUnproposed;
    this.#positions.clear(this.#committed + 1);
    this.#ring.rewind(this.#committedPosition);
    this.#ringIndex = this.#committed;
    return firstUnproposed;
  }

  /** Adds the entries that the group appended itself to the ring. Returns false without room. */
  #catchUp(replica: PaxosGroup): boolean {
    if (replica.nextIndex === this.#ringIndex + 1) return true;
    const blocks = replica.blocksBetween(this.#ringIndex + 1, replica.nextIndex - 1);
    return blocks.every((block) => this.#copyBlock(block));
  }

  /** Copies committed entries into the ring, as far as it has room and they can be made whole. */
  copyBacklog(): void {
    if (this.#backlog.length === 0) return;
    let copied = 0;
    for (const block of this.#backlog) {
      if (!this.#copyBlock(block)) break;
      this.#backlogBytes -= block.bytes;
      copied++;
    }
    this.#backlog.splice(0, copied);
    this.#reportCommits();
  }

  #copyBlock(block: EntryBlock): boolean {
    for (const entry of block.entries()) {
      if (entry.index > this.#ringIndex && !this.#copy(entry)) return false;
    }
    return true;
  }

  #copy({ index, ballot, kind, payload }: Entry): boolean {
    assert(index === this.#ringIndex + 1, 'entries follow each other in the ring');
    const isCommand = kind === entryKinds.command;
    const { prepared } = this.#options;
    const records = isCommand && isShortCommand(payload) ? prepared.recordsFor(payload) : undefined;
    if (records === null) return false;
    const bytes = isCommand ? wholeCommandBytes(payload) : commandHeaderBytes;
    const offset = this.#ring.reserve(bytes);
    if (offset < 0) return false;
    if (records !== undefined) {
      writeWholeCommand(payload, records, this.memory, offset + recordHeaderBytes);
      prepared.copied();
    } else if (isCommand) copyShared(this.memory, offset + recordHeaderBytes, payload);
    else writeCommandHeader(this.memory, offset + recordHeaderBytes, 0);
    this.#take(offset, bytes, ballot);
    this.#copied?.(offset + recordHeaderBytes, index);
    return true;
  }

  /** Writes the header of the record whose room was reserved at `offset`. */
  #take(offset: number, payloadBytes: number, ballot: Ballot): number {
    const record = this.#record;
    const index = this.#ringIndex + 1;
    record.length = payloadBytes;
    record.index = index;
    record.ballot = ballot;
    writeRecordHeader(this.#view, offset, record);
    this.#ring.advance(payloadBytes);
    this.#takenBytes += payloadBytes + recordHeaderBytes;
    this.#ringIndex = index;
    this.#positions.push(this.#ring.head);
    return index;
  }

  #reportCommits(): void {
    const [pause] = this.#pauses;
    const end = Math.min(this.#groupCommitted, this.#ringIndex);
    const index = pause === undefined ? end : Math.min(end, pause.index);
    if (index <= this.#committed) return;
    this.#committed = index;
    this.#committedPosition = this.#positions.takeUpTo(index);
    this.#options.committed(index, this.#committedPosition);
  }
}

/**
 * The end positions of a ring's records, by index, in a circular buffer.
 *
 * Invariant: it has exactly the indexes from `#first` to `#next` - 1.
 */
export class PositionQueue {
  #ends = new Uint32Array(1024);
  /** Index of the oldest record, and of the next one. */
  #first: number;
  #next: number;

  constructor(nextIndex: number) {
    this.#first = nextIndex;
    this.#next = nextIndex;
  }

  /** The record of the next index ends at position `end`. */
  push(end: number): void {
    if (this.#next - this.#first >= this.#ends.length) this.#grow();
    this.#ends[this.#next++ % this.#ends.length] = end;
  }

  /** Removes all records up to `index`, which must be present; returns its end position. */
  takeUpTo(index: number): number {
    assert(index >= this.#first && index < this.#next, 'the ring has the committed record');
    this.#first = index + 1;
    return this.#ends[index % this.#ends.length] as number;
  }

  clear(nextIndex: number): void {
    this.#first = nextIndex;
    this.#next = nextIndex;
  }

  #grow(): void {
    const size = this.#ends.length * 2;
    const ends = new Uint32Array(size);
    for (let index = this.#first; index < this.#next; index++) {
      ends[index % size] = this.#ends[index % this.#ends.length] as number;
    }
    this.#ends = ends;
  }
}
