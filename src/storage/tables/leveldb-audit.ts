/**
 * An audit of a LevelDB folder: of every byte that LevelDB would use, or of all but its tables.
 *
 * classic-level does not offer LevelDB's `paranoid_checks` and `verify_checksums`, so LevelDB
 * itself would serve corrupt blocks, and would skip damaged records of its logs silently. Through
 * the addon it refuses both, and could then not be opened.
 *
 *   CURRENT         names the MANIFEST                             exact form
 *   MANIFEST-n      which tables and logs are live                leveldb-log.ts, -version.ts
 *   n.log           writes that are in no table yet                leveldb-log.ts
 *   n.ldb, n.sst    sorted tables                                  leveldb-table.ts
 *
 * Not checked, because LevelDB does not use them and removes most of them: LOG, LOG.old, LOCK,
 * *.dbtmp, other MANIFESTs, tables that no edit names, logs below the log number.
 *
 * A process that exits while writing leaves the newest log and the MANIFEST `torn`, which LevelDB
 * handles. A power cut can also take the end of an older log, or all of it, and leave the newer
 * one: LevelDB would open without the writes in between, so that is damage (leveldb-sequence.ts).
 * An audit cannot detect a newest log that lost whole records at its end. The applied index in the
 * state shows how far the rest reaches.
 */
import { codeOf, type FileRepairListener, messageOf } from '../../runtime/base/index.ts';
import { type FileHandle, type FileSystem, withFile } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { checkLog, type LogFileVerdict } from './leveldb-log.ts';
import { WriteSequence } from './leveldb-sequence.ts';
import { checkTable } from './leveldb-table.ts';
import { type FolderTables, folderTables, manifestName } from './leveldb-unused.ts';
import { LevelDbVersion } from './leveldb-version.ts';

export type AuditResult =
  | { readonly kind: 'absent' }
  | { readonly kind: 'sound'; readonly files: number; readonly bytes: number }
  | {
      readonly kind: 'damaged';
      /** Name in the folder. */
      readonly file: string;
      readonly offset: number;
      readonly why: string;
      /** The disk has failed to read the file, which may pass. */
      readonly isUnreadable?: boolean;
    };

export interface AuditOptions {
  /** Skips the tables, which the caller then checks (state-check.ts). */
  readonly skipsTables?: boolean;
  /** Receives the tables of a sound MANIFEST, which the caller then need not read again. */
  readonly onTables?: (tables: FolderTables) => void;
}

type AuditDamage = Extract<AuditResult, { kind: 'damaged' }>;

/** The live files according to the MANIFEST. */
interface Live {
  readonly kind: 'live';
  /** Changes with every edit. */
  readonly stamp: string;
  /** Ascending; the last one is the newest. */
  readonly logs: readonly string[];
  /** Sequence number of the newest write that the MANIFEST records. */
  readonly lastSequence: number;
  /** Bytes by name. */
  readonly tables: ReadonlyMap<string, number>;
  readonly listed: FolderTables;
}

/**
 * The folder may be in use. Blocks its thread: meant for a compute thread. Throws the system's
 * errors other than EIO, which it reports like damage.
 */
export function auditLevelDb(
  fs: FileSystem,
  directory: string,
  kernel: Kernel,
  options: AuditOptions = {},
): AuditResult {
  const audit = new Audit(fs, directory, kernel);
  if (!audit.present()) return { kind: 'absent' };
  const start = audit.live();
  if (start.kind === 'damaged') return start;
  options.onTables?.(start.listed);
  const gap = audit.settled(start, (live) => audit.logs(live));
  if (gap !== null) return gap;
  for (const name of options.skipsTables === true ? [] : start.tables.keys()) {
    const found = audit.settled(start, (live) => audit.table(name, live));
    if (found !== null) return found;
  }
  return audit.sum();
}

/**
 * Audits a folder that is closed. A log that is damaged or has a gap is cut there, and newer logs
 * are removed. The rest is an older state without a gap, and the engine's own log has the later
 * writes. This spares a rebuild after a power cut.
 */
export function repairLevelDb(
  fs: FileSystem,
  directory: string,
  kernel: Kernel,
  options?: AuditOptions & { readonly repaired?: FileRepairListener | undefined },
): AuditResult {
  const found = auditLevelDb(fs, directory, kernel, options);
  if (found.kind !== 'damaged' || found.isUnreadable || !cutLogs(fs, directory, found))
    return found;
  const what = `it was cut at offset ${found.offset} (${found.why}); the log has the later writes`;
  options?.repaired?.({ kind: 'crash', path: `${directory}/${found.file}`, what });
  return auditLevelDb(fs, directory, kernel, options);
}

/** Cuts the logs at the damage. False when the damage is not in a log, or the log is missing. */
function cutLogs(fs: FileSystem, directory: string, { file, offset }: AuditDamage): boolean {
  const names = fs.list(directory).filter((name) => isLog(name));
  if (!names.includes(file)) return false;
  // Newest first: a crash in between leaves a gap at the same place.
  for (const name of names.sort((a, b) => numberOf(b) - numberOf(a))) {
    if (numberOf(name) > numberOf(file)) fs.unlink(`${directory}/${name}`);
  }
  withFile(fs, `${directory}/${file}`, { access: 'read-write' }, (log) => {
    log.truncate(offset);
  });
  return true;
}

function isLog(name: string): boolean {
  return /^\d+\.log$/.test(name);
}

function numberOf(name: string): number {
  return Number.parseInt(name, 10);
}

class Audit {
  readonly #fs: FileSystem;
  readonly #directory: string;
  readonly #kernel: Kernel;
  readonly #files = new Set<string>();
  #bytes = 0;

  constructor(fs: FileSystem, directory: string, kernel: Kernel) {
    this.#fs = fs;
    this.#directory = directory;
    this.#kernel = kernel;
  }

  /** False for a new database that has no CURRENT, logs or tables yet. */
  present(): boolean {
    if (this.#fs.stat(this.#directory) === null) return false;
    if (this.#fs.stat(`${this.#directory}/CURRENT`) !== null) return true;
    return this.#fs.list(this.#directory).some((name) => /^\d+\.(log|ldb|sst)$/.test(name));
  }

  sum(): AuditResult {
    return { kind: 'sound', files: this.#files.size, bytes: this.#bytes };
  }

  /**
   * Repeats a check that found damage until the MANIFEST stays unchanged during it. The folder may
   * be in use: LevelDB removes a file only after recording that in the MANIFEST.
   */
  settled(start: Live, check: (live: Live) => AuditDamage | null): AuditDamage | null {
    let live = start;
    for (;;) {
      const found = check(live);
      if (found === null || this.#stamp() === live.stamp) return found;
      const now = this.live();
      if (now.kind === 'damaged') return now;
      live = now;
    }
  }

  /** The files that are live now. */
  live(): Live | AuditDamage {
    for (;;) {
      const stamp = this.#stamp();
      const live = this.#live(stamp);
      if (live.kind === 'live' || this.#stamp() === stamp) return live;
    }
  }

  /** Differs after every edit: CURRENT, and the length of the MANIFEST that it names. */
  #stamp(): string {
    const current = this.#current();
    if (current.kind === 'damaged') return current.why;
    const bytes = this.#fs.stat(`${this.#directory}/${current.manifest}`)?.bytes;
    return `${current.manifest} ${bytes}`;
  }

  /** Reads CURRENT and the MANIFEST that it names. */
  #live(stamp: string): Live | AuditDamage {
    const current = this.#current();
    if (current.kind === 'damaged') return current;
    const { manifest } = current;
    this.#count('CURRENT', manifest.length + 1);
    const version = new LevelDbVersion();
    let why: string | null = null;
    const verdict = this.#check(manifest, (file) =>
      checkLog(file, this.#kernel, (record) => {
        why ??= version.apply(record);
      }),
    );
    if (verdict.kind === 'damaged') return { ...verdict, file: manifest };
    why ??= version.missing();
    if (why !== null) return damageIn(manifest, 0, why);
    return this.#alive(stamp, version);
  }

  /** Checks the logs as LevelDB replays them, one after the other. */
  logs({ logs, lastSequence }: Live): AuditDamage | null {
    const sequence = new WriteSequence(lastSequence);
    /** Set at the first empty or torn log: no newer log may have records. */
    let end: AuditDamage | null = null;
    for (const file of logs) {
      let found: AuditDamage | null = null;
      let records = 0;
      const verdict = this.#check(file, (handle) =>
        checkLog(handle, this.#kernel, (record, offset) => {
          records++;
          const why = sequence.read(record);
          found ??= end ?? (why === null ? null : damageIn(file, offset, why));
        }),
      );
      if (found !== null) return found;
      if (verdict.kind === 'damaged') return { ...verdict, file };
      if (verdict.kind === 'sound' && records > 0) continue;
      const offset = verdict.kind === 'torn' ? verdict.offset : 0;
      end ??= damageIn(file, offset, 'writes are missing, and a newer log has some');
    }
    return null;
  }

  /** Checks one table; null when it is sound, or not live. */
  table(name: string, live: Live): AuditDamage | null {
    const bytes = live.tables.get(name);
    if (bytes === undefined) return null;
    const size = this.#fs.stat(`${this.#directory}/${name}`)?.bytes;
    if (size !== undefined && size < bytes) {
      return damageIn(name, size, `it has ${size} bytes and should have ${bytes}`);
    }
    const table = { number: Number.parseInt(name, 10), bytes };
    const verdict = this.#check(name, (file) => checkTable(file, this.#kernel, table));
    return verdict.kind === 'damaged' ? { ...verdict, file: name } : null;
  }

  #current(): { readonly kind: 'current'; readonly manifest: string } | AuditDamage {
    try {
      const manifest = manifestName(this.#fs, this.#directory);
      if (manifest !== undefined) return { kind: 'current', manifest };
      return damageIn('CURRENT', 0, 'it names no MANIFEST');
    } catch (error) {
      return { kind: 'damaged', file: 'CURRENT', offset: 0, ...lossOf(error) };
    }
  }

  #alive(stamp: string, version: LevelDbVersion): Live | AuditDamage {
    const names = this.#fs.list(this.#directory);
    const least = version.logNumber ?? 0;
    const logs = names
      .flatMap((name) => (isLog(name) ? [{ name, number: numberOf(name) }] : []))
      .filter(({ number }) => number >= least || number === version.previousLog)
      .sort((a, b) => a.number - b.number);
    // LevelDB creates a log before an edit names it, but silently ignores a missing log.
    if (least > 0 && !logs.some(({ number }) => number === least)) {
      return damageIn(`${String(least).padStart(6, '0')}.log`, 0, 'it is missing');
    }
    const present = new Set(names);
    const tables = new Map<string, number>();
    for (const { number, bytes } of version.liveTables) {
      const stem = String(number).padStart(6, '0');
      tables.set(present.has(`${stem}.sst`) ? `${stem}.sst` : `${stem}.ldb`, bytes);
    }
    const lastSequence = version.lastSequence ?? 0;
    const listed = folderTables(this.#directory, version, names);
    const logNames = logs.map(({ name }) => name);
    return { kind: 'live', stamp, logs: logNames, lastSequence, tables, listed };
  }

  /** Runs a check over an open file; a file that is missing or unreadable is damaged. */
  #check(name: string, check: (file: FileHandle) => LogFileVerdict): LogFileVerdict {
    try {
      return withFile(this.#fs, `${this.#directory}/${name}`, { access: 'read' }, (file) => {
        this.#count(name, file.size());
        return check(file);
      });
    } catch (error) {
      return { kind: 'damaged', offset: 0, ...lossOf(error) };
    }
  }

  #count(name: string, bytes: number): void {
    this.#files.add(name);
    this.#bytes += bytes;
  }
}

function damageIn(file: string, offset: number, why: string): AuditDamage {
  return { kind: 'damaged', file, offset, why };
}

/** Why a required file cannot be read; rethrows errors that do not concern the file. */
function lossOf(error: unknown): Pick<AuditDamage, 'why' | 'isUnreadable'> {
  if (codeOf(error) === 'ENOENT') return { why: 'it is missing' };
  if (codeOf(error) !== 'EIO') throw error;
  return { why: `the disk cannot read it: ${messageOf(error)}`, isUnreadable: true };
}
