/**
 * Time of a durable 4 KiB write in each mode of the log.
 *
 *   direct     O_DIRECT | O_DSYNC, past the page cache
 *   dsync      O_DSYNC
 *   fdatasync  a write, then fdatasync
 *
 * The file is written full of zeros and synced first, as the log's segments are, so that no sync
 * pays for allocation. It lies in the folder asked for and is removed again.
 */
import { join } from 'node:path';
import { KiB, messageOf } from '../../../runtime/base/index.ts';
import {
  alignedBytes,
  type FileHandle,
  setImmediate,
  writeSmallFile,
} from '../../../runtime/io/index.ts';
import type { CliContext } from '../common/command.ts';
import { throwIfAborted } from '../common/with-store.ts';
import { LatencyRecorder } from '../text/latency.ts';

const modes = { direct: 'direct', dsync: 'dsync', fdatasync: 'none' } as const;
export type MeasuredMode = keyof typeof modes;

export type SyncCost = { readonly mode: MeasuredMode } & (
  | { readonly p50Ms: number; readonly p99Ms: number }
  | { readonly problem: string }
);

const blockBytes = 4 * KiB;
const writes = 100;
/** Time limit of one mode, for very slow disks. */
const modeMsMax = 5000;

export async function measureSyncs(context: CliContext, folder: string): Promise<SyncCost[]> {
  const { fileSystem } = context.environment;
  const path = join(folder, `doctor-${process.pid}.tmp`);
  const costs: SyncCost[] = [];
  try {
    writeSmallFile(fileSystem, path, new Uint8Array(writes * blockBytes));
    for (const mode of ['direct', 'dsync', 'fdatasync'] as const) {
      costs.push(await costOf(context, path, mode));
    }
  } catch (error) {
    throwIfAborted(context.signal);
    costs.push({ mode: 'fdatasync', problem: messageOf(error) });
  } finally {
    if (fileSystem.stat(path) !== null) fileSystem.unlink(path);
  }
  return costs;
}

async function costOf(context: CliContext, path: string, mode: MeasuredMode): Promise<SyncCost> {
  let file: FileHandle;
  try {
    file = context.environment.fileSystem.open(path, { access: 'read-write', sync: modes[mode] });
  } catch (error) {
    return { mode, problem: messageOf(error) };
  }
  try {
    const { p50Ms, p99Ms } = await measure(context, file, mode);
    return { mode, p50Ms, p99Ms };
  } finally {
    file.close();
  }
}

async function measure(context: CliContext, file: FileHandle, mode: MeasuredMode) {
  const { clock } = context.environment;
  const latency = new LatencyRecorder();
  const block = alignedBytes(blockBytes).fill(0x5a);
  const until = clock.monotonicMs() + modeMsMax;
  for (let i = 0; i < writes && clock.monotonicMs() < until; i++) {
    const beganAt = clock.monotonicMs();
    file.write(block, 0, blockBytes, i * blockBytes);
    if (mode === 'fdatasync') file.sync();
    latency.record(clock.monotonicMs() - beganAt);
    // Ctrl-C is noticed between two writes.
    await new Promise<void>((resolve) => setImmediate(resolve));
    throwIfAborted(context.signal);
  }
  return latency.summary();
}
