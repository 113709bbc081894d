/**
 * The audit log: a line of JSON for each administrative call, and for refusals of other calls.
 *
 *   {"time":"2026-06-01T12:00:00.000Z","who":"client ops of shop","from":"10.0.0.7:51022",
 *    "what":"store/removeDevice","outcome":"OK"}
 *
 * A full file becomes `audit.log.1`, and the one that had this name `audit.log.2`. Text that comes
 * from peers cannot end a line or control a terminal.
 */
import { escapedCharacter, messageOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type BackgroundFiles, type Clock, unlessRejected } from '../../runtime/io/index.ts';

export interface AuditEntry {
  readonly who: string;
  /** host:port */
  readonly from: string;
  readonly what: string;
  /** The request of a gRPC call. Absent if the caller lacks the role, since it is never decoded. */
  readonly request?: unknown;
  /** The name of gRPC's status: `OK`, `PERMISSION_DENIED`, ... */
  readonly outcome: string;
  /** The entry stands for this many refusals that have no line of their own. */
  readonly count?: number;
}

export interface AuditLogOptions {
  readonly path: string;
  readonly files: BackgroundFiles;
  readonly clock: Clock;
}

/** Characters that JSON does not escape: terminal controls and bidirectional text controls. */
const unsafe = /[\u007f-\u009f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]/g;

export class AuditLog {
  readonly #options: AuditLogOptions;
  #waiting: string[] = [];
  #writing: Promise<void> | null = null;
  /** By caller and call: the refusals since `#refusalsSinceMs`, and the newest of them. */
  readonly #refusals = new Map<string, { readonly entry: AuditEntry; readonly count: number }>();
  #refusalsSinceMs = Number.NEGATIVE_INFINITY;
  #lost = 0;
  /** Why the latest entries were lost. */
  #failure = '';
  /** An append failed, perhaps within a line. */
  #isTorn = false;
  /** Why the rotation of a full file failed, or null. */
  #unmoved: string | null = null;

  constructor(options: AuditLogOptions) {
    this.#options = options;
  }

  /** Returns at once; `flush` waits for the disk. */
  record(entry: AuditEntry): void {
    if (this.#waiting.length >= limits.auditEntriesWaitingMax) {
      this.#lost += 1;
      return;
    }
    const time = new Date(this.#options.clock.wallMs()).toISOString();
    const cut = (_: string, value: unknown): unknown => {
      return typeof value === 'string' ? value.slice(0, limits.auditTextMax) : value;
    };
    const json = JSON.stringify({ time, ...entry }, cut);
    this.#waiting.push(`${json.replace(unsafe, escapedCharacter)}\n`);
    this.#writing ??= this.#write();
  }

  /** Like `record`, but sums up repeats: a client in a loop must not rotate other entries away. */
  recordRefusal(entry: AuditEntry): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isOver = nowMs - this.#refusalsSinceMs >= limits.auditRefusalsMs;
    if (isOver || this.#refusals.size >= limits.auditRefusedPairsMax) {
      this.#sumUpRefusals();
      this.#refusalsSinceMs = nowMs;
    }
    const pair = `${entry.who} ${entry.what}`;
    const count = (this.#refusals.get(pair)?.count ?? 0) + 1;
    this.#refusals.set(pair, { entry, count });
    if (count <= limits.auditRefusalsMax) this.record(entry);
  }

  #sumUpRefusals(): void {
    for (const { entry, count } of this.#refusals.values()) {
      const unlisted = count - limits.auditRefusalsMax;
      if (unlisted > 0) this.record({ ...entry, count: unlisted });
    }
    this.#refusals.clear();
  }

  /** Problems for the health report; empty while every entry was written. */
  findings(): string[] {
    const { path } = this.#options;
    const findings: string[] = [];
    if (this.#lost > 0) {
      const count = this.#lost === 1 ? '1 entry' : `${this.#lost} entries`;
      findings.push(`Lost ${count} of ${path}${this.#failure}; check its disk.`);
    }
    if (this.#unmoved !== null) {
      findings.push(`${path} is full and grows: it cannot be renamed (${this.#unmoved}).`);
    }
    return findings;
  }

  async flush(): Promise<void> {
    this.#sumUpRefusals();
    while (this.#writing !== null) await this.#writing;
  }

  async #write(): Promise<void> {
    // Entries of the same tick are written together.
    await null;
    while (this.#waiting.length > 0) {
      const lines = this.#waiting;
      this.#waiting = [];
      const { path, files } = this.#options;
      let length = 0;
      try {
        length = await files.append(path, Buffer.from((this.#isTorn ? '\n' : '') + lines.join('')));
        this.#isTorn = false;
      } catch (error) {
        this.#isTorn = true;
        this.#lost += lines.length;
        this.#failure = ` (${messageOf(error)})`;
      }
      if (length >= limits.auditFileBytes) await this.#rotate();
    }
    // Cleared in the same tick as the last check, so that a later entry starts a new write.
    this.#writing = null;
  }

  /** If the rename fails, entries keep going to the full file and the next write retries. */
  async #rotate(): Promise<void> {
    this.#unmoved = await this.#moveOn(0).then(() => null, messageOf);
  }

  /**
   * Renames a file to the next number. Older files move only if that name is taken, so none is
   * dropped needlessly.
   */
  async #moveOn(number: number): Promise<void> {
    const { files } = this.#options;
    const next = this.#pathOf(number + 1);
    if (number + 1 < limits.auditFilesKept && (await this.#isThere(next))) {
      await this.#moveOn(number + 1);
    }
    await files.rename(this.#pathOf(number), next);
  }

  #pathOf(number: number): string {
    const { path } = this.#options;
    return number === 0 ? path : `${path}.${number}`;
  }

  /** Tests for existence by renaming a file to itself, which changes nothing. */
  async #isThere(path: string): Promise<boolean> {
    return (await unlessRejected(this.#options.files.rename(path, path), 'ENOENT')) !== null;
  }
}
