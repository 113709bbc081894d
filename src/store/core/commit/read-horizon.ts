/**
 * The rule by which reads choose their version: a read sees every write that has taken effect, and
 * answers once the writes that it saw are committed.
 *
 * A write takes effect at its commit, unless a call has already ordered it against something
 * outside of this log:
 *
 *   another shard   a cut or a transaction over shards reads the proposed version. A later read
 *                   that missed this version could follow a write that the first read lacks
 *   an expiry       a transaction that has read a value with a TTL precedes its expiry. So its
 *                   version takes effect at that time, committed or not. A transaction that
 *                   reads the value too late for this runs again
 *
 * The *horizon* is the newest version that has taken effect. A read above the committed version
 * waits for at most one round of the log, and only if it reads a write of that round.
 */
import type { ReplicatedLog } from '../../../protocols/consensus/index.ts';
import { assert, harmless, isThemisError } from '../../../runtime/base/index.ts';
import type { HasExpired, PendingIndex, VersionedReader } from '../../../storage/state/index.ts';
import type { Committer } from './committer.ts';

export interface ReadHorizonDeps {
  readonly log: Pick<ReplicatedLog, 'proposedIndex' | 'committedIndex'>;
  readonly committer: Pick<Committer, 'hasProposals' | 'whenCommitted'>;
  readonly pending: Pick<PendingIndex, 'newestVersion'>;
  /** The clock by which values expire. */
  readonly reader: Pick<VersionedReader, 'wallMs' | 'expiredBy'>;
}

/**
 * Invariants: the horizon lies between the committed and the proposed version. It falls only when
 * proposals fail, and the reads that saw them then fail or read again.
 */
export class ReadHorizon {
  readonly #deps: ReadHorizonDeps;
  #raised = 0;
  /** By version, the wall time at which it takes effect. Roughly in the order of versions. */
  readonly #dueMs = new Map<number, number>();
  /** A lower bound of those times. */
  #firstDueMs = Number.POSITIVE_INFINITY;
  /** The newest version that is raised or due. */
  #newest = 0;

  constructor(deps: ReadHorizonDeps) {
    this.#deps = deps;
  }

  /** While false, the horizon is the committed version, whatever the time. */
  get mayBeAhead(): boolean {
    return this.#newest > this.#deps.log.committedIndex;
  }

  /** The version for a read of a range that begins now. */
  get version(): number {
    const { log, reader } = this.#deps;
    return this.mayBeAhead ? this.#versionAt(reader.wallMs) : log.committedIndex;
  }

  /** Makes the writes up to `version` take effect: now, or at the wall time `dueMs`. */
  raise(version: number, dueMs?: number): void {
    const { committedIndex } = this.#deps.log;
    if (version <= committedIndex) return;
    this.#newest = Math.max(this.#newest, version);
    if (dueMs === undefined) {
      this.#raised = Math.max(this.#raised, version);
      return;
    }
    for (const oldest of this.#dueMs.keys()) {
      if (oldest > committedIndex) break;
      this.#dueMs.delete(oldest);
    }
    this.#dueMs.set(version, Math.min(dueMs, this.#dueMs.get(version) ?? dueMs));
    this.#firstDueMs = Math.min(this.#firstDueMs, dueMs);
  }

  /**
   * Reads keys as of this call: one reading of the clock decides both the version and the expiries.
   * The read precedes the wait, so it needs no pin, and sees no write that is called meanwhile.
   */
  async read<T>(
    keys: readonly Uint8Array[],
    read: (version: number, hasExpired: HasExpired) => Promise<T>,
  ): Promise<T> {
    const { log, pending, reader } = this.#deps;
    const { wallMs } = reader;
    const hasExpired = reader.expiredBy(wallMs);
    let written = 0;
    for (const key of keys) written = Math.max(written, pending.newestVersion(key));
    const version = Math.min(written, this.#versionAt(wallMs));
    if (version <= log.committedIndex) return read(log.committedIndex, hasExpired);
    const result = read(version, hasExpired);
    result.catch(harmless('it is returned if the version is committed'));
    const readable = await this.whenReadable(version);
    return readable === version ? result : read(readable, hasExpired);
  }

  /**
   * Resolves with `version` when it is committed. Rejects with THEMIS_NOT_LEADER, because the next
   * leader knows the outcome. A log that fails or has no space still serves its committed version.
   */
  async whenReadable(version: number): Promise<number> {
    const { committer, log } = this.#deps;
    try {
      await committer.whenCommitted(version);
      return version;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_NOT_LEADER')) throw error;
      return Math.min(version, log.committedIndex);
    }
  }

  checkInvariants(): void {
    assert(this.#raised <= this.#newest, 'reads notice a raised horizon');
    for (const [version, dueMs] of this.#dueMs) {
      assert(version <= this.#newest && dueMs >= this.#firstDueMs, 'reads notice a due version');
    }
  }

  #versionAt(wallMs: number): number {
    const { log, committer } = this.#deps;
    // The log may keep writes whose callers got an error; no read waits for those.
    if (!committer.hasProposals) return log.committedIndex;
    if (wallMs >= this.#firstDueMs) this.#raiseDue(wallMs);
    // A change of leader rewinds the log, perhaps below a version that was raised.
    return Math.max(log.committedIndex, Math.min(this.#raised, log.proposedIndex));
  }

  #raiseDue(wallMs: number): void {
    this.#firstDueMs = Number.POSITIVE_INFINITY;
    for (const [version, dueMs] of this.#dueMs) {
      if (dueMs > wallMs) this.#firstDueMs = Math.min(this.#firstDueMs, dueMs);
      else {
        this.#raised = Math.max(this.#raised, version);
        this.#dueMs.delete(version);
      }
    }
  }
}
