/** Opens small stores of Themis or classic-level, and measures their footprint. */
import fs from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { diskBytes } from '../harness/index.ts';

export const engines = ['themis', 'classic-level'] as const;
export type Engine = (typeof engines)[number];

export interface CostRun {
  readonly engine: Engine;
  /** An empty folder. */
  readonly folder: string;
  /**
   * `create`: a new folder for each store; `reopen`: the same one again; `keep`: all stay open.
   * Each store is given one record.
   */
  readonly kind: 'create' | 'reopen' | 'keep';
  readonly stores: number;
}

/** All but `processCpuMs` leaves out the first store, which loads code and starts threads. */
export interface Cost {
  /** Milliseconds from the open to the end of the close, or of the put where stores stay open. */
  readonly wallMs: readonly number[];
  readonly cpuMs: number;
  /** Of the whole process, with its start. */
  readonly processCpuMs: number;
  readonly rssMiB: number;
  /** Null where the system does not report it. */
  readonly threads: number | null;
  /** Processor time in one second while the stores that are open do nothing. */
  readonly idleCpuMs: number;
  readonly diskBytes: number;
}

/** Garbage collection and compactions after the last write have ended by then. */
const settleMs = 2_000;

export async function runCost({ engine, folder, kind, stores }: CostRun): Promise<Cost> {
  const isKept = kind === 'keep';
  const kept: { close(): Promise<void> }[] = [];
  const wallMs: number[] = [];
  let [cpuMs, rssMiB, threads] = [processorMs(), residentMiB(), threadsOf()];
  for (let i = 0; i <= stores; i++) {
    const began = performance.now();
    const store = await openStore(engine, path.join(folder, kind === 'reopen' ? 'x' : `${i}`));
    await store.put('key', 'value');
    if (isKept) kept.push(store);
    else await store.close();
    if (i > 0) wallMs.push(performance.now() - began);
    else [cpuMs, rssMiB, threads] = [processorMs(), residentMiB(), threadsOf()];
  }
  const after = { cpuMs: processorMs() - cpuMs, rssMiB: residentMiB() - rssMiB };
  const added = threads === null ? null : (threadsOf() ?? 0) - threads;
  const idleCpuMs = isKept ? await idleProcessorMs() : 0;
  for (const store of kept) await store.close();
  const disk = diskBytes(path.join(folder, kind === 'reopen' ? 'x' : '0'));
  return {
    wallMs,
    ...after,
    threads: added,
    idleCpuMs,
    diskBytes: disk,
    processCpuMs: processorMs(),
  };
}

/** Loads the code of this engine alone. */
async function openStore(engine: Engine, folder: string) {
  if (engine === 'themis') return (await import('../../src/index.ts')).open(folder);
  const { ClassicLevel } = await import('classic-level');
  const level = new ClassicLevel(folder);
  await level.open();
  return level;
}

async function idleProcessorMs(): Promise<number> {
  await setTimeout(settleMs);
  const before = processorMs();
  await setTimeout(1_000);
  return processorMs() - before;
}

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function residentMiB(): number {
  return process.memoryUsage().rss / 2 ** 20;
}

function threadsOf(): number | null {
  return fs.existsSync('/proc/self/task') ? fs.readdirSync('/proc/self/task').length : null;
}
