/**
 * The options of `open` in one table, from which validation, the command line's flags and help,
 * and the documentation are made. `connect` has its own, in `connect-options.ts`.
 */
import { GiB, KiB, MiB } from '../base/index.ts';
import * as limits from './limits.ts';
import { threadsFor } from './memory.ts';
import { objectivesText } from './objectives-option.ts';
import { prefixesText, redundancyText } from './redundancy-option.ts';

/** The values that an option accepts. */
export type OptionRange =
  | { readonly kind: 'boolean' }
  | { readonly kind: 'text' }
  /** An encoding's name, or an object in the shape that abstract-level takes. */
  | { readonly kind: 'encoding' }
  /** The name of a sublevel; `a/b` is `b` within `a`. */
  | { readonly kind: 'sublevel' }
  /** Folders: a list, or one text with commas between them. */
  | { readonly kind: 'paths'; readonly max: number }
  /** See redundancy-option.ts. */
  | { readonly kind: 'redundancy' | 'redundancyByPrefix' }
  /** See objectives-option.ts. */
  | { readonly kind: 'objectives' }
  | { readonly kind: 'registry' | 'function' }
  | { readonly kind: 'choice'; readonly choices: readonly string[] }
  | {
      readonly kind: 'integer' | 'bytes';
      readonly min: number;
      readonly max: number;
      readonly multipleOf?: number;
      readonly powerOfTwo?: boolean;
      readonly oddOnly?: boolean;
    };

export type OptionValue = string | number | boolean | object;

export interface Option {
  readonly name: OptionName;
  readonly range: OptionRange;
  /** Null: absent unless given. */
  readonly default: OptionValue | null;
  /** One line. */
  readonly help: string;
}

const rows = {
  location: {
    range: { kind: 'text' },
    default: null,
    help: 'folder that holds the data',
  },
  replicas: {
    range: { kind: 'integer', min: 1, max: limits.nodesOfClusterMax, oddOnly: true },
    default: null,
    help: 'nodes in this process that each hold everything; absent: one log, no cluster',
  },
  shards: {
    range: { kind: 'integer', min: 1, max: limits.embeddedShardsMax },
    default: null,
    help: 'groups that keys are spread over, only with replicas (1 when absent)',
  },
  electionTimeoutMs: {
    range: { kind: 'integer', min: limits.heartbeatTimeoutMs, max: limits.adaptiveTimeoutMsMax },
    default: null,
    help: `least silence after which a leader is replaced (${limits.heartbeatTimeoutMs} when absent)`,
  },
  createIfMissing: {
    range: { kind: 'boolean' },
    default: true,
    help: 'create the folder when there is none',
  },
  errorIfExists: {
    range: { kind: 'boolean' },
    default: false,
    help: 'refuse a folder that holds a store already',
  },
  readOnly: {
    range: { kind: 'boolean' },
    default: false,
    help: 'read the folder without writing to it, as on a read-only disk',
  },
  shared: {
    range: { kind: 'boolean' },
    default: false,
    help: 'let several processes and worker threads open the folder; not with replicas',
  },
  attach: {
    range: { kind: 'boolean' },
    default: false,
    help: 'if another process has the folder open, use the store through that process',
  },
  keyEncoding: {
    range: { kind: 'encoding' },
    default: null,
    help: 'encoding of keys, as in abstract-level (utf8 when absent)',
  },
  valueEncoding: {
    range: { kind: 'encoding' },
    default: null,
    help: 'encoding of values, as in abstract-level (utf8 when absent)',
  },
  sublevel: {
    range: { kind: 'sublevel' },
    default: null,
    help: "keep all of the application's keys and leases in this sublevel",
  },
  passive: {
    range: { kind: 'boolean' },
    default: false,
    help: 'wait for open() instead of opening at the next tick, as in abstract-level',
  },
  durability: {
    range: { kind: 'choice', choices: ['sync', 'buffered'] },
    default: 'sync',
    help: `sync: written is on disk; buffered: a power cut may lose ${limits.bufferedSyncMs} ms`,
  },
  syncMode: {
    range: { kind: 'choice', choices: ['auto', 'direct', 'dsync', 'fdatasync'] },
    default: 'auto',
    help: 'how the log reaches the disk; auto takes the fastest that the file system knows',
  },
  inlineCommit: {
    range: { kind: 'boolean' },
    default: false,
    help: 'a lone writer commits on the event loop, which then waits for the disk',
  },
  kernel: {
    range: {
      kind: 'choice',
      choices: [
        'addon',
        'addon/vpclmulqdq',
        'addon/sse42',
        'addon/neon',
        'addon/scalar',
        'portable',
        'naive',
      ],
    },
    default: null,
    help: 'force one implementation of the checksums; absent takes the best',
  },
  coder: {
    range: {
      kind: 'choice',
      choices: [
        'addon',
        'addon/auto',
        'addon/gfni512',
        'addon/gfni256',
        'addon/avx512',
        'addon/avx2',
        'addon/ssse3',
        'addon/neon',
        'addon/scalar',
        'wasm',
        'portable',
        'naive',
      ],
    },
    default: null,
    help: 'force one implementation of the erasure coding; absent takes the best',
  },
  recovery: {
    range: { kind: 'choice', choices: ['refuse', 'accept-loss', 'unsafe-recover'] },
    default: 'refuse',
    help: 'refuse; damaged log: accept-loss cuts; lost majority: unsafe-recover goes on',
  },
  memoryBytes: {
    range: { kind: 'bytes', min: limits.runtimeBytes + limits.buffersBytesMin, max: 256 * GiB },
    default: null,
    help: 'memory budget of a node, or of a store with replicas (512 MiB when absent)',
  },
  cacheBytes: {
    range: { kind: 'bytes', min: 1 * MiB, max: 64 * GiB },
    default: limits.stateCacheBytes,
    help: 'memory for values and ranges that were read; a plain store may default to more',
  },
  compression: {
    range: { kind: 'boolean' },
    default: true,
    help: 'compress the data with Snappy; may change at any open',
  },
  computeThreads: {
    range: { kind: 'integer', min: 1, max: 64 },
    default: threadsFor(2),
    help: 'threads for snapshots, audits and other arithmetic',
  },
  segmentBytes: {
    range: { kind: 'bytes', min: 64 * KiB, max: 1 * GiB, multipleOf: 64 * KiB },
    default: null,
    help: 'most bytes of one file of the log (as the store was made, 64 MiB in a new one)',
  },
  ringBytes: {
    // The smallest power of two that holds the longest command wherever it wraps.
    range: { kind: 'bytes', min: 64 * MiB, max: 1 * GiB, powerOfTwo: true },
    default: limits.ringBytes,
    help: 'memory for writes that are not applied yet',
  },
  snapshotLogBytes: {
    range: { kind: 'bytes', min: 64 * KiB, max: 1024 * GiB },
    default: limits.snapshotLogBytes,
    help: 'log that is kept for watches, and the most between two snapshots',
  },
  snapshotSecondsMax: {
    range: { kind: 'integer', min: 0, max: 366 * 24 * 3_600 },
    default: 0,
    help: 'seconds after which an open snapshot, iterator or stream ends; 0: never',
  },
  devices: {
    range: { kind: 'paths', max: limits.devicesMax },
    default: null,
    help: 'folders for large values, best a drive each (six in the data folder when absent)',
  },
  spares: {
    range: { kind: 'paths', max: limits.devicesMax },
    default: null,
    help: 'empty folders that take the place of devices that fail',
  },
  redundancy: {
    range: { kind: 'redundancy' },
    default: null,
    help: 'of large values: data+parity, MIRROR:copies or NONE (4+2 in a new store)',
  },
  redundancyByPrefix: {
    range: { kind: 'redundancyByPrefix' },
    default: null,
    help: 'another redundancy for keys that begin so, such as logs/=MIRROR:3',
  },
  inlineBytesMax: {
    range: { kind: 'bytes', min: 0, max: limits.valueBytesMax },
    default: null,
    help: 'longest value in the log (64 KiB when absent, 1 MiB with replicas)',
  },
  blobMemoryBytes: {
    range: { kind: 'bytes', min: 2 * limits.blobSlotBytesMax, max: 2 * GiB, multipleOf: 64 * KiB },
    default: limits.blobMemoryBytes,
    help: 'memory for large values on their way to the devices',
  },
  scrubBytesPerSecond: {
    range: { kind: 'bytes', min: 64 * KiB, max: 64 * GiB },
    default: limits.scrubBytesPerSecond,
    help: 'how fast the scrub reads large values, and the audit the state, a second',
  },
  deviceThreads: {
    range: { kind: 'integer', min: 1, max: 64 },
    default: threadsFor(6),
    help: 'most threads that write to devices; they start when drives are slow or busy',
  },
  archive: {
    range: { kind: 'text' },
    default: null,
    help: 'folder or s3://bucket/prefix that gets all writes, for a restore to any second',
  },
  archiveKeyFile: {
    range: { kind: 'text' },
    default: null,
    help: 'file with the key that encrypts the archive, 32 bytes or more',
  },
  archiveRetentionSeconds: {
    range: { kind: 'integer', min: 10, max: 3_660 * 24 * 3_600 },
    default: null,
    help: `how far back the archive restores (when absent: as before, or ${limits.archiveRetentionSeconds}, a week)`,
  },
  restore: {
    range: { kind: 'choice', choices: ['never', 'if-missing'] },
    default: 'never',
    help: 'whether a folder without a store, or a new cluster, is restored from the archive',
  },
  metricsPort: {
    range: { kind: 'integer', min: 0, max: 65_535 },
    default: null,
    help: 'port that serves metrics over HTTP; 0 takes a free one, absent serves none',
  },
  metricsHost: {
    range: { kind: 'text' },
    default: '127.0.0.1',
    help: 'address that the metrics are served on',
  },
  registry: {
    range: { kind: 'registry' },
    default: null,
    help: 'registry of the application that gets the metrics while the store is open',
  },
  onEvent: {
    range: { kind: 'function' },
    default: null,
    help: 'called with each event: elections, clears, repairs',
  },
  tracing: {
    range: { kind: 'boolean' },
    default: false,
    help: 'make a span for each call, through @opentelemetry/api',
  },
  slo: {
    range: { kind: 'objectives' },
    default: null,
    help: 'objectives that differ from the defaults, such as availability=0.999',
  },
} as const satisfies Record<string, Omit<Option, 'name'>>;

export type OptionName = keyof typeof rows;

export type OptionWithoutDefault = {
  [Name in OptionName]: (typeof rows)[Name]['default'] extends null ? Name : never;
}[OptionName];

/** All options, in the order in which help shows them. */
export const optionTable: readonly Option[] = Object.freeze(
  (Object.keys(rows) as OptionName[]).map((name) => ({ name, ...rows[name] })),
);

/** The values that an option takes, in words. */
export function rangeText(range: OptionRange): string {
  switch (range.kind) {
    case 'boolean':
      return 'true or false';
    case 'text':
      return 'a string that is not empty';
    case 'sublevel':
      return 'a name of the ASCII characters # to ~ without a leading $, or several joined by /';
    case 'encoding':
      return 'the name of an encoding, or an encoding';
    case 'paths':
      return `a list of 1 to ${range.max} folders`;
    case 'redundancy':
      return redundancyText;
    case 'redundancyByPrefix':
      return prefixesText;
    case 'objectives':
      return objectivesText;
    case 'function':
      return 'a function';
    case 'registry':
      return 'a Registry of prom-client';
    case 'choice':
      return `one of ${range.choices.join(', ')}`;
    case 'integer':
    case 'bytes': {
      const text = range.kind === 'bytes' ? sizeText : String;
      const step =
        range.multipleOf === undefined ? '' : `, a multiple of ${text(range.multipleOf)}`;
      const power = range.powerOfTwo === true ? ', a power of two' : '';
      const odd = range.oddOnly === true ? ', odd' : '';
      return `${text(range.min)} to ${text(range.max)}${step}${power}${odd}`;
    }
  }
}

/** Exact: the largest unit that divides the number. */
export function sizeText(bytes: number): string {
  for (const [name, unit] of Object.entries({ GiB, MiB, KiB })) {
    if (bytes >= unit && bytes % unit === 0) return `${bytes / unit} ${name}`;
  }
  return `${bytes} bytes`;
}
