/**
 * The writes of one session to the leader of a shard. They keep their bytes and numbers until they
 * are answered. When a leader is lost, the session is attached to the next one: writes in its log
 * are answered, and the rest are sent again in order, with the same numbers.
 *
 * A write whose key is locked leaves the session: see AsideWrites.
 *
 * A shard that has given slots away refuses writes that name its former number. Its log shows in
 * the same way which writes were made; the rest stay here until `leave`.
 */

import type { LoadLimit } from '../../../network/resilience/index.ts';
import { nameOf, readCommand, writeCommand } from '../../../protocols/transaction/index.ts';
import {
  assert,
  closingError,
  errorCodes,
  fellSilent,
  isThemisError,
  must,
  probe,
  ThemisError,
  Waiters,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { asInternal } from '../../../storage/state/index.ts';
import {
  lostBeforeWrite,
  type ShardService,
  type WriteSessionPosition,
} from '../../../store/contract/index.ts';
import { checkedBytes, copyOf, type WriteOperation } from '../../../store/writes/index.ts';
import type { ShardLeader } from './shard-leader.ts';

/**
 * A class, because V8 pretenures object literals once many have survived a stall. Answered writes
 * would then lie in the old generation, and keep their young closures alive through each scavenge.
 */
class UnansweredWrite {
  /** Rises with the calls. */
  readonly number: number;
  readonly command: KeptCommand;
  /** Counts towards `bytesMax`. */
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  /** Its number in the session; 0 before it is sent. */
  sequence = 0;
  /** The attachment whose leader may have logged it. */
  sentTo: WriteSessionAttachment | null = null;
  isAnswered = false;
  /** The leader has refused it, because a key is locked. */
  isLocked = false;
  /** It has manifests of large values. */
  readonly hasValues: boolean;

  constructor(call: AsideWrite, command: KeptCommand) {
    this.number = call.number;
    this.command = command;
    this.bytes = call.bytes;
    this.resolve = call.resolve;
    this.reject = call.reject;
    this.hasValues = namesValues(call.operations);
  }
}

/** The session at the leader that takes its writes. */
interface WriteSessionAttachment {
  readonly service: ShardService;
  readonly client: number;
}

/** A write that is not in the log of its shard, and never will be. */
export interface LeftWrite extends Pick<UnansweredWrite, 'resolve' | 'reject'> {
  readonly operations: readonly WriteOperation[];
}

export interface SessionWriterDeps {
  /**
   * Commits a write outside the session. If absent, a write of a locked key stays in the session.
   */
  readonly writeAlone?: AsideWritesDeps['writeAlone'];
  /** Called when the shard has given slots away; the owner must then call `leave`. */
  readonly moved: () => void;
  /** Counts the writes, and refuses them past saturation. */
  readonly load?: LoadLimit | null;
  /**
   * The writer copies slots in a split: its writes do not count as calls of users, and its large
   * values count as moved (ValueService.keep).
   */
  readonly isMover?: boolean;
  /** Limit on the memory of unanswered writes. */
  readonly bytesMax?: number;
  /** Limit on the writes of one session. */
  readonly sequenceMax?: number;
}

/** Minimum number of answered writes that are removed at once. */
const trimmedMin = 16;

/**
 * Invariants: sequence numbers rise in the order of sending, and a retry keeps its number; each
 * write is answered once; `#sent` <= `#open`.
 */
export class SessionWriter {
  readonly #leader: ShardLeader;
  readonly #moved: SessionWriterDeps['moved'];
  readonly #load: LoadLimit | null;
  readonly #bytesMax: number;
  readonly #sequenceMax: number;
  readonly #kept = new KeptOperations();
  readonly #aside: AsideWrites;
  readonly #mayLeave: boolean;
  readonly #isMover: boolean;
  #calls = 0;
  /** In the order of their calls, answered ones included; all before `#firstOpen` are answered. */
  readonly #writes: UnansweredWrite[] = [];
  #firstOpen = 0;
  /** Answered writes that were removed from `#writes`. */
  #trimmed = 0;
  /** Callers that wait for the first `count` writes, by ascending count. */
  readonly #onEnded: { readonly count: number; readonly resolve: () => void }[] = [];
  /** Writes without an answer, and their memory. */
  #open = 0;
  #bytes = 0;
  /** Unanswered writes that have a sequence number. */
  #sent = 0;
  #client: number | null = null;
  #attached: WriteSessionAttachment | null = null;
  #isAttaching = false;
  /** Attachments that were lost since a write was answered, and the reason for the last. */
  #losses = 0;
  #loss: unknown = null;
  /** The highest sequence number that was assigned. */
  #sequence = 0;
  /** The sequence number of the newest write that was sent and not refused. */
  #lastSent = 0;
  readonly #onAnswered = new Waiters();
  #closed: ThemisError | null = null;
  /** The shard no longer accepts writes. */
  #isOver = false;
  /** Woken when it is known which writes are in the shard's log. */
  readonly #onSettled = new Waiters();

  constructor(leader: ShardLeader, deps: SessionWriterDeps) {
    this.#leader = leader;
    this.#moved = deps.moved;
    this.#isMover = deps.isMover === true;
    const rejoin = (write: AsideWrite): void => {
      if (this.#closed !== null) write.reject(this.#closed);
      else this.#add(write, write.bytes - limits.writerWaitingBytes);
    };
    this.#aside = new AsideWrites({
      writeAlone: (all) => must(deps.writeAlone, 'writes may leave')(all),
      rejoin,
    });
    this.#mayLeave = deps.writeAlone !== undefined;
    this.#bytesMax = deps.bytesMax ?? limits.writersWaitingBytesMax;
    this.#sequenceMax = deps.sequenceMax ?? limits.sessionWritesMax;
    this.#load = deps.load ?? null;
    if (this.#load === null) return;
    // The former leader may stay silent until its connection fails.
    leader.onFound((service) => {
      if (this.#attached !== null && this.#attached.service !== service) this.#detach();
    });
  }

  /** Writes an atomic batch once. Its bytes may change when the call has returned. */
  write(operations: readonly WriteOperation[]): Promise<void> {
    if (this.#closed !== null) throw this.#closed;
    const commandBytes = checkedBytes(operations, limits.commandBytesMax);
    const bytes = commandBytes + limits.writerWaitingBytes;
    const waiting = this.#bytes + this.#aside.bytes;
    if (waiting > 0 && waiting + bytes > this.#bytesMax) throw this.#overloaded();
    // The values of manifests are already stored, so refusing them would save no load.
    const refusal = namesValues(operations) ? null : (this.#load?.refusal() ?? null);
    if (refusal !== null) return refusal;
    const number = ++this.#calls;
    return new Promise((resolve, reject) => {
      const write = { number, operations, bytes, resolve, reject };
      if (!this.#followsAside(number, operations)) this.#add(write, commandBytes);
      else this.#aside.add({ ...write, operations: operations.map(copyOf) }, false);
    });
  }

  #add(call: AsideWrite, commandBytes: number): void {
    const write = new UnansweredWrite(call, this.#kept.keep(call.operations, commandBytes));
    this.#writes.push(write);
    this.#open++;
    this.#bytes += write.bytes;
    this.#leader.asked();
    this.#load?.began();
    if (this.#isOver) return;
    if (this.#attached === null) void this.#attach();
    else this.#send(this.#attached, write, call.operations);
  }

  /** Whether the shard was split. Its writes then wait for `leave`. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Stops sending to the shard; resolves when it is known which writes are in its log. */
  async settled(): Promise<void> {
    const settled = this.#onSettled.wait();
    this.#endShard();
    await settled;
    while (!this.#aside.isEmpty) await this.#aside.changed();
  }

  /** Hands over, in the order of their calls, the writes that the shard does not have. */
  leave(): LeftWrite[] {
    this.#isOver = false;
    return this.#unanswered().map((write) => {
      this.#end(write);
      const { command, resolve, reject } = write;
      return { operations: operationsOf(command), resolve, reject };
    });
  }

  /**
   * Resolves when the writes so far have an outcome or were handed over; null when all have. With
   * `keys`, those that wait for the locks of other keys do not count.
   */
  whenEnded(keys?: readonly Uint8Array[]): Promise<void> | null {
    if (this.#open === 0 && this.#aside.isEmpty) return null;
    return this.#ended(this.#calls + 1, keys);
  }

  async #ended(next: number, keys: readonly Uint8Array[] | undefined): Promise<void> {
    const hasAside = () => this.#aside.hasBefore(next, keys);
    for (;;) {
      const { rejoined } = this.#aside;
      await this.#whenEndedInSession();
      if (hasAside()) await this.#aside.changed();
      else if (rejoined === this.#aside.rejoined) return;
    }
  }

  #whenEndedInSession(): Promise<void> | null {
    if (this.#open === 0) return null;
    const count = this.#trimmed + this.#writes.length;
    return new Promise((resolve) => this.#onEnded.push({ count, resolve }));
  }

  /** Resolves when every write has an answer, or the leader is lost. */
  async answered(): Promise<void> {
    const isTaken = this.#attached !== null || this.#leader.current !== null;
    if (this.#open > 0 && isTaken) await this.#onAnswered.wait();
  }

  close(): void {
    this.#closed = closingError();
    this.#attached = null;
    this.#rejectAll(this.#unanswered(), this.#closed);
    this.#aside.close(this.#closed);
  }

  #unanswered(): UnansweredWrite[] {
    return this.#writes.filter(({ isAnswered }) => !isAnswered);
  }

  #send(
    attached: WriteSessionAttachment,
    write: UnansweredWrite,
    operations: readonly WriteOperation[],
  ): void {
    assert(attached === this.#attached, 'a write goes to the current attachment');
    assert(!write.isAnswered, 'an answered write is not sent again');
    if (write.sequence === 0) {
      // The sequence numbers are used up; a new session opens when all writes are answered.
      if (this.#sequence === this.#sequenceMax) return;
      write.sequence = ++this.#sequence;
      this.#sent++;
    } else this.#leader.countRetries('write');
    const { sequence } = write;
    const after = this.#lastSent;
    this.#lastSent = sequence;
    write.sentTo = attached;
    const sent = this.#isMover ? operations.map(asInternal) : operations;
    attached.service.write({ client: attached.client, sequence, after, operations: sent }).then(
      () => this.#written(write),
      (error: unknown) => this.#failed(attached, write, after, error),
    );
  }

  #written(write: UnansweredWrite): void {
    if (this.#end(write)) write.resolve();
  }

  #failed(
    attached: WriteSessionAttachment,
    write: UnansweredWrite,
    after: number,
    error: unknown,
  ): void {
    if (isRefusal(error) && write.sentTo === attached) write.sentTo = null;
    const isLocked = isThemisError(error) && error.hints.isLocked === true;
    write.isLocked ||= isLocked && this.#mayLeave && !write.hasValues;
    // The session was attached again meanwhile, and that attachment settles the write.
    if (this.#attached !== attached) return;
    if (isThemisError(error, 'THEMIS_SLOT_MOVED')) {
      this.#endShard();
      this.#moved();
    } else if (mayBeRepeated(error)) {
      this.#losses += fellSilent(error) ? limits.silentAttachmentWeight : 1;
      this.#loss = error;
      this.#detach();
    } else {
      // Otherwise the next write would find a gap, and the session would attach again.
      if (this.#lastSent === write.sequence) this.#lastSent = after;
      if (this.#end(write)) write.reject(error);
    }
  }

  /** Attaches again, to find out which writes are in the shard's log. */
  #endShard(): void {
    this.#isOver = true;
    this.#detach();
  }

  /** Marks a write as answered; false if it already was. */
  #end(write: UnansweredWrite): boolean {
    if (write.isAnswered) return false;
    write.isAnswered = true;
    this.#open--;
    this.#bytes -= write.bytes;
    this.#trimAnswered();
    this.#leader.answered();
    this.#load?.ended();
    this.#losses = 0;
    if (write.sequence !== 0) this.#sent--;
    assert(this.#sent >= 0 && this.#sent <= this.#open, 'sent writes are among the open ones');
    assert(this.#open > 0 || this.#bytes === 0, 'no memory is counted without an open write');
    if (this.#open === 0) this.#onAnswered.wake();
    if (this.#sent === 0 && this.#sequence === this.#sequenceMax) this.#renew();
    return true;
  }

  /** Removes the answered prefix; answers mostly come in order. */
  #trimAnswered(): void {
    while (this.#writes[this.#firstOpen]?.isAnswered === true) this.#firstOpen++;
    const ended = this.#trimmed + this.#firstOpen;
    while ((this.#onEnded[0]?.count ?? Number.POSITIVE_INFINITY) <= ended) {
      this.#onEnded.shift()?.resolve();
    }
    if (this.#firstOpen < trimmedMin || this.#firstOpen * 2 < this.#writes.length) return;
    this.#writes.splice(0, this.#firstOpen);
    this.#trimmed = ended;
    this.#firstOpen = 0;
  }

  /** Starts a new session, after the last write of the old one was answered. */
  #renew(): void {
    this.#client = null;
    this.#sequence = 0;
    this.#detach();
  }

  #detach(): void {
    this.#attached = null;
    this.#onAnswered.wake();
    void this.#attach();
  }

  async #attach(): Promise<void> {
    if (this.#isAttaching) return;
    this.#isAttaching = true;
    while (this.#mustAttach()) await this.#attachNext();
    this.#isAttaching = false;
    if (this.#isOver) this.#onSettled.wake();
  }

  #mustAttach(): boolean {
    if (this.#attached !== null || this.#closed !== null) return false;
    return this.#isOver ? this.#sent > 0 : this.#open > 0;
  }

  async #attachNext(): Promise<void> {
    if (this.#losses > 1) await this.#leader.backOff(this.#losses, this.#loss);
    if (!this.#mustAttach()) return;
    const waiting = this.#unanswered();
    const client = this.#client;
    try {
      if (this.#losses >= limits.fruitlessAttachmentsMax) throw keepsFailing(this.#loss);
      // The work changes the session, so it must not go on at two nodes.
      await this.#leader.callToEnd(async (service) => {
        const position = await this.#leader.unlessDeposed(service, service.attachSession(client));
        await this.#keepValues(service, position);
        this.#resume(service, position);
      });
    } catch (error) {
      if (isThemisError(error, 'THEMIS_SESSION_GAP')) return;
      if (!isThemisError(error, 'THEMIS_SESSION_EXPIRED')) {
        this.#rejectAll(waiting, error);
        return;
      }
      this.#expire(error);
    }
  }

  /** A leader accepts a manifest only while it protects the fragments, so this asks it to. */
  async #keepValues(service: ShardService, { newest }: WriteSessionPosition): Promise<void> {
    for (const write of this.#unanswered()) {
      const isWritten = write.sequence !== 0 && write.sequence <= newest;
      if (!write.hasValues || isWritten) continue;
      const named = operationsOf(write.command).flatMap((one) => {
        return one.type === 'blob' ? [one.value] : [];
      });
      const kept = service.values.keep(named, this.#isMover);
      const areKept = await this.#leader.unlessDeposed(service, kept);
      if (areKept.every(Boolean) || !this.#end(write)) continue;
      write.reject(lostBeforeWrite());
    }
  }

  /**
   * After the session expired: fails the writes that may be logged, and moves the rest to a new
   * one.
   */
  #expire(error: unknown): void {
    this.#client = null;
    this.#sequence = 0;
    for (const write of this.#unanswered()) {
      if (write.sentTo !== null && this.#end(write)) write.reject(error);
      else write.sequence = 0;
    }
    this.#sent = 0;
  }

  #resume(service: ShardService, { client, newest }: WriteSessionPosition): void {
    if (this.#closed !== null) return;
    const attached = { service, client };
    this.#client = client;
    this.#attached = attached;
    this.#lastSent = newest;
    for (const write of this.#unanswered()) {
      if (this.#attached !== attached) return;
      if (write.sequence !== 0 && write.sequence <= newest) {
        probe('write found in the log');
        this.#written(write);
      } else if (!this.#isOver) this.#sendAgain(attached, write);
    }
  }

  #sendAgain(attached: WriteSessionAttachment, write: UnansweredWrite): void {
    const operations = operationsOf(write.command);
    if (!write.isLocked && !this.#followsAside(write.number, operations)) {
      this.#send(attached, write, operations);
      return;
    }
    this.#aside.add({ ...write, operations }, write.isLocked);
    this.#end(write);
  }

  #followsAside(number: number, operations: readonly WriteOperation[]): boolean {
    if (this.#aside.isEmpty) return false;
    const keys = operations.map(({ key }) => key);
    return this.#aside.hasBefore(number, keys);
  }

  #rejectAll(writes: readonly UnansweredWrite[], error: unknown): void {
    for (const write of writes) {
      if (!this.#end(write)) continue;
      write.reject(write.sentTo === null ? error : outcomeUnknown(error));
    }
  }

  #overloaded(): ThemisError {
    const message =
      `${this.#open} writes of ${this.#bytes} bytes have no answer yet; await some of them ` +
      'before you write more.';
    return new ThemisError('THEMIS_OVERLOADED', message);
  }
}

function namesValues(operations: readonly WriteOperation[]): boolean {
  return operations.some(({ type }) => type === 'blob');
}

/** Size of a shared buffer. It is collected when its last write is answered. */
const pieceBytes = 64 * 1024;

/** A class for the same reason as UnansweredWrite. */
class KeptCommand {
  readonly piece: Uint8Array;
  readonly offset: number;

  constructor(piece: Uint8Array, offset: number) {
    this.piece = piece;
    this.offset = offset;
  }
}

/**
 * Stores the operations of unanswered writes as encoded commands in shared buffers. They are
 * decoded only when a write is repeated; separate objects would cost each write more.
 *
 * Invariant: the bytes of a stored command are never overwritten.
 */
class KeptOperations {
  #piece = new Uint8Array(0);
  #used = 0;

  /** Copies operations whose command takes `bytes`. */
  keep(operations: readonly WriteOperation[], bytes: number): KeptCommand {
    if (this.#used + bytes > this.#piece.length) {
      this.#piece = new Uint8Array(Math.max(bytes, pieceBytes));
      this.#used = 0;
    }
    const piece = this.#piece;
    const offset = this.#used;
    const end = writeCommand(piece, offset, operations);
    assert(end === offset + bytes, 'a command fills exactly its room');
    this.#used += bytes;
    return new KeptCommand(piece, offset);
  }
}

/** The keys and values are views of the shared buffer. */
function operationsOf({ piece, offset }: KeptCommand): WriteOperation[] {
  return readCommand(piece, offset);
}

/**
 * Whether the write is certainly not in the log. An expired session is refused before a proposal.
 */
function isRefusal(error: unknown): boolean {
  if (!isThemisError(error) || error.code === 'THEMIS_SESSION_EXPIRED') return true;
  return errorCodes[error.code].outcome !== 'unknown';
}

/** Whether the write may succeed after the session is attached again. */
function mayBeRepeated(error: unknown): boolean {
  if (!isThemisError(error)) return false;
  const { code } = error;
  const isElsewhere = code === 'THEMIS_NOT_LEADER' || code === 'THEMIS_UNAVAILABLE';
  return isElsewhere || code === 'THEMIS_SESSION_GAP' || errorCodes[code].outcome === 'unknown';
}

function keepsFailing(cause: unknown): ThemisError {
  const message = 'The leader of the shard was lost each time that it got the write; retry later.';
  return new ThemisError('THEMIS_UNAVAILABLE', message, cause);
}

function outcomeUnknown(cause: unknown): ThemisError {
  return new ThemisError(
    'THEMIS_OUTCOME_UNKNOWN',
    'The leader of the shard, or the connection to it, was lost before it answered, and no ' +
      'leader could say what became of the write; it may or may not survive. Read it before you ' +
      'write it again.',
    cause,
  );
}

type AsideWrite = LeftWrite & Pick<UnansweredWrite, 'number' | 'bytes'>;

interface AsideWritesDeps {
  /** Commits outside of the session. */
  readonly writeAlone: (operations: readonly WriteOperation[]) => Promise<void>;
  /** Puts a write back into the session. */
  readonly rejoin: (write: AsideWrite) => void;
}

interface AsideEntry {
  readonly write: AsideWrite;
  readonly names: readonly string[];
  state: 'alone' | 'following';
}

/**
 * Writes that are set aside, so that the rest of their session can proceed. A write whose key a
 * transaction has locked waits at the leader, as a commit of its own. Later writes of the same keys
 * wait here, and return to the session after it.
 *
 * Invariants: the entries are in call order; an entry is sent only when no earlier entry shares a
 * key with it.
 */
class AsideWrites {
  readonly #deps: AsideWritesDeps;
  /** In the order of their calls. */
  #entries: AsideEntry[] = [];
  /** The number of the first write of each key. */
  readonly #first = new Map<string, number>();
  readonly #onChanged = new Waiters();
  bytes = 0;
  /** Writes that have returned to the session so far. */
  rejoined = 0;

  constructor(deps: AsideWritesDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** Whether a write with a lower number is set aside. With `keys`, only writes of those count. */
  hasBefore(number: number, keys?: readonly Uint8Array[]): boolean {
    if (keys === undefined) return (this.#entries[0]?.write.number ?? number) < number;
    return keys.some((key) => (this.#first.get(nameOf(key)) ?? number) < number);
  }

  /** Resolves when a write has ended, or has returned to the session. */
  changed(): Promise<void> {
    return this.#onChanged.wait();
  }

  add(write: AsideWrite, isLocked: boolean): void {
    const names = write.operations.map(({ key }) => nameOf(key));
    const at = this.#entries.findLastIndex((one) => one.write.number < write.number) + 1;
    assert(this.#entries[at]?.write.number !== write.number, 'a write is set aside once');
    const entry: AsideEntry = { write, names, state: 'following' };
    const isFirst = names.every((name) => (this.#first.get(name) ?? write.number) >= write.number);
    this.#entries.splice(at, 0, entry);
    this.bytes += write.bytes;
    this.#note(entry);
    if (isLocked && isFirst) this.#writeAlone(entry);
  }

  /** Rejects the writes that were not sent. */
  close(error: unknown): void {
    for (const { write, state } of this.#entries) if (state !== 'alone') write.reject(error);
    this.#keep(this.#entries.filter(({ state }) => state === 'alone'));
  }

  #note({ names, write: { number } }: AsideEntry): void {
    for (const name of names)
      this.#first.set(name, Math.min(number, this.#first.get(name) ?? number));
  }

  #keep(entries: AsideEntry[]): void {
    this.#entries = entries;
    this.#first.clear();
    this.bytes = 0;
    for (const entry of entries) {
      this.#note(entry);
      this.bytes += entry.write.bytes;
    }
    this.#onChanged.wake();
  }

  #writeAlone(entry: AsideEntry): void {
    const { write } = entry;
    entry.state = 'alone';
    this.#deps.writeAlone(write.operations).then(
      () => {
        write.resolve();
        this.#advance(entry);
      },
      (error: unknown) => {
        // The session finds the shard that has the keys now.
        const hasMoved = isThemisError(error, 'THEMIS_SLOT_MOVED');
        if (hasMoved) entry.state = 'following';
        else write.reject(error);
        this.#advance(hasMoved ? null : entry);
      },
    );
  }

  /** Returns each write to the session that no longer has an earlier write of its keys here. */
  #advance(ended: AsideEntry | null): void {
    const blocked = new Set<string>();
    const kept: AsideEntry[] = [];
    const returning: AsideWrite[] = [];
    for (const entry of this.#entries) {
      if (entry === ended) continue;
      if (entry.state !== 'alone' && !entry.names.some((name) => blocked.has(name))) {
        returning.push(entry.write);
        continue;
      }
      kept.push(entry);
      for (const name of entry.names) blocked.add(name);
    }
    this.#keep(kept);
    this.rejoined += returning.length;
    for (const write of returning) this.#deps.rejoin(write);
  }
}
