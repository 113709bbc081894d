/**
 * Options of `themis bench [suite]`: types, defaults and limits in one place. The same names work
 * as command-line flags (`--value-bytes 100,1024`).
 */
import { parseArgs } from 'node:util';
import { messageOf, ThemisError } from '../src/runtime/base/index.ts';
import type { ClusterOptions } from './cluster/index.ts';
import type { RecoverySuiteOptions } from './recovery/index.ts';

export const suiteNames = [
  'overview',
  'wal',
  'kv',
  'defaults',
  'service',
  'metering',
  'blob',
  'erasure',
  'consensus',
  'recovery',
  'cost',
  'size',
  'soak',
  'rpc',
  'cluster',
  'txn',
  'micro',
  'check',
  'manual',
] as const;
export type SuiteName = (typeof suiteNames)[number];

export interface BenchOptions {
  readonly suite: SuiteName;
  /** The folder whose disk is measured; a temporary folder inside it is used and removed. */
  readonly dir?: string | undefined;
  readonly rounds?: number | undefined;
  /** Length of one measurement; its warm-up comes on top. */
  readonly seconds?: number | undefined;
  /** Workloads or groups of `kv`, workloads of other suites; parts of names in `micro`. */
  readonly workload?: readonly string[] | undefined;
  /** Requests in flight (`kv`), or records in flight (`wal`). */
  readonly writers?: readonly number[] | undefined;
  readonly valueBytes?: readonly number[] | undefined;
  /** Records of datasets and of the workload `fill`. */
  readonly keys?: number | undefined;
  /** Names of peers, or `all`, or `none`. */
  readonly peers?: readonly string[] | undefined;
  /** Data of `size` and `soak`, in units of 10^9 bytes of values. */
  readonly gigabytes?: number | undefined;
  /** The stores that `size` measures, in place of Themis and its peer. */
  readonly engines?: readonly string[] | undefined;
  /** How often `size` writes every record again. */
  readonly overwrites?: number | undefined;
  /** `size` loads in key order. */
  readonly sequential?: boolean | undefined;
  /** Records of `size` are random throughout. */
  readonly incompressible?: boolean | undefined;
  /** Stores of `size` and `soak` stay in `dir`; a store that is there is not loaded again. */
  readonly keep?: boolean | undefined;
  /** Length of `soak`. */
  readonly minutes?: number | undefined;
  /** Puts a second in `soak`, and as many gets. */
  readonly rate?: number | undefined;
  /** How `wal` makes a batch durable: `direct` (default), `dsync` or `fdatasync`. */
  readonly sync?: 'direct' | 'dsync' | 'fdatasync' | undefined;
  readonly seed?: number | undefined;
  /** One short round with small data: to see that all works, not to quote. */
  readonly quick?: boolean | undefined;
  /** False runs `kv` in this process; default true, a process for each measurement. */
  readonly isolate?: boolean | undefined;
  /** A report of an earlier `--json` to compare with. */
  readonly compare?: string | undefined;
  /** Receives a line now and then. */
  readonly progress?: ((line: string) => void) | undefined;
  /** Ends the run, with THEMIS_ABORTED. */
  readonly signal?: AbortSignal | undefined;
}

/** Options with every default filled in. */
export type BenchPlan = ReturnType<typeof planOf> &
  Pick<ClusterOptions, 'nodesWarmupMs'> &
  Pick<RecoverySuiteOptions, 'isKilledOnly'>;

/** Tails of windows below ten seconds leave out most garbage collection. */
const tailSeconds = 20;

/** Transactions and nodes run through much code: V8 needs seconds until it has compiled most of it. */
const longWarmupMs = 4_000;

const quickRun = { seconds: 0.3, rounds: 1 };
const usuals: Partial<Record<SuiteName, typeof quickRun>> = {
  overview: { seconds: 0.5, rounds: 3 },
  defaults: { seconds: 0.5, rounds: 3 },
  service: { seconds: 1, rounds: 3 },
  metering: { seconds: 2, rounds: 3 },
  cluster: { seconds: 1.2, rounds: 3 },
  txn: { seconds: 0.5, rounds: 1 },
  manual: { seconds: 1, rounds: 3 },
};

const quickStore = { gigabytes: 0.003, minutes: 0.05 };
const usualStore = { gigabytes: 0.1, minutes: 10 };
const manualSoak = { gigabytes: 5, minutes: 60 };

export function planOf(options: BenchOptions) {
  const quick = options.quick === true;
  const { suite, writers, valueBytes, keys, peers } = options;
  if (suite === 'manual' && (writers ?? valueBytes ?? keys ?? peers) !== undefined) {
    throw usage(
      'manual has its own --writers, --value-bytes, --keys and --peers; use kv or cluster',
    );
  }
  if (options.keep === true && options.dir === undefined) throw usage('--keep needs --dir');
  if (options.engines?.length === 0) throw usage('--engines takes at least one name');
  const long = quick ? quickStore : suite === 'manual' ? manualSoak : usualStore;
  const gigabytes = positive('gigabytes', options.gigabytes ?? long.gigabytes);
  const usual = { seconds: 3, rounds: 5, ...usuals[suite], ...(quick ? quickRun : {}) };
  const seconds = positive('seconds', options.seconds ?? usual.seconds);
  const isOverview = suite === 'overview';
  const isSlowToWarm = ['txn', 'cluster', 'metering'].includes(suite) && !quick;
  return Object.freeze({
    suite: options.suite,
    dir: options.dir ?? null,
    rounds: whole('rounds', options.rounds ?? usual.rounds),
    warmupMs: isSlowToWarm ? longWarmupMs : Math.min(1000, seconds * 300),
    durationMs: seconds * 1000,
    tailMs: (quick ? seconds : Math.max(seconds, tailSeconds)) * 1000,
    workloads: options.workload ?? [],
    writers: wholes('writers', options.writers),
    valueBytes: wholes('value-bytes', options.valueBytes),
    keys: whole('keys', options.keys ?? (quick ? 5_000 : isOverview ? 20_000 : 100_000)),
    fillKeys: whole('keys', options.keys ?? (quick ? 5_000 : 500_000)),
    /** Entries of the log that a restart of `recovery` goes through. */
    recoveryEntries: whole('keys', options.keys ?? (quick ? 2_000 : 1_000_000)),
    peers: options.peers ?? ['all'],
    /** Keys of the workload `large` in `defaults`. */
    largeKeys: whole('keys', options.keys ?? (quick ? 5_000 : 3_000_000)),
    ycsbKeys: whole('keys', options.keys ?? (quick ? 5_000 : 200_000)),
    /** Records and waiting jobs of `service`. */
    orders: whole('keys', options.keys ?? (quick ? 300 : 150_000)),
    waitingJobs: whole('keys', options.keys ?? 1_000),
    /** Records of `size` and `soak`, of 1,000 bytes each. */
    records: Math.max(1, Math.round(gigabytes * 1e6)),
    engines: options.engines ?? null,
    overwrites: whole('overwrites', options.overwrites ?? 0, 0),
    isSequential: options.sequential === true,
    isIncompressible: options.incompressible === true,
    keptIn: options.keep === true ? (options.dir ?? null) : null,
    soakMs: positive('minutes', options.minutes ?? long.minutes) * 60_000,
    soakRate: positive('rate', options.rate ?? 2_000),
    sync: options.sync ?? 'direct',
    seed: options.seed ?? 1,
    quick,
    isolate: options.isolate ?? true,
    compare: options.compare ?? null,
    progress: options.progress ?? ((_line: string): void => undefined),
    /** For measurements of this process; those of others are ended by `endIsolated`. */
    signal: (options.signal ?? new AbortController().signal) as AbortSignal,
  });
}

/** A parsed command line: options, and the output format. */
export interface BenchCommand {
  readonly options: BenchOptions;
  readonly json: boolean;
}

/** Reads `kv --rounds 5 --json ...`; THEMIS_USAGE when it cannot. */
export function parseBenchArguments(words: readonly string[]): BenchCommand {
  const { values, positionals } = readWords(words);
  const [suite, ...rest] = positionals;
  if (!isSuite(suite) || rest.length > 0) {
    throw usage(`Name one suite: ${suiteNames.join(', ')}`);
  }
  const sync = values.sync;
  if (sync !== undefined && sync !== 'direct' && sync !== 'dsync' && sync !== 'fdatasync') {
    throw usage('--sync takes direct, dsync or fdatasync');
  }
  return {
    json: values.json === true,
    options: {
      suite,
      dir: values.dir,
      rounds: numberOf('rounds', values.rounds),
      seconds: numberOf('seconds', values.seconds),
      workload: listOf(values.workload),
      writers: numbersOf('writers', values.writers),
      valueBytes: numbersOf('value-bytes', values['value-bytes']),
      keys: numberOf('keys', values.keys),
      peers: listOf(values.peers),
      gigabytes: numberOf('gigabytes', values.gigabytes),
      engines: listOf(values.engines),
      overwrites: numberOf('overwrites', values.overwrites),
      sequential: values.sequential,
      incompressible: values.incompressible,
      keep: values.keep,
      minutes: numberOf('minutes', values.minutes),
      rate: numberOf('rate', values.rate),
      sync,
      seed: numberOf('seed', values.seed),
      quick: values.quick,
      isolate: values['in-process'] === true ? false : undefined,
      compare: values.compare,
    },
  };
}

function readWords(words: readonly string[]) {
  try {
    return parseArgs({
      args: [...words],
      allowPositionals: true,
      options: {
        json: { type: 'boolean' },
        dir: { type: 'string' },
        rounds: { type: 'string' },
        seconds: { type: 'string' },
        workload: { type: 'string' },
        writers: { type: 'string' },
        'value-bytes': { type: 'string' },
        keys: { type: 'string' },
        peers: { type: 'string' },
        gigabytes: { type: 'string' },
        engines: { type: 'string' },
        overwrites: { type: 'string' },
        sequential: { type: 'boolean' },
        incompressible: { type: 'boolean' },
        keep: { type: 'boolean' },
        minutes: { type: 'string' },
        rate: { type: 'string' },
        sync: { type: 'string' },
        seed: { type: 'string' },
        quick: { type: 'boolean' },
        'in-process': { type: 'boolean' },
        compare: { type: 'string' },
      },
    });
  } catch (error) {
    throw usage(messageOf(error));
  }
}

function isSuite(word: string | undefined): word is SuiteName {
  return suiteNames.some((name) => name === word);
}

function listOf(text: string | undefined): string[] | undefined {
  return text?.split(',').filter((part) => part !== '');
}

function numbersOf(name: string, text: string | undefined): number[] | undefined {
  return listOf(text)?.map((part) => numberOf(name, part) ?? Number.NaN);
}

/** 5000000, 5_000_000, 5e6, 500k and 5m are all numbers. */
function numberOf(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const match = /^([\d_]+(?:\.\d+)?(?:e\d+)?)([km]?)$/i.exec(text);
  const factor = { k: 1e3, m: 1e6 }[(match?.[2] ?? '').toLowerCase()] ?? 1;
  const value = Number((match?.[1] ?? '').replaceAll('_', '')) * factor;
  if (match === null || !Number.isFinite(value)) throw usage(`--${name} takes a number`);
  return value;
}

function positive(name: string, value: number): number {
  if (Number.isFinite(value) && value > 0) return value;
  throw usage(`--${name} takes a number above 0, not ${value}`);
}

function whole(name: string, value: number, min = 1): number {
  if (Number.isInteger(value) && value >= min) return value;
  throw usage(`--${name} takes whole numbers from ${min}, not ${value}`);
}

function wholes(name: string, values: readonly number[] | undefined): readonly number[] | null {
  if (values === undefined) return null;
  if (values.length === 0) throw usage(`--${name} takes at least one number`);
  return values.map((value) => whole(name, value));
}

function usage(message: string): ThemisError {
  return new ThemisError('THEMIS_USAGE', message);
}
