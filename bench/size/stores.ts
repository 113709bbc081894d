/** The folders of large stores: their names, their room on the disk, and their processes. */
import fs from 'node:fs';
import path from 'node:path';
import { GiB, ThemisError } from '../../src/runtime/base/index.ts';
import { diskBytes, entryUrl, figure, IsolatedProcess, withDiskPeak } from '../harness/index.ts';
import { type EngineName, engineReplicas } from './engines.ts';
import { type RecordSet, recordBytes } from './records.ts';
import type { SizedStore, SizeStep, Written } from './run.ts';

export interface StoreOptions extends RecordSet {
  /** An existing folder; the caller removes it. */
  readonly folder: string;
  /** The folder of stores that outlast the run; null for none. */
  readonly keptIn: string | null;
  readonly progress: (line: string) => void;
}

/** Room for logs, snapshots and compactions, in units of the data. */
const roomPerByte = 4;

/** The folder is named after the contents, so a kept store is never taken for another. */
export function locateStore(options: StoreOptions, engine: EngineName): SizedStore {
  const { records, isSequential, isIncompressible } = options;
  const traits = [isSequential ? '-sequential' : '', isIncompressible ? '-incompressible' : ''];
  const name = `size-${engine}-${records}${traits.join('')}`;
  const folder = path.resolve(options.keptIn ?? options.folder, name, 'store');
  return { engine, folder, records, isSequential, isIncompressible };
}

/** Throws THEMIS_USAGE unless the stores fit: together if they are kept, else one at a time. */
export function checkRoom(options: StoreOptions, stores: readonly SizedStore[]): void {
  const needs = stores.map(({ engine, records, folder }) => {
    const bytes = records * recordBytes * engineReplicas[engine] * roomPerByte;
    return Math.max(0, bytes - diskBytes(folder));
  });
  const needed =
    GiB + (options.keptIn === null ? Math.max(...needs) : needs.reduce((a, b) => a + b, 0));
  const { bavail, bsize } = fs.statfsSync(options.folder);
  if (bavail * bsize >= needed) return;
  const amounts = `${figure(needed / 1e9)} GB of disk, and ${figure((bavail * bsize) / 1e9)} GB`;
  const remedy = 'lower --gigabytes, or choose another disk with --dir';
  throw new ThemisError('THEMIS_USAGE', `This run needs ${amounts} are free; ${remedy}`);
}

export function isLoaded(store: SizedStore): boolean {
  return fs.existsSync(loadedMark(store));
}

/** Replaces the remains of a load that was interrupted. */
export async function loadStore(store: SizedStore, progress: (line: string) => void) {
  removeStore(store);
  fs.mkdirSync(store.folder, { recursive: true });
  const written = await writeStore(store, { firstVersion: 0, passes: 1 }, progress);
  fs.writeFileSync(loadedMark(store), '');
  return written;
}

export function writeStore(
  store: SizedStore,
  versions: { readonly firstVersion: number; readonly passes: number },
  progress: (line: string) => void,
) {
  const step = { kind: 'write', store, ...versions } as const;
  return withDiskPeak(store.folder, startProcess(store, progress).ask<Written>(step, true));
}

export function removeStore(store: SizedStore): void {
  fs.rmSync(path.dirname(store.folder), { recursive: true, force: true });
}

export function startProcess(store: SizedStore, progress: (line: string) => void) {
  const entry = entryUrl('../size/child.ts');
  return new IsolatedProcess<SizeStep>({ entry, progress, name: `size of ${store.engine}` });
}

function loadedMark(store: SizedStore): string {
  return path.join(path.dirname(store.folder), 'loaded');
}
