/**
 * Power cuts while a store is backed up and restored, on real file systems. The store loses nothing
 * acknowledged; each copy is whole or not there; the next call makes it.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { MiB } from '../../src/runtime/base/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { Disks, type FileSystemKind } from '../drives/disk.ts';
import { cutPower, type DiskJob, runOnImage } from '../drives/disk-process.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type SweepResult, Tally } from './engine-sweeps.ts';

const program = fileURLToPath(new URL('../fixtures/backup-child.ts', import.meta.url));

export interface BackupJob {
  /** Where the disk is mounted. */
  readonly root: string;
  readonly acknowledgements: string;
  /** Writes before the power cut that is checked. Null: the process writes. */
  readonly acknowledged: string | null;
}

/** Number of the last batch that was written, backed up and restored. */
export interface Copied {
  readonly written: number;
  readonly backedUp: number;
  readonly restored: number;
}

export function copiedBefore(acknowledged: string): Copied {
  const last = { written: 0, backedUp: 0, restored: 0 };
  for (const [, what, n] of acknowledged.matchAll(/(\w+) (\d+)\n/g)) {
    last[what as keyof Copied] = Number(n);
  }
  return last;
}

export interface BackupCutsSize {
  readonly fileSystem: FileSystemKind;
  readonly seed: number;
  readonly cuts: number;
  /** One of so many steps is cut at: a backup and a restore have some dozens. Default: 12. */
  readonly stepsPerCut?: number;
  readonly progress?: (states: number) => void;
}

const diskBytes = 300 * MiB;
const cutMsMax = 2000;

export async function cutBackups(size: BackupCutsSize): Promise<SweepResult> {
  const { fileSystem, seed, cuts, stepsPerCut = 12 } = size;
  const folder = temporaryFolder();
  const acknowledgements = join(folder, 'acknowledgements');
  const random = seededRandom(seed).stream('backup cuts');
  const tally = new Tally(size);
  const disks = await Disks.create(fileSystem);
  const job = (acknowledged: string | null): DiskJob<BackupJob> => ({
    disks,
    program,
    jobAt: (root) => ({ root, acknowledgements, acknowledged }),
  });
  try {
    await disks.format('disk', diskBytes);
    const { acknowledged } = await cutPower<BackupJob, object>(job(null), {
      cuts,
      nextMs: () => random.below(cutMsMax),
      skips: () => random.below(stepsPerCut) !== 0,
      acknowledgements,
    });
    for (const [n, text] of acknowledged.entries()) {
      const answer = await runOnImage<BackupJob, object>(job(text), `cut-${n}`);
      if ('failure' in answer) {
        const where = `backups on ${fileSystem}, seed ${seed}, cut ${n}`;
        throw new RangeError(`${where} (${text.trim().split('\n').at(-1)}): ${answer.failure}`);
      }
      const { written, backedUp, restored } = copiedBefore(text);
      const during = backedUp < written ? 'backup' : restored < backedUp ? 'restore' : 'write';
      tally.count(`cut during a ${during} on ${fileSystem}: whole`);
    }
  } finally {
    await disks.close();
    rmSync(folder, { recursive: true });
  }
  return tally.result();
}
