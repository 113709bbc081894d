/** The disk space of a folder whose files may change meanwhile. */
import fs from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { codeOf } from '../../src/runtime/base/index.ts';

const blockBytes = 512;
const pauseMinMs = 100;
/** Keeps the sampling of thousands of files to 2 % of a core. */
const pausePerSample = 50;

/** Allocated bytes. A file with several hard links counts once. */
export function diskBytes(folder: string): number {
  const bytesByInode = new Map<number, number>();
  const pending = [folder];
  for (let parent = pending.pop(); parent !== undefined; parent = pending.pop()) {
    for (const name of namesIn(parent)) {
      const file = path.join(parent, name);
      const stat = fs.lstatSync(file, { throwIfNoEntry: false });
      if (stat === undefined) continue;
      bytesByInode.set(stat.ino, stat.blocks * blockBytes);
      if (stat.isDirectory()) pending.push(file);
    }
  }
  return [...bytesByInode.values()].reduce((sum, bytes) => sum + bytes, 0);
}

/** Samples `diskBytes` until `work` has ended. Samples block, so `work` runs in another process. */
export async function withDiskPeak<T>(
  folder: string,
  work: Promise<T>,
): Promise<{ result: T; endBytes: number; peakBytes: number }> {
  let peakBytes = 0;
  const sample = (): void => {
    const began = performance.now();
    peakBytes = Math.max(peakBytes, diskBytes(folder));
    timer = setTimeout(sample, Math.max(pauseMinMs, (performance.now() - began) * pausePerSample));
  };
  let timer = setTimeout(sample, pauseMinMs);
  const result = await work.finally(() => clearTimeout(timer));
  const endBytes = diskBytes(folder);
  return { result, endBytes, peakBytes: Math.max(peakBytes, endBytes) };
}

function namesIn(folder: string): string[] {
  try {
    return fs.readdirSync(folder);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  }
}
