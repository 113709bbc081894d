/** The size and form of a run, and its counts. Both pass between processes as JSON. */
import type { TableSizes } from '../fixtures/tiny-tables.ts';

/** `portable` is a plain store without the addon; `nodes` is a client of three nodes. */
export const forms = ['plain', 'portable', 'replicas', 'nodes'] as const;
export type Form = (typeof forms)[number];

export interface Plan {
  readonly form: Form;
  /** Decides every call. The timing of threads, and so of compactions, differs in each run. */
  readonly seed: number;
  /** Bytes of keys and values to write. */
  readonly bytes: number;
  readonly keys: number;
  /** About the mean length of a value. */
  readonly valueBytes: number;
  /** Most keys of one batch or read. */
  readonly keysPerCall: number;
  /** Factor of the share of writes among the calls. */
  readonly writeWeight: number;
  /** Lives of the store: each begins with an open, and ends with a close or a kill. */
  readonly lives: number;
  /** Null for the real sizes. With others, `deepen` runs after the first life. */
  readonly tables: TableSizes | null;
}

const liveBytesMax = 1e9;

/** A run at the real sizes, which overwrites its data at least five times. */
export function realPlan(form: Form, seed: number, bytes: number): Plan {
  const valueBytes = 3_000;
  const keys = Math.ceil(Math.min(bytes / 5, liveBytesMax) / valueBytes);
  // A life must be long enough to compact under its iterators, and each costs a backup or more.
  const lives = Math.min(24, 4 + Math.floor(bytes / 5e8));
  const fixed = { keysPerCall: 300, writeWeight: 6, tables: null };
  return { form, seed, bytes, keys, valueBytes, lives, ...fixed };
}

export function newCounts() {
  return {
    bytes: 0,
    /** Compared results: a key of a point read, an entry of a scan, or the end of a scan. */
    reads: 0,
    /** Point reads that the store's cache of values did not answer. */
    cacheMisses: 0,
    closes: 0,
    kills: 0,
    backups: 0,
    /** LevelDB's merges, by the level that they wrote. Flushes and moves of tables do not count. */
    compactions: [0, 0, 0, 0, 0, 0, 0],
  };
}

export type Counts = ReturnType<typeof newCounts>;

export function compactionsOf(counts: Counts): number {
  return counts.compactions.reduce((sum, count) => sum + count);
}

export function countsText(counts: Counts): string {
  const { bytes, reads, cacheMisses, closes, kills, backups, compactions } = counts;
  return [
    `${(bytes / 1e6).toFixed(0)} MB written`,
    `${reads} reads compared (${cacheMisses} cache misses)`,
    `${compactionsOf(counts)} compactions (into levels 1 to 6: ${compactions.slice(1).join(' ')})`,
    `${closes} closes, ${kills} kills, ${backups} backups`,
  ].join(', ');
}
