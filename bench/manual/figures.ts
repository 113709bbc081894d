/** The rows of the manual's tables, and the measurement that each one shows. */
import { ThemisError } from '../../src/runtime/base/index.js';
import type { Row, Sample } from '../harness/index.js';
import type { SectionName } from './sections.js';

interface Quantity {
  readonly unit: string;
  readonly of: (sample: Sample) => number;
}

const rate: Quantity = { unit: '/s', of: ({ perSecond }) => perSecond };
const p50: Quantity = { unit: ' ms', of: ({ p50Us }) => p50Us / 1000 };
const p99: Quantity = { unit: ' ms', of: ({ p99Us }) => p99Us / 1000 };
const cpu: Quantity = { unit: ' µs', of: ({ cpuUsPerOperation }) => cpuUsPerOperation };
const coreShare: Quantity = { unit: ' %', of: ({ cpuUsPerOperation }) => cpuUsPerOperation / 1e4 };
const memory: Quantity = { unit: ' MiB', of: ({ rssMiB }) => rssMiB };

export interface Figure {
  readonly title: string;
  readonly section: SectionName;
  readonly quantity: Quantity;
  readonly workload: string;
  /** Null takes the workload's only one. */
  readonly inFlight: number | null;
  /** Where the table's columns do not name it. */
  readonly contestant?: string;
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

export const embedded: Table = {
  name: 'embedded',
  columns: {
    Themis: ['themis'],
    lmdb: ['lmdb', 'lmdb-blocking'],
    'SQLite, tuned': ['better-sqlite3-tuned'],
    SQLite: ['better-sqlite3', 'better-sqlite3-group'],
  },
  peers: ['lmdb', 'SQLite, tuned', 'SQLite'],
  figures: [
    ...of(
      'reads',
      ['`get`, one at a time', rate, 'readrandom', 1],
      ['`get`, 64 in flight', rate, 'readrandom', 64],
      ['`getSync`', rate, 'getsync'],
      ['scans of 100', rate, 'seekrandom'],
    ),
    ...of(
      'transfers',
      ['transfers, one at a time', rate, 'transfer', 1],
      ['transfers, 64 in flight', rate, 'transfer', 64],
    ),
    ...of(
      'writes',
      ['durable puts, one writer', rate, 'fillsync', 1],
      ['p99 of one writer', p99, 'fillsync', 1],
      ['durable puts, 64 writers', rate, 'fillsync', 64],
      ['durable puts, 256 writers', rate, 'fillsync', 256],
    ),
  ],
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
    ...of(
      'restarts',
      ['restart of three replicas after 1,000,000 puts', p50, 'cluster', 'killed'],
      ['restart with a full metadata shard', p50, 'metadata', 'killed'],
      ['restart with 100,000 open transactions', p50, 'transactions', 'killed'],
    ),
  ],
};

export const tables = [embedded, nodes, alone];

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
      for (const [column, contestants] of Object.entries(columns)) {
        const [best] = rows
          .filter((row) => shows(figure, contestants, row))
          .map((row) => cellOf(figure, row))
          .sort(([a], [b]) => byMerit(figure, a, b));
        if (best !== undefined && Number.isFinite(best[0])) line[column] = best;
        else if (column === 'Themis' || peers.includes(column)) {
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
  return row.contestant === figure.contestant || contestants.includes(row.contestant);
}

function cellOf(figure: Figure, { result, spread }: Row): Cell {
  const value = Number(figure.quantity.of(result).toPrecision(3));
  return [value, isRate(figure) ? Math.round(spread * 50) : 0];
}
