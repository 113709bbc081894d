/**
 * The options of every method of a database, a sublevel and a transaction: those that it takes,
 * and those that it refuses. `OptionsCheck.check` applies a row. Code that copies or tests the
 * options of a write takes their names from here.
 */
import { type CallRow, OptionsCheck, type ValueRule } from './call-options.ts';

function wholeNumber(min: number, max = Number.MAX_SAFE_INTEGER): ValueRule {
  return {
    accepts: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
    wanted: `a whole number from ${min}${max < Number.MAX_SAFE_INTEGER ? ` to ${max}` : ''}`,
  };
}

/** The string 'false' would count as true. */
const flags: readonly unknown[] = [true, false, 1, 0, 'true', null];
const flag: ValueRule = { accepts: (value) => flags.includes(value), wanted: 'true or false' };

/** Longest delay of a Node.js timer, in milliseconds. */
const timerMsMax = 2 ** 31 - 1;

/**
 * The code that reads these options checks their values, because gRPC and the command line share
 * it: expiries, conditions, leases, encodings, signals, and the queries of reports.
 */
function named(...names: string[]): CallRow['takes'] {
  return Object.fromEntries(names.map((name) => [name, null]));
}

function refusing(advice: string, ...names: string[]): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, advice]));
}

const ofKeys = named('keyEncoding', 'valueEncoding', 'signal', 'sublevel');
const lifetime = ['ttlMs', 'expiresMs'] as const;
const conditions = ['ifAbsent', 'ifVersion'] as const;

/** The options of one operation of a write. The two of a pair exclude each other. */
export const optionPairs = [lifetime, conditions] as const;
export const operationOptions = optionPairs.flat();
export type OperationOption = (typeof operationOptions)[number];
export type DelOption = Exclude<OperationOption, (typeof lifetime)[number]>;

const bounds = named('prefix', 'gte', 'gt', 'lt', 'lte');

const ofReads = {
  ...ofKeys,
  snapshot: null,
  // `tx` routes its reads with this option.
  transaction: {
    accepts: (value) => typeof Reflect.get(Object(value), 'iterate') === 'function',
    wanted: 'no such option, and call the method of tx',
  },
} satisfies CallRow['takes'];

const ofWrites = { ...ofKeys, ...named(...operationOptions, 'lease') };

/** The options of a write, besides its encodings. */
export const writeOptions = Object.keys(ofWrites).filter((name) => !name.endsWith('Encoding'));

/** Inherited options do not count, and without one of these a call would do more. */
const narrowing = [...Object.keys(bounds), 'limit', ...conditions, 'lease'];

const ofRanges = {
  ...ofReads,
  ...bounds,
  reverse: flag,
  keys: flag,
  values: flag,
  largeValues: flag,
  expiries: flag,
  limit: {
    accepts: (value) => {
      const isCount = Number.isInteger(value) && Number(value) >= -1;
      return isCount || value === null || value === Number.POSITIVE_INFINITY;
    },
    wanted: 'a whole number from 0',
  },
} satisfies CallRow['takes'];

const ofTransactions = {
  ...named('protocol', 'isolation', 'lease', 'signal'),
  timeoutMs: wholeNumber(1, timerMsMax),
  attemptsMax: wholeNumber(1, timerMsMax),
};

const noSnapshot = refusing('get, getStream and iterators of a database do', 'snapshot');
const noConditions = refusing('put, del and batch do', ...conditions, 'lease');

const read = {
  takes: ofReads,
  example: "{ valueEncoding: 'json' }",
  // classic-level's option.
  passes: ['fillCache'],
  ignoresIndex: true,
} satisfies CallRow;

/** classic-level's options of iterators, and the older name that Level's test suite passes. */
const besideRanges = ['highWaterMarkBytes', 'highWaterMark', 'fillCache'];

const scan = {
  takes: ofRanges,
  example: "{ prefix: 'user:', limit: 10 }",
  passes: besideRanges,
} satisfies CallRow;

const write = {
  takes: ofWrites,
  example: '{ ttlMs: 60_000 }',
  // `sync` is classic-level's. The others are fields of an operation, also of one from `write`.
  passes: ['sync', 'type', 'key', 'value', 'encodedKey', 'encodedValue'],
} satisfies CallRow;

const clear = {
  takes: ofRanges,
  example: "{ prefix: 'cache:' }",
  // abstract-level's test suite hands `custom` to a listener. Other names may be meant as filters.
  passes: ['sync', 'custom', ...besideRanges],
  refuses: { ...noConditions, key: 'clear deletes a whole range, so use del or batch' },
  isStrict: true,
} satisfies CallRow;

/** `approximateSize` and `compactRange`. */
const space = {
  takes: { ...ofKeys, ...bounds },
  example: "{ prefix: 'user:' }",
  refuses: { ...noSnapshot, ...refusing('give bounds or a prefix', 'limit') },
} satisfies CallRow;

const history: ValueRule = { accepts: (value) => value === 'drop', wanted: "'drop'" };

function plain(...names: string[]): CallRow {
  return { takes: named(...names, 'signal'), example: `{ ${names[0] ?? 'signal'}: … }` };
}

/** The fields of one operation of `commit`. No hook gets further ones. */
function inCommit(example: string, ...names: string[]): CallRow {
  return {
    takes: named('type', 'key', 'sublevel', 'keyEncoding', ...names),
    example,
    refuses: refusing('give it to commit, after the operations', 'lease', 'signal'),
    isStrict: true,
  };
}

const rows = {
  read,
  /** Reads of the newest value: `getEntry`, and the reads of a transaction. */
  newest: { ...read, refuses: noSnapshot },
  scan,
  /** Scans of a transaction. */
  newestScan: { ...scan, refuses: noSnapshot },
  space,
  compact: { ...space, takes: { ...space.takes, history } },
  watch: {
    takes: { since: null, ordered: flag, values: flag, ...ofKeys, ...bounds },
    example: "{ prefix: 'user:' }",
    refuses: { snapshot: 'give it as since', limit: 'leave the loop with break' },
  },
  getStream: {
    takes: { ...ofKeys, snapshot: null, start: wholeNumber(0), end: wholeNumber(0) },
    example: '{ start: 0, end: 1024 }',
    isStrict: true,
  },
  write,
  del: { ...write, example: '{ ifVersion: 7 }' },
  update: { ...write, takes: { ...ofWrites, ...ofTransactions }, refuses: noSnapshot },
  increment: {
    ...write,
    takes: { ...ofKeys, ...named(...lifetime, 'lease') },
    refuses: {
      ...noSnapshot,
      ...refusing('update does', ...conditions),
      ...refusing('give a signal', 'timeoutMs'),
      ...refusing('transaction does', 'attemptsMax', 'protocol', 'isolation'),
    },
  },
  commit: {
    takes: named('lease', 'signal'),
    example: '{ signal }',
    refuses: {
      ...refusing('give it to each operation', ...operationOptions),
      ...refusing('give it to each operation', 'sublevel', 'keyEncoding', 'valueEncoding'),
      ...refusing('give a signal', 'timeoutMs'),
    },
    isStrict: true,
  },
  commitPut: inCommit("{ type: 'put', key, value }", 'value', 'valueEncoding', ...operationOptions),
  commitDel: inCommit("{ type: 'del', key }", ...conditions),
  commitCheck: inCommit("{ type: 'check', key, ifVersion }", ...conditions, 'ifPresent'),
  commitIncrement: inCommit(
    "{ type: 'increment', key, by, max }",
    ...['by', 'min', 'max', 'valueEncoding', ...lifetime],
  ),
  putStream: { ...write, takes: { ...ofWrites, bytesMax: null } },
  clear,
  /** `clear` of a transaction. */
  newestClear: { ...clear, refuses: { ...noSnapshot, ...clear.refuses } },
  transaction: {
    takes: ofTransactions,
    example: '{ timeoutMs: 30_000 }',
    refuses: {
      ...noSnapshot,
      ...refusing('give it to the calls of tx', ...operationOptions),
      ...refusing('give it to the calls of tx', 'sublevel', 'keyEncoding', 'valueEncoding'),
      ...refusing('give it to the calls of tx', 'prefix'),
    },
    isStrict: true,
  },
  sublevel: {
    takes: named('keyEncoding', 'valueEncoding', 'separator', 'ttlMs'),
    // Level's test suite passes these.
    passes: ['passive', 'userland'],
    refuses: {
      prefix: 'give it to each call with a range, or nest a sublevel',
      ...refusing('give it to each write', 'expiresMs', ...conditions, 'lease'),
    },
    example: "{ valueEncoding: 'json' }",
    ignoresIndex: true,
  },
  lease: { ...plain('ttlMs', 'waitMs', 'holder'), isStrict: true },
  saga: {
    ...plain('id'),
    refuses: { lease: 'a saga may outlast it, so give it to the transactions of steps' },
  },
  backup: plain('onProgress', 'onLost', 'bytesPerSecond'),
  repair: { takes: { ...ofKeys, ...named('key', 'onProgress') }, example: "{ key: 'video' }" },
  scrub: plain('onProgress'),
  addDevice: {
    takes: {
      signal: null,
      spare: { accepts: (value) => typeof value === 'boolean', wanted: 'true or false' },
    },
    example: '{ spare: true }',
  },
  events: plain('limit', 'sinceMs', 'level'),
  slo: plain('windowSeconds'),
  usage: plain('seconds'),
  capacity: plain('readsPerSecond', 'writesPerSecond', 'dataBytes'),
  sagaList: { ...plain('sublevels'), ignoresIndex: true },
  transactionList: { ...plain('allowEmpty'), ignoresIndex: true },
  /** Methods that take only a signal. */
  other: { ...plain(), ignoresIndex: true },
} satisfies Record<string, CallRow>;

export const callOptions = Object.fromEntries(
  Object.entries(rows).map(([call, row]) => [call, new OptionsCheck(row, narrowing)]),
) as Readonly<Record<keyof typeof rows, OptionsCheck>>;
