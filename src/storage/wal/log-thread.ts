/**
 * A log in its thread between start and stop: batches first, then requests, then background work
 * (marks, the periodic sync of buffered durability), then sleep. Other threads prepare its files
 * (preparation.ts), and retire and delete them (file-changes.ts). This thread does their work only
 * if they are missing, or the disk is nearly full. Otherwise it writes and syncs, and gives each
 * new segment its name, for which the next batch would have to wait in any thread.
 *
 * A call that fails for lack of space, file descriptors or memory is repeated until it works:
 *
 *   failed               meanwhile
 *   a batch              it waits in the ring; new records are refused (at once on a full disk)
 *   a spare, the ballast the log continues in its segments; on a full disk only with deletes
 *   a request            its answer waits
 */
import { isThemisError, MiB, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type Clock, isTransient, type TransientCode } from '../../runtime/io/index.ts';
import {
  type Outcome,
  outcomeValue,
  type ThreadPort,
  type ThreadRequest,
} from '../../runtime/pool/index.ts';
import { afterError, answerRequest } from './log-driver.ts';
import type { LogLoop } from './log-loop.ts';
import type { LogWriter } from './log-writer.ts';
import { logWords } from './ring.ts';
import { spaceLevels } from './space-plan.ts';

/** After this long without a record the log marks its end. */
const idleMs = 20;
/** How long until a call that lacked space, descriptors or memory is repeated. */
const retryMs = 100;
/** A log that is blocked for longer than this refuses new records, even deletes. */
const blockedMs = 1_000;
/**
 * Bytes written before the next files are prepared, so that a briefly opened store prepares none.
 * When this thread prepares them itself, the bytes between two steps.
 */
const spareStepBytes = 1 * MiB;
/** More writers take longer to return than a wake-up, and a spin would take a core from them. */
const smallBatchRecordsMax = 4;

/** These requests are answered when their changes of files are applied. */
const changingRequests: readonly string[] = ['truncate', 'dropHistory', 'rest'];

export interface LogThreadDeps {
  readonly loop: LogLoop;
  readonly writer: LogWriter;
  readonly control: Int32Array;
  readonly clock: Clock;
  readonly port: ThreadPort;
  readonly buffered: boolean;
  /** Whether the other end of the port prepares files; see Preparation. */
  readonly prepares: boolean;
  /** The control block that wakes the thread. */
  readonly words: Int32Array;
}

/** The most recent transient failure. */
interface Shortage {
  readonly code: TransientCode;
  readonly sinceMs: number;
  readonly triedMs: number;
}

export class LogThread {
  readonly #deps: LogThreadDeps;
  #shortage: Shortage | null = null;
  /** A batch waits for the shortage to end. */
  #isBatchWaiting = false;
  #wroteSmallBatch = false;
  /** Requests that failed transiently; they are answered once a retry succeeds. */
  #postponed: ThreadRequest[] = [];
  /** Requests whose changes of files are still queued. */
  readonly #awaitingChanges: ThreadRequest[] = [];
  /** `ready` and `busy`: another thread prepares files. `self`: this thread does. */
  #preparer: 'ready' | 'busy' | 'self';
  #marked = true;
  /** When the log first became idle after the last batch. */
  #idleSinceMs: number | null = null;
  #spareWanted = false;
  #sequence: number;
  /** The segment that was current when the file being prepared was lent. */
  #lentSequence = 0;
  #dirtySinceMs = 0;
  #dirty = false;
  #stopped = false;
  #bytesSinceSpare = 0;
  #requestsSeen = 0;

  constructor(deps: LogThreadDeps) {
    this.#deps = deps;
    this.#preparer = deps.prepares ? 'ready' : 'self';
    this.#sequence = deps.writer.sequence;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  /** Records are ready to be written. */
  get isWaiting(): boolean {
    return !this.#isBatchWaiting && this.#deps.loop.waiting;
  }

  /** The last step wrote the records of a few callers, whose next records may follow at once. */
  get wroteSmallBatch(): boolean {
    return this.#wroteSmallBatch;
  }

  /** Publishes that the log has ended by a fault. */
  fail(): void {
    this.#deps.loop.fail();
    this.#refuseWaiting();
  }

  /** Writes one batch; false when there was none. */
  step(): boolean {
    if (this.#stopped || (this.#isBatchWaiting && !this.#isRetryDue)) return false;
    return this.#write();
  }

  /** Like `rest`, but cheap when there is no work; used while other logs keep the thread busy. */
  tend(): boolean {
    if (this.#hasRequests() && this.#serveRequests()) return true;
    if (!this.#marked && !this.#dirty) {
      this.#idleSinceMs ??= this.#now;
      if (this.#now - this.#idleSinceMs >= idleMs) this.fallIdle();
    }
    return this.#background();
  }

  /** Answers requests, or else does a piece of background work; false when there was nothing. */
  rest(): boolean {
    return this.#serveRequests() || this.#background();
  }

  /** Writes a batch; false when there is none, or when the system refuses it. */
  #write(): boolean {
    const wasWaiting = this.#isBatchWaiting;
    const result = this.#deps.loop.step();
    this.#isBatchWaiting = result.kind === 'blocked';
    this.#wroteSmallBatch = result.kind === 'worked' && result.records <= smallBatchRecordsMax;
    if (result.kind === 'blocked') this.#noteShortage(result.failure);
    if (result.kind !== 'worked') return false;
    if (wasWaiting) this.#unblocked();
    this.#marked = false;
    this.#idleSinceMs = null;
    if (this.#deps.buffered) this.#syncIfDue();
    if (result.isSpaceLow && this.#shortage === null) this.#noteShortage(lowSpace());
    // A buffered write by the event loop still needs its periodic sync.
    if (this.#shortage === null && this.#dirty === this.#deps.buffered) this.#deps.loop.lend();
    this.#keepSpares(result.bytes);
    if (result.arePoolsDue) this.#wantSpare();
    this.#lendChanges();
    if (this.#hasRequests()) this.#serveRequests();
    return true;
  }

  #hasRequests(): boolean {
    return Atomics.load(this.#deps.words, logWords.requests) !== this.#requestsSeen;
  }

  #serveRequests(): boolean {
    const { port } = this.#deps;
    this.#requestsSeen = Atomics.load(this.#deps.words, logWords.requests);
    let request = port.receive();
    if (request === null) return false;
    for (; request !== null; request = port.receive()) this.#serve(request);
    return true;
  }

  #serve(request: ThreadRequest): void {
    const { port } = this.#deps;
    try {
      this.#deps.loop.reclaim();
      const answer = this.#perform(request);
      if (changingRequests.includes(request.task)) this.#awaitingChanges.push(request);
      else port.answer(request, answer);
      if (!this.#stopped) this.#lendChanges();
    } catch (error) {
      const next = afterError(request.task, error);
      if (next === 'repeat') {
        this.#postponed.push(request);
        this.#noteShortage(error);
        return;
      }
      port.refuse(request, error);
      if (next === 'end') throw error;
    }
  }

  /** Passes queued changes of files to the other thread, or answers the requests that awaited them. */
  #lendChanges(): void {
    const { writer, port } = this.#deps;
    const changes = writer.lendChanges();
    if (changes !== null) port.report({ changes });
    if (this.#awaitingChanges.length === 0 || writer.hasQueuedChanges) return;
    for (const request of this.#awaitingChanges.splice(0)) port.answer(request, null);
  }

  #refuseWaiting(): void {
    for (const request of [...this.#postponed.splice(0), ...this.#awaitingChanges.splice(0)]) {
      this.#deps.port.refuse(request, closedError());
    }
  }

  #perform({ task, argument }: ThreadRequest): unknown {
    // The other thread's reply may have been sent during the stop.
    if (this.#stopped && (task === 'prepared' || task === 'changed')) return null;
    switch (task) {
      case 'prepared':
        this.#prepared(argument as Outcome<null>);
        return null;
      case 'changed':
        this.#deps.writer.changesReturned((argument as Outcome<null>).kind === 'ok');
        this.#wantSpare();
        return null;
      case 'stop':
        this.#stop();
        return null;
      default: {
        const answer = answerRequest(this.#deps.writer, task, argument);
        // The other thread may have failed to start, and gets another try.
        if (task === 'rest' && this.#preparer === 'self' && this.#deps.prepares) {
          this.#preparer = 'ready';
        }
        if (task === 'truncate' || task === 'rest') this.#wantSpare();
        return answer;
      }
    }
  }

  #stop(): void {
    const { writer, loop, control } = this.#deps;
    while (!this.#stopped && this.#write());
    this.fallIdle();
    writer.close(() => Atomics.store(control, logWords.closing, 1));
    this.#stopped = true;
    loop.stop();
    if (!writer.hasQueuedChanges) this.#lendChanges();
    this.#refuseWaiting();
  }

  /** One bounded piece of work; true when it did something. */
  #background(): boolean {
    if (this.#stopped) return false;
    // An idle mark may have begun a segment, and so have shortened the history.
    this.#lendChanges();
    if (this.#deps.buffered && this.#dirty) return this.#syncIfDue();
    if (this.#shortage === null && this.#deps.loop.isRefusing) this.#noteShortage(lowSpace());
    if (!this.#isRetryDue) return false;
    const postponed = this.#postponed.splice(0);
    for (const request of postponed) this.#serve(request);
    if (!this.#spareWanted) return postponed.length > 0;
    if (this.#isPreparer) return this.#prepareSpare();
    return this.#preparer === 'ready' && this.#lendSpare();
  }

  get #now(): number {
    return this.#deps.clock.monotonicMs();
  }

  get #isRetryDue(): boolean {
    return this.#shortage === null || this.#now - this.#shortage.triedMs >= retryMs;
  }

  get #isShortageOfSpace(): boolean {
    return this.#shortage?.code === 'THEMIS_DISK_FULL';
  }

  /** Whether this thread prepares files now. On a full disk that also probes for space. */
  get #isPreparer(): boolean {
    return this.#preparer === 'self' || (this.#preparer === 'ready' && this.#isShortageOfSpace);
  }

  /** Under load, spares are made at the pace at which the log uses them up. */
  #keepSpares(bytes: number): void {
    this.#bytesSinceSpare += bytes;
    const { sequence } = this.#deps.writer;
    if (this.#preparer === 'busy' && sequence !== this.#lentSequence) this.#hurry(1);
    if (this.#bytesSinceSpare < spareStepBytes && sequence === this.#sequence) return;
    if (!this.#deps.writer.isSpareDue) return;
    if (this.#isPreparer) {
      for (; this.#bytesSinceSpare >= spareStepBytes; this.#bytesSinceSpare -= spareStepBytes) {
        this.#prepareSpare();
      }
      return;
    }
    // Once per segment: one request prepares a whole file.
    this.#bytesSinceSpare = Number.NEGATIVE_INFINITY;
    this.#sequence = sequence;
    this.#wantSpare();
  }

  /** Requests the next file: from the other thread at once, else as background work. */
  #wantSpare(): void {
    this.#spareWanted = true;
    if (this.#preparer === 'ready' && this.#shortage === null) this.#lendSpare();
  }

  /** Asks the other thread to prepare the next file; false when none is needed or possible now. */
  #lendSpare(): boolean {
    try {
      const preparation = this.#deps.writer.lendPreparation();
      this.#spareWanted = preparation !== null;
      if (preparation === null) {
        this.#resourcesReturned();
        return false;
      }
      this.#preparer = 'busy';
      this.#lentSequence = this.#deps.writer.sequence;
      this.#deps.port.report({ preparation });
      return true;
    } catch (error) {
      this.#noteShortage(error);
      return false;
    }
  }

  #prepared(outcome: Outcome<null>): void {
    this.#preparer = 'ready';
    this.#hurry(0);
    let failure: unknown = null;
    try {
      outcomeValue(outcome, 'preparation');
    } catch (error) {
      // If the other thread is unavailable, this thread takes over its work.
      if (isTransient(error) || isThemisError(error, 'THEMIS_IO')) failure = error;
      else this.#preparer = 'self';
    }
    try {
      this.#deps.writer.preparationReturned(failure);
      this.#resourcesReturned();
    } catch (error) {
      this.#noteShortage(error);
    }
    this.#wantSpare();
  }

  /** Asks the preparing thread to stop pacing, because the file is needed soon. */
  #hurry(value: 0 | 1): void {
    const { control } = this.#deps;
    Atomics.store(control, logWords.hurry, value);
  }

  /** One step; false when nothing can be done now. */
  #prepareSpare(): boolean {
    const { writer, loop } = this.#deps;
    try {
      this.#spareWanted = writer.prepareSpare();
    } catch (error) {
      this.#noteShortage(error);
      return false;
    }
    this.#resourcesReturned();
    if (!this.#isShortageOfSpace || this.#spareWanted || this.#isBatchWaiting) return true;
    this.#shortage = null;
    loop.acceptIfSpace();
    return true;
  }

  /** Called when no work has arrived. Writes an idle mark, which proves the last batch synced. */
  fallIdle(): void {
    this.#deps.loop.reclaim();
    if (this.#shortage !== null) return;
    if (this.#dirty) {
      this.#deps.writer.sync();
      this.#dirty = false;
    }
    if (this.#marked) return;
    try {
      this.#deps.writer.mark();
      this.#marked = true;
    } catch (error) {
      this.#noteShortage(error);
    }
  }

  /** Records a transient failure and rethrows any other error. */
  #noteShortage(error: unknown): void {
    if (!isTransient(error)) throw error;
    const { loop } = this.#deps;
    const { code } = error;
    const triedMs = this.#now;
    const sinceMs = this.#shortage?.code === code ? this.#shortage.sinceMs : triedMs;
    this.#shortage = { code, sinceMs, triedMs };
    this.#spareWanted = true;
    const isLasting = this.#isBatchWaiting && triedMs - sinceMs >= blockedMs;
    if (code === 'THEMIS_DISK_FULL')
      loop.refuse(spaceLevels[isLasting ? 'blocked' : 'deletesOnly']);
    else if (isLasting) loop.refuseForResources();
  }

  /** Accepts deletes again, and puts too if only descriptors or memory were short. */
  #unblocked(): void {
    if (this.#isShortageOfSpace) this.#deps.loop.refuse(spaceLevels.deletesOnly);
    this.#resourcesReturned();
  }

  #resourcesReturned(): void {
    if (this.#shortage?.code !== 'THEMIS_RESOURCES_EXHAUSTED') return;
    this.#shortage = null;
    this.#deps.loop.accept();
  }

  #syncIfDue(): boolean {
    const now = this.#deps.clock.monotonicMs();
    if (!this.#dirty) {
      this.#dirty = true;
      this.#dirtySinceMs = now;
    }
    if (now - this.#dirtySinceMs < limits.bufferedSyncMs) return false;
    this.#deps.loop.reclaim();
    this.#deps.writer.sync();
    this.#dirty = false;
    return true;
  }

  /** How long the thread may sleep. */
  get sleepMs(): number {
    if (this.#shortage !== null) return retryMs;
    if (this.#dirty) return limits.bufferedSyncMs;
    return this.#marked ? Number.POSITIVE_INFINITY : idleMs;
  }
}

function lowSpace(): ThemisError {
  return new ThemisError('THEMIS_DISK_FULL', 'Too little space is free; free some.');
}

function closedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The log was closed before it could do this.');
}
