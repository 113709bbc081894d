/**
 * Counts, with strace, the file calls and bytes of an open, a get, a step of the audit and a
 * snapshot in stores of many tiny tables. As a program, it prints them for these numbers of tables:
 *
 *   node test/crash/table-costs.ts 600 6000
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { open } from '../../src/index.ts';
import { KiB, MiB } from '../../src/runtime/base/index.ts';
import { tablesOf } from '../fixtures/table-damage.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import {
  type TableSizes,
  tinyTablesFlag,
  useRealTables,
  useTinyTables,
} from '../fixtures/tiny-tables.ts';
import { load } from './large-state.ts';

/** A tiny table ends with its first block, which takes three records of 2 kB. */
const recordsPerTable = 3;
const child = fileURLToPath(new URL('./table-costs-child.ts', import.meta.url));

export interface Cost {
  /** Calls that name a file of the store, and among them those that name a table. */
  calls: number;
  tableCalls: number;
  /** Bytes read from tables, from MANIFESTs, from other files, and of directory listings. */
  tableBytes: number;
  manifestBytes: number;
  otherBytes: number;
  listedBytes: number;
}

export type Operation = 'open' | 'get' | 'audit plan' | 'audit step' | 'snapshot';

/** Three levels, whatever the size: a smaller memtable would take many more compactions. */
function sizesFor(tables: number): TableSizes {
  return { writeBufferBytes: Math.max(64 * KiB, tables * 100), fileBytes: 4 * KiB };
}

/** A closed store with about this many tables, and a linked snapshot of them. */
export async function manyTables(tables: number): Promise<string> {
  const folder = join(temporaryFolder(), 'store');
  useTinyTables(sizesFor(tables));
  try {
    const db = await open(folder, { segmentBytes: 4 * MiB, snapshotLogBytes: 1024 * MiB });
    // Twice, since sorted input alone keeps its long tables.
    await load(db, 0, tables * recordsPerTable);
    await load(db, 0, tables * recordsPerTable);
    // This takes a step for each table, and each step lists the folder.
    await db.compactRange('', '~');
    await db.takeSnapshot();
    await db.close();
  } finally {
    useRealTables();
  }
  return folder;
}

/** The mean cost of each operation. */
export function costsIn(folder: string, tables: number): Record<Operation, Cost> {
  const trace = join(temporaryFolder(), 'trace');
  const strace = [
    '-f',
    '--seccomp-bpf',
    '-y',
    '-s',
    '0',
    '-e',
    'trace=%file,%desc',
    '-e',
    'status=!unfinished',
  ];
  // With the real sizes, the child would join the tables.
  const flag = tinyTablesFlag(sizesFor(tables));
  const program = [process.execPath, flag, child, folder, String(tables * recordsPerTable)];
  execFileSync('strace', [...strace, '-o', trace, ...program]);
  const costs: Record<string, Cost> = {};
  let [cost, share] = [none(), 0];
  for (const line of readFileSync(trace, 'latin1').split('\n')) {
    const [, operation, times] = /"\/mark\/([a-z ]+)\/(\d+)"/.exec(line) ?? [];
    if (operation !== undefined) {
      [cost, share] = [none(), 1 / Number(times)];
      if (operation !== 'other') costs[operation] = cost;
    }
    if (!line.includes(folder)) continue;
    const result = share * Number(/= (\d+)$/.exec(line)?.[1] ?? 0);
    cost.calls += share;
    if (line.includes('.ldb')) cost.tableCalls += share;
    if (/^\d+ +p?read/.test(line)) cost[bytesKindOf(line)] += result;
    if (/^\d+ +getdents/.test(line)) cost.listedBytes += result;
  }
  return costs as Record<Operation, Cost>;
}

function bytesKindOf(line: string): keyof Cost {
  if (line.includes('.ldb')) return 'tableBytes';
  return line.includes('/MANIFEST-') ? 'manifestBytes' : 'otherBytes';
}

function none(): Cost {
  return {
    calls: 0,
    tableCalls: 0,
    tableBytes: 0,
    manifestBytes: 0,
    otherBytes: 0,
    listedBytes: 0,
  };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const tables of process.argv.slice(2).map(Number)) {
    const folder = await manyTables(tables);
    console.log(`${tablesOf(join(folder, 'state')).length} tables`);
    const rounded = (_: string, one: unknown) => (typeof one === 'number' ? +one.toFixed(1) : one);
    console.table(JSON.parse(JSON.stringify(costsIn(folder, tables), rounded)));
    rmSync(folder, { recursive: true });
  }
}
