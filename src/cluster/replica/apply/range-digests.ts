/** A replica's part in a comparison (comparison-pass.ts): it hashes a range at a mark of the log. */
import { type EntryBlock, markIn, rangeMark, splitAt } from '../../../protocols/consensus/index.ts';
import type { BackgroundPass } from '../../../runtime/background/index.ts';
import {
  assert,
  Deferred,
  isThemisError,
  messageOf,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import type { DigestQuery, RangeDigest } from '../../../storage/state/index.ts';
import { type Checkpoint, type StateClient, stateDirectory } from '../../../store/core/index.ts';
import type { ReplicaSnapshotsDeps } from './replica-snapshots.ts';

/** Longest pause at a mark, in milliseconds: writers need room in the ring. */
const pauseMsMax = 500;
/** Interval of checking whether the snapshot has begun, in milliseconds. */
const checkMs = 1;

/** Invariant: one mark is expected, and one range is hashed, at a time. */
export class RangeDigests {
  readonly #deps: ReplicaSnapshotsDeps;
  readonly #checkpoint: Checkpoint;
  /** Set until the expected mark has passed. */
  #query: DigestQuery | null = null;
  #expected: { readonly id: number; readonly digest: Deferred<RangeDigest | ThemisError> } | null =
    null;
  #pass: BackgroundPass | null = null;
  #running: Promise<void> | null = null;
  /** Bytes of log when a comparison last reached the end of the keys. */
  #comparedAtBytes = 0;

  constructor(deps: ReplicaSnapshotsDeps, checkpoint: Checkpoint) {
    this.#deps = deps;
    this.#checkpoint = checkpoint;
  }

  /** Whether so much was written that the state should not wait for its daily comparison. */
  get isDue(): boolean {
    const { log, snapshotLogBytes } = this.#deps;
    const stateBytes = this.#checkpoint.newest?.bytes ?? 0;
    const interval = Math.max(snapshotLogBytes, limits.comparisonLogFactor * stateBytes);
    return log.takenBytes - this.#comparedAtBytes >= interval;
  }

  expect(id: number, query: DigestQuery, isRequested = false): void {
    const { backend } = this.#deps;
    // The leader no longer awaits the previous range.
    this.#pass?.end();
    this.#pass = backend.background.begin('comparison', {
      isRequested,
      passMs: limits.comparisonDigestMs,
      isBlocking: () => backend.computeQueued() > 0,
    });
    // A range is short, so the last quarter of its time suffices to catch up.
    this.#pass.progress = 1;
    this.#expected?.digest.resolve(missed());
    this.#query = query;
    this.#expected = { id, digest: new Deferred() };
  }

  /** Proposes a mark, and returns its index. Null unless the replica leads and has room. */
  async mark(id: number): Promise<number | null> {
    const { backend, log, driver, group } = this.#deps;
    // Wait for the end of the tick: a replica accepts no proposal within a step of consensus.
    await new Promise<void>((resolve) => backend.endOfTurn(resolve));
    log.flush();
    if (log.ballot === 0) return null;
    log.checkDeletes();
    return driver.propose(group, [rangeMark(id)]);
  }

  async digest(id: number): Promise<RangeDigest> {
    const digest = this.#expected?.id === id ? await this.#expected.digest.promise : missed();
    if (digest instanceof ThemisError) throw digest;
    return digest;
  }

  /** Passes committed entries to the log, and holds the state at the expected mark. */
  committed(blocks: readonly EntryBlock[], index: number): void {
    const { log } = this.#deps;
    const query = this.#query;
    const expected = this.#expected;
    const mark = query !== null && expected !== null ? markIn(blocks, expected.id) : 0;
    if (mark === 0 || query === null || expected === null) {
      log.groupCommitted(blocks, index);
      return;
    }
    const [before, later] = splitAt(blocks, mark);
    log.groupCommitted(before, mark);
    // With a full ring the state cannot stop at the mark.
    if (this.#running !== null || log.committedIndex !== mark) {
      expected.digest.resolve(missed());
    } else this.#running = this.#hash(mark, query).then(expected.digest.resolve);
    this.#query = null;
    if (later.length > 0) log.groupCommitted(later, index);
  }

  /** Waits for a running task, whose handle keeps the state's folder open. */
  async close(): Promise<void> {
    this.#expected?.digest.resolve(missed());
    this.#query = null;
    this.#pass?.end();
    await this.#running;
  }

  /** Never rejects. */
  async #hash(mark: number, query: DigestQuery): Promise<RangeDigest | ThemisError> {
    const { backend, setting, log, state, stateFailed } = this.#deps;
    const pass = must(this.#pass, 'a mark was expected');
    assert(this.#running === null, 'one range is hashed at a time');
    const held = new PausedState(state, backend.timers);
    const read = { ...query, statePath: stateDirectory(setting.directory), begun: held.begun };
    try {
      await state.whenApplied(mark);
      const digest = await pass.inThread((throttle) =>
        backend.compute('digest-range', { ...read, ...setting, throttle }),
      );
      if (digest.next === null) this.#comparedAtBytes = log.takenBytes;
      return digest;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) stateFailed(error);
      return new ThemisError('THEMIS_UNAVAILABLE', messageOf(error), error);
    } finally {
      held.release();
      this.#running = null;
    }
  }
}

function missed(): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', 'Its state could not stop at the compared entry.');
}

/** Stops the state at a mark until its snapshot has begun, so that all members read one index. */
class PausedState {
  /** Set to 1 once later writes cannot change the snapshot. */
  readonly begun = new Int32Array(new SharedArrayBuffer(4));
  readonly #state: StateClient;
  readonly #checks: TimerHandle;
  #leftMs = pauseMsMax;
  #isPaused = true;

  constructor(state: StateClient, timers: Timers) {
    this.#state = state;
    state.pause();
    this.#checks = timers.every(checkMs, () => {
      this.#leftMs -= checkMs;
      if (this.#leftMs <= 0 || Atomics.load(this.begun, 0) === 1) this.release();
    });
  }

  release(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#checks.cancel();
    this.#state.release();
  }
}
