/** The rows of the manual's tables, and the measurement that each one shows. */
import { KiB, ThemisError } from '../../src/runtime/base/index.ts';
import type { Row } from '../harness/index.ts';
import type { SectionName } from './sections.ts';

interface Quantity {
  readonly unit: string;
  readonly of: (row: Row) => number;
}

const rate: Quantity = { unit: '/s', of: ({ result }) => result.perSecond };
const p50: Quantity = { unit: ' ms', of: ({ result }) => result.p50Us / 1000 };
const p99: Quantity = { unit: ' ms', of: ({ result }) => result.p99Us / 1000 };
const slowest: Quantity = { unit: ' ms', of: ({ result }) => result.maxUs / 1000 };
const cpu: Quantity = { unit: ' µs', of: ({ result }) => result.cpuUsPerOperation };
const coreShare: Quantity = { unit: ' %', of: ({ result }) => result.cpuUsPerOperation / 1e4 };
const memory: Quantity = { unit: ' MiB', of: ({ result }) => result.rssMiB };

/** An amount or a parameter of a row. */
function named(name: string, unit: string, factor = 1): Quantity {
  return {
    unit,
    of: (row) => factor * (row.amounts?.[name] ?? row.parameters[name] ?? Number.NaN),
  };
}

export interface Figure {
  readonly title: string;
  readonly section: SectionName;
  readonly quantity: Quantity;
  readonly workload: string;
  /** Null takes the workload's only one. */
  readonly inFlight: number | null;
  /** Takes the place of the first column's contestants. */
  readonly contestant?: string;
  /** A peer's column that stays empty, since the peer does not take part. */
  readonly without?: string;
  /** Chooses among the rows of a workload that has several shapes. */
  readonly parameters?: Readonly<Record<string, number>>;
}

export interface Table {
  readonly name: string;
  /** Titles, each with the contestants whose best figure it shows. The first is the subject. */
  readonly columns: Readonly<Record<string, readonly string[]>>;
  /** The columns of other products. */
  readonly peers: readonly string[];
  readonly figures: readonly Figure[];
}

type Line = readonly [string, Quantity, workload: string, inFlight?: number | string];

/** The last item of a line is the number in flight, or the contestant. */
function of(section: SectionName, ...lines: readonly Line[]): Figure[] {
  return lines.map(([title, quantity, workload, which = null]) => {
    const chosen =
      typeof which === 'string' ? { inFlight: null, contestant: which } : { inFlight: which };
    return { title, section, quantity, workload, ...chosen };
  });
}

const stores = {
  columns: {
    Themis: ['themis'],
    lmdb: ['lmdb', 'lmdb-blocking'],
    'SQLite, tuned': ['better-sqlite3-tuned'],
    SQLite: ['better-sqlite3', 'better-sqlite3-group'],
    'rocksdb-js': ['rocksdb-js'],
    'classic-level': ['classic-level', 'classic-level-group'],
  },
  peers: ['lmdb', 'SQLite, tuned', 'SQLite', 'rocksdb-js', 'classic-level'],
};

export const cached: Table = {
  name: 'cached',
  ...stores,
  figures: of(
    'reads',
    ['`get`, one at a time', rate, 'strings/get', 1],
    ['`get`, 64 in flight', rate, 'strings/get', 64],
    ['`getSync`', rate, 'strings/getsync'],
    ['scans of 100', rate, 'strings/scan-100'],
    ['scans of 100, `for await`', rate, 'strings/iterate-100'],
    ['scans of 10', rate, 'strings/scan-10'],
    ['JSON: `get`, one at a time', rate, 'json/get'],
    ['JSON: `getSync`', rate, 'json/getsync'],
    ['JSON: scans of 100', rate, 'json/scan-100'],
  ),
};

export const large: Table = {
  name: 'large',
  ...stores,
  figures: of(
    'large',
    ['`get`, one at a time', rate, 'large/get', 1],
    ['`get`, 64 in flight', rate, 'large/get', 64],
    ['`getSync`', rate, 'large/getsync'],
    ['scans of 100', rate, 'large/scan-100'],
    ['scans of 10', rate, 'large/scan-10'],
  ),
};

export const queries: Table = {
  name: 'queries',
  columns: { Themis: ['themis'], SQLite: ['better-sqlite3'] },
  peers: ['SQLite'],
  figures: of(
    'queries',
    ['page of 20 by an index', rate, 'queries/page'],
    ['latest 5 of a customer', rate, 'queries/latest'],
    ['count of 15,000', rate, 'queries/count'],
    ['save of a record', rate, 'queries/save'],
  ),
};

export const writes: Table = {
  name: 'writes',
  ...stores,
  figures: [
    ...of(
      'writes',
      ['puts, one writer', rate, 'writes/put', 1],
      ['p99 of one writer', p99, 'writes/put', 1],
    ),
    ...of('writes', ['puts, one writer, `inlineCommit`', rate, 'writes/put', 1]).map((figure) => {
      return { ...figure, contestant: 'themis-inline' };
    }),
    ...of('writes', ['puts, 64 writers', rate, 'writes/put', 64]),
    ...of(
      'transfers',
      ['transfers, one at a time', rate, 'transfers/transfer', 1],
      ['transfers, 64 in flight', rate, 'transfers/transfer', 64],
    ).map((figure) => ({ ...figure, without: 'classic-level' })),
  ],
};

export const metering: Table = {
  name: 'metering',
  columns: {
    Themis: ['themis'],
    'SQLite, with a batcher': ['better-sqlite3-group'],
    SQLite: ['better-sqlite3'],
  },
  peers: ['SQLite, with a batcher', 'SQLite'],
  figures: of(
    'metering',
    ['one process', rate, 'metering/plain'],
    ['four processes on one folder', rate, 'metering/shared'],
    ['three nodes with four shards', rate, 'metering/nodes'],
  ),
};

export const ycsb: Table = {
  name: 'ycsb',
  ...stores,
  figures: of(
    'ycsb',
    ['A: 50 % reads, 50 % updates', rate, 'ycsb/a'],
    ['B: 95 % reads, 5 % updates', rate, 'ycsb/b'],
    ['C: reads only', rate, 'ycsb/c'],
    ['D: 95 % recent reads, 5 % inserts', rate, 'ycsb/d'],
    ['E: 95 % short scans, 5 % inserts', rate, 'ycsb/e'],
    ['F: reads and read-modify-writes', rate, 'ycsb/f'],
  ).map((figure) => ({ ...figure, without: 'SQLite' })),
};

const disk = named('diskPerByte', '× the data');
const rested = named('restPerByte', '× the data');
const peakDisk = named('peakPerByte', '× the data');
const written = named('writtenPerByte', '× the data');
const opening = named('openMs', ' ms');
const loadLines: readonly Line[] = [
  ['open after a close', opening, 'load'],
  ['read by that open', named('openMB', ' MB'), 'load'],
  ['open after a kill', named('killedOpenMs', ' ms'), 'load'],
  ['read by the open after a kill', named('killedOpenMB', ' MB'), 'load'],
  ['disk', disk, 'load'],
  ['disk, open and at rest', rested, 'load'],
  ['load: peak of the disk', peakDisk, 'load'],
  ['load: records', rate, 'load'],
  ['load: slowest batch', slowest, 'load'],
  ['load: bytes written', written, 'load'],
  ['close after the load', named('closeMs', ' ms'), 'load'],
];

function sizeTable(section: 'size1' | 'size10', ...more: readonly Line[]): Table {
  return {
    name: section,
    columns: {
      Themis: ['themis'],
      'Themis, one node': ['themis-node'],
      'Themis, three replicas': ['themis-replicas'],
      'classic-level': ['classic-level'],
    },
    peers: ['classic-level'],
    figures: of(section, ...loadLines, ...more),
  };
}

/** By the size of their data. */
export const sizes = {
  '1 GB': sizeTable(
    'size1',
    ['overwritten twice: open after a close', opening, 'overwrite'],
    ['overwritten twice: disk', disk, 'overwrite'],
    ['overwrites: peak of the disk', peakDisk, 'overwrite'],
    ['overwrites: bytes written', written, 'overwrite'],
  ),
  '10 GB': sizeTable('size10'),
};

const soak: Table = {
  name: 'soak',
  columns: { 'First third': ['first third'], 'Last third': ['last third'] },
  peers: [],
  figures: of(
    'soak',
    ['length', named('minutes', ' minutes', 1 / 3), 'soak'],
    ['data', named('records', ' GB', 1e-6), 'soak'],
    ['puts, and as many gets', named('rate', '/s'), 'soak'],
    ['resident memory', named('rssMiB', ' MiB'), 'soak'],
    ['disk', named('diskMB', ' GB', 1e-3), 'soak'],
    ['p99 of puts', named('putP99Ms', ' ms'), 'soak'],
    ['p99 of gets', named('getP99Ms', ' ms'), 'soak'],
    ['longest lag of the watch', named('watchLagMs', ' ms'), 'soak'],
  ),
};

export const nodes: Table = {
  name: 'nodes',
  columns: { Themis: ['themis client'], 'Themis, unary gRPC': ['themis'], etcd: ['etcd'] },
  peers: ['etcd'],
  figures: [
    ...of(
      'calls',
      ['puts, 64 in flight', rate, 'put', 64],
      ['puts, 256 in flight', rate, 'put', 256],
      ['gets, 64 in flight', rate, 'get', 64],
      ['gets, 256 in flight', rate, 'get', 256],
      ['processor time of a put, 256 in flight', cpu, 'put', 256],
    ),
    ...of(
      'accounts',
      ['transfers, one at a time', rate, 'transfer', 1],
      ['transfers, 64 in flight', rate, 'transfer', 64],
      ['scans of 20', rate, 'scan'],
      ['16 writers beside scanners', rate, 'mixed'],
      ['4 scanners beside writers', rate, 'scanners'],
    ),
  ],
};

const loneCalls: readonly (readonly [title: string, call: string, without?: string])[] = [
  ['get', 'get'],
  ['put', 'put'],
  ['put if absent', 'absent'],
  ['increment', 'increment', 'etcd'],
  ['transfer', 'transfer'],
  ['scan of 20', 'scan', 'Valkey'],
];

function loneTable(name: string, linesOf: (title: string, call: string) => Line[]): Table {
  return {
    name,
    columns: {
      Themis: ['themis client'],
      PostgreSQL: ['PostgreSQL'],
      Valkey: ['Valkey'],
      etcd: ['etcd'],
    },
    peers: ['PostgreSQL', 'Valkey', 'etcd'],
    figures: loneCalls.flatMap(([title, call, without = '']) => {
      return of('lone', ...linesOf(title, call)).map((figure) => ({ ...figure, without }));
    }),
  };
}

const lone = loneTable('lone', (title, call) => [
  [`${title}: median`, p50, `lone/${call}`],
  [`${title}: p99`, p99, `lone/${call}`],
]);
const first = loneTable('first', (title, call) => [
  [`${title}: first 1,000`, p50, `first/${call}`],
]);

export const steady: Table = {
  name: 'steady',
  columns: { Themis: ['themis client'], etcd: ['etcd'] },
  peers: ['etcd'],
  figures: of(
    'steady',
    ['median', p50, 'steady'],
    ['p99', p99, 'steady'],
    ['processor time of a put', cpu, 'steady'],
  ),
};

const coders = ['gfni512', 'gfni256', 'avx512', 'avx2', 'ssse3', 'neon', 'scalar'];

export const coding: Table = {
  name: 'coding',
  columns: { Themis: coders.map((coder) => `themis ${coder}`), 'ISA-L': ['ISA-L'] },
  peers: ['ISA-L'],
  figures: of(
    'coding',
    ['encoding, from memory', rate, 'encode cold'],
    ['encoding, in cache', rate, 'encode warm'],
    ['decoding, from memory', rate, 'decode cold'],
    ['decoding, in cache', rate, 'decode warm'],
  ).map((figure) => ({ ...figure, parameters: { data: 4, parity: 2, shard: 64 * KiB } })),
};

const alone: Table = {
  name: 'alone',
  columns: { Themis: [] },
  peers: [],
  figures: [
    ...of(
      'tls',
      ['one node, 10,000 puts a second: median', p50, 'secure-one', 'themis client'],
      ['one node, 10,000 puts a second: p99', p99, 'secure-one', 'themis client'],
      ['three nodes, 10,000 puts a second: median', p50, 'secure', 'themis client'],
      ['three nodes, 10,000 puts a second: p99', p99, 'secure', 'themis client'],
      ['TLS handshake, one at a time: median', p50, 'secure-one', 'handshakes'],
      ['the same, resumed', p50, 'secure-one', 'resumed'],
      ['TLS handshake, 30 at once: p99', p99, 'secure', 'handshakes'],
      ['`connect()` and its first get: median', p50, 'secure-one', 'connect'],
    ),
    ...of(
      'footprint',
      ['memory of a node under overwrites: peak', memory, 'memory', 'one node'],
      ['memory of an idle node', memory, 'idle', 'three nodes'],
      ['share of a core that an idle node takes', coreShare, 'idle', 'three nodes'],
    ),
  ],
};

const restarts: Table = {
  name: 'restarts',
  columns: { Themis: [] },
  peers: [],
  figures: of(
    'restarts',
    ['restart of three replicas after 1,000,000 puts', p50, 'cluster', 'killed'],
    ['restart with a full metadata shard', p50, 'metadata', 'killed'],
    ['restart with 100,000 open transactions', p50, 'transactions', 'killed'],
  ),
};

export const tables = [
  cached,
  large,
  queries,
  writes,
  metering,
  ycsb,
  ...Object.values(sizes),
  soak,
  nodes,
  lone,
  first,
  steady,
  alone,
  restarts,
  coding,
];

/** A median, and half the range of its rounds in percent; 0 where that is not known. */
export type Cell = readonly [value: number, percent: number];
/** Cells by the title of their figure and of their column. */
export type Cells = Record<string, Record<string, Cell>>;

export function isRate({ quantity }: Figure): boolean {
  return quantity === rate;
}

/** Orders values from the best to the worst. */
export function byMerit(figure: Figure, a: number, b: number): number {
  return isRate(figure) ? b - a : a - b;
}

/** Throws THEMIS_TASK_FAILED where Themis or a peer has no figure. */
export function cellsOf(section: SectionName, rows: readonly Row[]): Cells {
  const cells: Cells = {};
  for (const { columns, peers, figures } of tables) {
    for (const figure of figures.filter((one) => one.section === section)) {
      const line: Record<string, Cell> = {};
      for (const [at, [column, usual]] of Object.entries(columns).entries()) {
        const contestants = at === 0 && figure.contestant ? [figure.contestant] : usual;
        const [best] = rows
          .filter((row) => shows(figure, contestants, row))
          .map((row) => cellOf(figure, row))
          .sort(([a], [b]) => byMerit(figure, a, b));
        if (best !== undefined && Number.isFinite(best[0])) line[column] = best;
        else if (at === 0 || (peers.includes(column) && column !== figure.without)) {
          throw new ThemisError('THEMIS_TASK_FAILED', `"${figure.title}" lacks ${column}.`);
        }
      }
      cells[figure.title] = line;
    }
  }
  return cells;
}

function shows(figure: Figure, contestants: readonly string[], row: Row): boolean {
  const { inFlight = row.parameters['writers'] } = row.parameters;
  if (row.workload !== figure.workload || (figure.inFlight ?? inFlight) !== inFlight) return false;
  const wanted = Object.entries(figure.parameters ?? {});
  return (
    wanted.every(([name, value]) => row.parameters[name] === value) &&
    contestants.includes(row.contestant)
  );
}

function cellOf(figure: Figure, row: Row): Cell {
  const value = Number(figure.quantity.of(row).toPrecision(3));
  return [value, isRate(figure) ? Math.round(row.spread * 50) : 0];
}
