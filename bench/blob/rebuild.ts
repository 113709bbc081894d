/**
 * Measures the rebuild of a lost device on an idle store: one of six devices is replaced by an
 * empty folder. Either all are on one disk, which reads four bytes, writes one and reads it back
 * for each byte rebuilt; or only the new one is on the disk and the others are in memory, standing
 * in for separate disks. The baseline writes as many bytes sequentially to one file.
 */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { open, type Themis } from '../../src/index.ts';
import { MiB } from '../../src/runtime/base/index.ts';
import { createRandomSource } from '../harness/index.ts';
import { makeMemoryFolder } from './memory-folder.ts';

export interface RebuildRun {
  readonly folder: string;
  readonly valueBytes: number;
  readonly values: number;
  /** The surviving devices are in memory. */
  readonly isInMemory: boolean;
  readonly seed: number;
}

/** Data fragments of a value under 4 + 2: one of them, or as much parity, is on the device. */
export const dataFragments = 4;
const devices = 6;
const putsAtOnce = 16;
const pollMs = 20;

/**
 * Calls `measured` with the timed part: from the replacement until a survey finds nothing missing.
 * Rebuilds one device beforehand, so that threads are started and their code is warm.
 */
export async function rebuildDevice(
  run: RebuildRun,
  measured: (work: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const folder = run.isInMemory ? makeMemoryFolder() : run.folder;
  try {
    const paths = Array.from({ length: devices }, (_, i) => path.join(folder, `device-${i}`));
    const db = await open(run.folder, { devices: paths });
    try {
      await fill(db, run);
      await replace(db, 1, path.join(folder, 'first'));
      await measured(() => replace(db, 0, path.join(run.folder, 'second')));
    } finally {
      await db.close();
    }
  } finally {
    if (folder !== run.folder) fs.rmSync(folder, { recursive: true });
  }
}

async function fill(db: Themis, { valueBytes, values, seed }: RebuildRun): Promise<void> {
  const value = randomBytes(valueBytes, seed);
  let next = 0;
  const put = async (): Promise<void> => {
    for (let number = next++; number < values; number = next++) {
      const own = Buffer.from(value);
      own.writeUInt32LE(number, 0);
      await db.put<string, Buffer>(`${number}`, own, { valueEncoding: 'buffer' });
    }
  };
  await Promise.all(Array.from({ length: putsAtOnce }, put));
}

async function replace(db: Themis, device: number, empty: string): Promise<void> {
  fs.mkdirSync(empty);
  await db.replaceDevice(device, empty);
  while ((await db.health()).devices.some(({ state }) => state !== 'healthy')) await wait(pollMs);
}

/** Writes one device's share of the values to a file, and syncs it. */
export async function writeInOrder(
  { folder, valueBytes, values, seed }: RebuildRun,
  measured: (work: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const piece = randomBytes(MiB, seed);
  const file = await fs.promises.open(path.join(folder, 'file'), 'w');
  try {
    await measured(async () => {
      const bytes = (valueBytes * values) / dataFragments;
      for (let at = 0; at < bytes; at += piece.length) await file.write(piece);
      await file.sync();
    });
  } finally {
    await file.close();
  }
}

function randomBytes(length: number, seed: number): Buffer {
  const random = createRandomSource(seed, 'rebuild');
  const bytes = Buffer.alloc(length);
  for (let at = 0; at + 4 <= length; at += 4) bytes.writeUInt32LE(random.u32(), at);
  return bytes;
}
