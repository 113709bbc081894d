/**
 * The options of the public API: validated once, defaults filled in, frozen. An option that is
 * unknown, of the wrong type or out of range throws THEMIS_CONFIG_INVALID, which names option,
 * value and range.
 */

import type { Transcoder } from 'abstract-level';
import { GiB, invalid, KiB, MiB, must, type ThemisEvent } from '../base/index.ts';
import { cacheBytesWithin } from './memory-plan.ts';
import { nearestWord } from './nearest.ts';
import { type Objectives, type ObjectivesInput, objectivesOf } from './objectives-option.ts';
import {
  type Option,
  type OptionName,
  type OptionRange,
  type OptionValue,
  type OptionWithoutDefault,
  optionTable,
  rangeText,
} from './option-table.ts';
import {
  type RedundancyInput,
  type RedundancyOption,
  redundancyByPrefixOf,
  redundancyOf,
} from './redundancy-option.ts';

/** Any type, as JSON.parse returns it. */
type Untyped = ReturnType<typeof JSON.parse>;

/** The name of an encoding, or an object that encodes and decodes. */
export type EncodingOption = string | Transcoder.PartialEncoding<Untyped>;

/** The part of prom-client's Registry that Themis calls. */
export interface MetricsRegistry {
  registerMetric(metric: never): void;
  getSingleMetric(name: string): unknown;
  removeSingleMetric(name: string): void;
}

function isRegistry(value: unknown): value is MetricsRegistry {
  const methods = ['registerMetric', 'getSingleMetric', 'removeSingleMetric'];
  return methods.every((name) => typeof Reflect.get(Object(value), name) === 'function');
}

/** Options of `open` and of `new Themis`. Ranges and defaults are in option-table.ts. */
export interface ThemisOptions {
  /** Encodings as in abstract-level; 'utf8' by default. */
  readonly keyEncoding?: EncodingOption | undefined;
  readonly valueEncoding?: EncodingOption | undefined;
  /**
   * Keeps the whole database in this sublevel of the store: keys, collections, queues, sagas and
   * leases. The program sees its own short names. `a/b` is the sublevel `b` of `a`.
   */
  readonly sublevel?: string | undefined;
  /**
   * 1, 3 or 5: a cluster in this process, in the folders `node-1`, `node-2`, ... of the data
   * folder. A minority of them may be lost. Absent: one log and no cluster.
   */
  readonly replicas?: number | undefined;
  /** Groups that the keys of a cluster are spread over. Default 1; only with `replicas`. */
  readonly shards?: number | undefined;
  /**
   * The least silence after which a leader is replaced, in milliseconds. Delays raise it, up to
   * 4,000. Default 250; only for a node, or with `replicas`.
   */
  readonly electionTimeoutMs?: number | undefined;
  /** Create the folder when there is none. Default true. */
  readonly createIfMissing?: boolean | undefined;
  /** Refuse a folder that holds a store already. Default false. */
  readonly errorIfExists?: boolean | undefined;
  /**
   * Open without writing to the folder: for read-only disks and folders. Writes are refused with
   * THEMIS_READ_ONLY. Default false.
   */
  readonly readOnly?: boolean | undefined;
  /**
   * Lets any number of processes and worker threads open the folder, each with this option. One
   * owns the store, and another takes over when it ends. Not with `replicas`. Default false.
   */
  readonly shared?: boolean | undefined;
  /**
   * For scripts: if another process has the folder open, use the store through that process, until
   * it closes. Otherwise open the folder, also without its `archive`. Not with `shared`.
   * Default false.
   */
  readonly attach?: boolean | undefined;
  /** Wait for `open()` instead of opening at the next tick. Default false. */
  readonly passive?: boolean | undefined;
  /**
   * `sync` (default): acknowledged means on disk. `buffered`: written to the system at once and to
   * the disk every 100 ms; a power cut may lose the end, a killed process nothing.
   */
  readonly durability?: 'sync' | 'buffered' | undefined;
  /** How the log reaches the disk. Default `auto`: the fastest that the file system supports. */
  readonly syncMode?: 'auto' | 'direct' | 'dsync' | 'fdatasync' | undefined;
  /**
   * A lone writer's commits are written and synced on the event loop, as in SQLite: they are faster
   * and as durable, but the process waits for the disk. Not with `replicas`. Default false.
   */
  readonly inlineCommit?: boolean | undefined;
  /** Forces an implementation of the checksums, such as `portable` or `addon/sse42`. */
  readonly kernel?: string | undefined;
  /** Forces an implementation of the erasure coding, such as `wasm` or `addon/avx2`. */
  readonly coder?: string | undefined;
  /**
   * For damaged log records that have no other copy: `refuse` (default) to open, or `accept-loss`:
   * truncate the log there and move the rest to the folder `aside`. It also discards damaged keys
   * that no replica has. With replicas,
   * `unsafe-recover`: after the permanent loss of a majority of the nodes, continue from the
   * remaining ones. Writes that only the lost nodes had are gone, and `health` reports that.
   */
  readonly recovery?: 'refuse' | 'accept-loss' | 'unsafe-recover' | undefined;
  /**
   * Memory of a node, or of a store with replicas, in bytes: its buffers and caches are sized to
   * fit. Default 512 MiB, or three quarters of a smaller container.
   */
  readonly memoryBytes?: number | undefined;
  /**
   * Memory for values and short ranges that were read, in bytes. Default 64 MiB. Without it, the
   * plain stores of a process share a 32nd of the memory if that is more, up to 1 GiB.
   */
  readonly cacheBytes?: number | undefined;
  /** Compresses the state and large values with Snappy. It may change at any open. Default true. */
  readonly compression?: boolean | undefined;
  /** Threads for snapshots and audits. Default 2. */
  readonly computeThreads?: number | undefined;
  /**
   * Most bytes of one file of the log; a multiple of 64 KiB. A file exceeds 16 MiB only for a write
   * that needs it. Default: the size that the store was created with, 64 MiB for a new one.
   */
  readonly segmentBytes?: number | undefined;
  /** Memory for writes that are not applied yet, in bytes; a power of two. Default 64 MiB. */
  readonly ringBytes?: number | undefined;
  /**
   * Bytes of log that are kept for watches, and the most between two snapshots unless a 64th of the
   * state is more. Default 1 GiB.
   */
  readonly snapshotLogBytes?: number | undefined;
  /**
   * Seconds after which an open snapshot, iterator or stream ends with THEMIS_SNAPSHOT_EXPIRED, so
   * that a leaked one does not keep replaced values on disk. Default 0: never.
   */
  readonly snapshotSecondsMax?: number | undefined;
  /** Folders for large values, each on a drive of its own. Default: six inside the data folder. */
  readonly devices?: readonly string[] | undefined;
  /** Empty folders that take the place of devices that fail. */
  readonly spares?: readonly string[] | undefined;
  /**
   * How many fragments of a large value may be lost. Default: the setting of the last open,
   * initially `4+2`, which survives the loss of any two of six devices. A store with `replicas`
   * remembers neither this nor the next option.
   */
  readonly redundancy?: RedundancyInput | undefined;
  /** Overrides `redundancy` for keys with these prefixes. Default: as at the last open. */
  readonly redundancyByPrefix?: Readonly<Record<string, RedundancyInput>> | undefined;
  /**
   * Values up to this size travel in the log, larger ones go to the devices. Default 64 KiB, or
   * 1 MiB with `replicas`.
   */
  readonly inlineBytesMax?: number | undefined;
  /** Memory for large values on their way to the devices, in bytes. Default 64 MiB. */
  readonly blobMemoryBytes?: number | undefined;
  /** Bytes a second at which large values, and the state, are verified again. Default 10 MiB. */
  readonly scrubBytesPerSecond?: number | undefined;
  /** Most threads that write to devices. Default 6. */
  readonly deviceThreads?: number | undefined;
  /** A folder or `s3://bucket/prefix` that all writes are shipped to. Default: none. */
  readonly archive?: string | undefined;
  /** A file with 32 bytes or more, which encrypts the archive. Default: no encryption. */
  readonly archiveKeyFile?: string | undefined;
  /** How far back the archive can restore, in seconds. Default: as before, or a week. */
  readonly archiveRetentionSeconds?: number | undefined;
  /**
   * With `if-missing`, a folder without a store, or a new cluster, is restored from `archive`, and
   * takes it over. If the archive is new, so is the store. Default `never`.
   */
  readonly restore?: 'never' | 'if-missing' | undefined;
  /** Port that serves metrics; 0 takes a free one. Default: none is served. */
  readonly metricsPort?: number | undefined;
  /** Address that the metrics are served on. Default 127.0.0.1. */
  readonly metricsHost?: string | undefined;
  /** A prom-client Registry that has the store's metrics while it is open. */
  readonly registry?: MetricsRegistry | undefined;
  /** Called with each event of the store, for the application's log. */
  readonly onEvent?: ((event: ThemisEvent) => void) | undefined;
  /** Makes a span for each call, through @opentelemetry/api. Default false. */
  readonly tracing?: boolean | undefined;
  /** Objectives that differ from the defaults. */
  readonly slo?: ObjectivesInput | undefined;
}

/** Options whose absence means something; all others have a default. */
type Optional = Exclude<OptionWithoutDefault, 'location' | keyof Shaped> | 'cacheBytes';

/** Options whose values are normalized. */
interface Shaped {
  readonly slo?: Objectives;
  readonly redundancy?: RedundancyOption;
  readonly redundancyByPrefix?: Readonly<Record<string, RedundancyOption>>;
}

/** All options, checked and frozen. */
export type ValidatedOptions = { readonly location: string } & {
  readonly [K in Exclude<keyof ThemisOptions, Optional | keyof Shaped>]-?: NonNullable<
    ThemisOptions[K]
  >;
} & Pick<ThemisOptions, Optional> &
  Shaped;

/** Checks the options of one `open`; fills in the defaults. Throws THEMIS_CONFIG_INVALID. */
export function validateOptions(location: string, options: ThemisOptions = {}): ValidatedOptions {
  const given: Readonly<Record<string, unknown>> = { ...options, location };
  refuseUnknown(given);
  const values: Partial<Record<OptionName, OptionValue>> = {};
  for (const option of optionTable) {
    const raw = given[option.name];
    const value = raw === undefined ? option.default : checked(option, raw);
    if (value !== null) values[option.name] = value;
  }
  if (values.location === undefined) {
    throw invalid(`location is missing: give the folder that holds the data.`);
  }
  // Its default depends on the kind of store, which the folder may decide.
  if (given['cacheBytes'] === undefined) delete values.cacheBytes;
  if (typeof values.memoryBytes === 'number') {
    const cacheBytes = values.cacheBytes === undefined ? undefined : Number(values.cacheBytes);
    values.cacheBytes = cacheWithin(values.memoryBytes, cacheBytes);
  }
  // The table has checked every value; the types are those of its rows.
  return Object.freeze(values) as ValidatedOptions;
}

function cacheWithin(memoryBytes: number, given: number | undefined): number {
  const usual = cacheBytesWithin(memoryBytes);
  if (given === undefined || given <= 3 * usual) return given ?? usual;
  const advice = `raise memoryBytes, or give at most ${Math.floor((3 * usual) / MiB)} MiB`;
  throw invalid(`cacheBytes is ${given}, which does not fit into memoryBytes; ${advice}.`);
}

/** Options of Level and lmdb-js, with their names here. */
const levelOptions: ReadonlyMap<string, string> = new Map([
  ['cacheSize', 'cacheBytes'],
  ['encoding', 'valueEncoding'],
  ['noSync', 'durability'],
]);

const optionNames: readonly string[] = optionTable.map((option) => option.name);

/** The option that a name is, or probably stands for; null for none. */
export function optionMeantBy(name: string): string | null {
  if (optionNames.includes(name)) return name;
  return levelOptions.get(name) ?? nearestWord(name, optionNames);
}

function refuseUnknown(given: Readonly<Record<string, unknown>>): void {
  for (const key of Object.keys(given)) {
    const meant = optionMeantBy(key);
    if (meant === key) continue;
    const advice =
      meant === null
        ? 'Leave it out; docs/reference/OPTIONS.md lists the options.'
        : `Did you mean ${meant}?`;
    throw invalid(`${key}, given in the options, is not an option. ${advice}`);
  }
}

/** The value, converted from text where it came as one. */
function checked(option: Option, raw: unknown): OptionValue {
  const value = accepted(option.range, raw);
  if (value !== null) return value;
  const shown = typeof raw === 'string' ? JSON.stringify(raw) : String(raw);
  throw invalid(`${option.name} is ${shown}; it must be ${rangeText(option.range)}.`);
}

/** Null for a value of another type, or out of range. */
function accepted(range: OptionRange, raw: unknown): OptionValue | null {
  switch (range.kind) {
    case 'boolean':
      if (typeof raw === 'boolean') return raw;
      return raw === 'true' ? true : raw === 'false' ? false : null;
    case 'integer':
    case 'bytes': {
      const value = typeof raw === 'string' ? numberOf(raw, range.kind === 'bytes') : raw;
      if (typeof value !== 'number' || !Number.isSafeInteger(value)) return null;
      const power = range.powerOfTwo !== true || Number.isInteger(Math.log2(value));
      const whole = value % (range.multipleOf ?? 1) === 0;
      const odd = range.oddOnly !== true || value % 2 === 1;
      return value >= range.min && value <= range.max && whole && power && odd ? value : null;
    }
    case 'encoding':
      return typeof raw === 'object' ? raw : accepted({ kind: 'text' }, raw);
    case 'text':
      return typeof raw === 'string' && raw !== '' ? raw : null;
    case 'sublevel':
      return typeof raw === 'string' && raw.split('/').every(isSublevelName) ? raw : null;
    case 'choice':
      return range.choices.find((choice) => choice === raw) ?? null;
    case 'paths':
      return pathsOf(raw, range.max);
    case 'redundancy':
      return redundancyOf(raw);
    case 'redundancyByPrefix':
      return redundancyByPrefixOf(raw);
    case 'objectives':
      return objectivesOf(raw);
    case 'function':
      return typeof raw === 'function' ? raw : null;
    case 'registry':
      return isRegistry(raw) ? raw : null;
  }
}

/** Names that begin with $ belong to collections and queues. */
function isSublevelName(name: string): boolean {
  return /^[#%-~][#-~]*$/.test(name);
}

const units: Readonly<Record<string, number>> = { '': 1, KiB, MiB, GiB };

/** Digits, for bytes with a unit; null for anything else. */
function numberOf(text: string, bytes: boolean): number | null {
  const [, digits, unit = ''] = /^(\d+) ?(KiB|MiB|GiB|)$/.exec(text.trim()) ?? [];
  if (digits === undefined || (unit !== '' && !bytes)) return null;
  return Number(digits) * must(units[unit], 'the unit matched');
}

/** One to `max` folders, each named once; null for anything else. */
function pathsOf(raw: unknown, max: number): readonly string[] | null {
  const list: unknown = typeof raw === 'string' ? raw.split(',') : raw;
  if (!Array.isArray(list) || list.length === 0 || list.length > max) return null;
  const paths = list.filter((path): path is string => typeof path === 'string' && path !== '');
  const isWhole = paths.length === list.length && new Set(paths).size === paths.length;
  return isWhole ? Object.freeze(paths) : null;
}

/** Throws THEMIS_CONFIG_INVALID if the options of a cluster's store, node or client ask for it. */
export function refuseInlineCommit(options: object): void {
  if (Reflect.get(options, 'inlineCommit') !== true) return;
  const why = 'a commit waits for a majority of replicas, which a blocked event loop would delay';
  throw invalid(`inlineCommit is only for a store without replicas: in a cluster ${why}.`);
}

/** The options that a node accepts; the cluster decides the others. */
export const nodeOptionNames = [
  'electionTimeoutMs',
  'syncMode',
  'kernel',
  'memoryBytes',
  'cacheBytes',
  'compression',
  'computeThreads',
  'segmentBytes',
  'ringBytes',
  'snapshotLogBytes',
  'snapshotSecondsMax',
  'archive',
  'archiveKeyFile',
  'archiveRetentionSeconds',
  'restore',
  'recovery',
  'slo',
] as const satisfies readonly (keyof ThemisOptions)[];
