/**
 * Power cuts on real file systems: a process writes to a disk of its own, images of the disk are
 * taken at some instants, and each is mounted and opened. All that was acknowledged before the
 * instant must be there, and writing must go on.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { KiB, MiB, messageOf } from '../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../src/runtime/io/index.ts';
import { Disks, type FileSystemKind, fileSystemKinds, missingFor } from '../drives/disk.ts';
import { cutPower, type DiskJob, runOnImage } from '../drives/disk-process.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { cutBackups } from './backup-cuts.ts';
import { type SweepResult, Tally } from './engine-sweeps.ts';
import {
  isWhole,
  type LedgerFound,
  type LedgerJob,
  readLines,
  type WorkerLedger,
} from './ledger.ts';

const program = fileURLToPath(new URL('../fixtures/ledger-child.ts', import.meta.url));

type Writers = Pick<
  LedgerJob,
  'options' | 'workers' | 'valueBytes' | 'window' | 'stopAt' | 'closesAfter'
>;

/** The log is truncated all the time. */
const options = { segmentBytes: 4 * MiB, snapshotLogBytes: 64 * KiB } as const;
const inLog = { workers: 64, valueBytes: 4000, window: 10 } as const;
/** A state of 10 MB, whose snapshots are links. */
const large = { workers: 32, valueBytes: 32_000, window: 10 } as const;
const largeOptions = { ...options, snapshotLogBytes: 2 * MiB } as const;
/** Logs of LevelDB. */
const logs = 'state/\\d+\\.log$';

/** Each is named after the files that it is cut at, or after its options. */
const writers = {
  logs: { options, ...inLog, stopAt: logs },
  snapshots: { options, ...inLog, stopAt: 'snapshots/' },
  links: { options: largeOptions, ...large, stopAt: 'snapshots/' },
  'replica links': { options: { ...largeOptions, replicas: 1 }, ...large, stopAt: 'snapshots/' },
  closes: { options: {}, ...large, stopAt: '^(snapshots|log)/', closesAfter: 5 },
  default: { options: {}, ...inLog, stopAt: logs },
  replicas: { options: { ...options, replicas: 3 }, ...inLog, stopAt: logs },
  devices: { options, workers: 8, valueBytes: MiB, window: 2, stopAt: 'volumes/' },
  full: {
    options,
    workers: 8,
    valueBytes: MiB,
    window: Number.MAX_SAFE_INTEGER,
    stopAt: 'full-disk',
  },
} as const satisfies Record<string, Writers>;

export type WritersName = keyof typeof writers;

export interface DriveCutsSize {
  readonly fileSystem: FileSystemKind;
  readonly writers: WritersName;
  readonly seed: number;
  /** Times that a process opens the store and writes until the power fails. */
  readonly lives: number;
  /** Images taken in each life. */
  readonly cuts: number;
  readonly progress?: (states: number) => void;
}

/** No writer but `full` fills it. */
const roomyBytes = 300 * MiB;
/** Longest times until an image is taken, when the process does not stop itself. */
const cutMsMax = 3000;
const fullDiskMsMax = 20_000;

export async function cutDrives(size: DriveCutsSize): Promise<SweepResult> {
  const name = `${size.writers} on ${size.fileSystem}`;
  const folder = temporaryFolder();
  const tally = new Tally(size);
  const disks = await Disks.create(size.fileSystem);
  const rig = new Rig(size, disks, join(folder, 'acknowledgements'));
  try {
    await disks.format('disk', size.writers === 'full' ? 0 : roomyBytes);
    for (let life = 0; life < size.lives; life++) {
      for (const [n, sure] of (await rig.live()).entries()) {
        const fault = await rig.check(`cut-${n}`, sure);
        if (fault !== null) {
          throw new RangeError(`${name}, seed ${size.seed}, life ${life}, cut ${n}: ${fault}`);
        }
        tally.count(`${name}: whole`);
      }
      // Goes on from the last cut.
      await disks.rename(`cut-${size.cuts - 1}`, 'disk');
    }
  } finally {
    await disks.close();
    rmSync(folder, { recursive: true });
  }
  return tally.result();
}

/** All file systems that this machine has, with all writers, and with backups. */
export async function sweepDrives(
  size: Pick<DriveCutsSize, 'seed' | 'lives' | 'cuts' | 'progress'>,
): Promise<SweepResult> {
  let states = 0;
  const outcomes: Record<string, number> = {};
  const faults: string[] = [];
  const sweep = async (run: () => Promise<SweepResult>): Promise<void> => {
    try {
      const result = await run();
      states += result.states;
      Object.assign(outcomes, result.outcomes);
    } catch (error) {
      faults.push(messageOf(error));
    }
  };
  for (const fileSystem of fileSystemKinds) {
    const missing = missingFor(fileSystem);
    if (missing !== null) {
      outcomes[`${fileSystem}: not tried, needs ${missing}`] = 0;
      continue;
    }
    for (const name of Object.keys(writers) as WritersName[]) {
      await sweep(() => cutDrives({ ...size, fileSystem, writers: name }));
    }
    await sweep(() => cutBackups({ ...size, fileSystem, cuts: size.lives * size.cuts }));
  }
  if (faults.length > 0) throw new RangeError(faults.join('\n  '));
  return { states, outcomes };
}

class Rig {
  readonly #writers: Writers;
  readonly #cuts: number;
  readonly #disks: Disks;
  readonly #acknowledgements: string;
  readonly #random: RandomStream;

  constructor(size: DriveCutsSize, disks: Disks, acknowledgements: string) {
    this.#writers = writers[size.writers];
    this.#cuts = size.cuts;
    this.#disks = disks;
    this.#acknowledgements = acknowledgements;
    this.#random = seededRandom(size.seed).stream('cuts');
  }

  /** Takes the images `cut-0`, `cut-1`, ...; returns the acknowledged ledgers of each. */
  async live(): Promise<readonly (readonly WorkerLedger[])[]> {
    const acknowledgements = this.#acknowledgements;
    const isFilling = this.#writers.stopAt === 'full-disk';
    const nextMs = (): number => (isFilling ? fullDiskMsMax : this.#random.below(cutMsMax));
    const { answer, acknowledged } = await cutPower<LedgerJob, LedgerFound>(
      this.#job(acknowledgements),
      { cuts: this.#cuts, nextMs, acknowledgements },
    );
    return acknowledged.map((text) => readLines(answer.workers, text));
  }

  /** Opens an image; says what is wrong with it, or null. */
  async check(image: string, sure: readonly WorkerLedger[]): Promise<string | null> {
    const answer = await runOnImage<LedgerJob, LedgerFound>(this.#job(null), image);
    if ('failure' in answer) return answer.failure;
    const { workers, verdict, findings } = answer;
    for (const [worker, before] of sure.entries()) {
      const found = workers[worker];
      if (found !== undefined && isWhole(found, before, this.#writers.window)) continue;
      const [has, had] = [JSON.stringify(found), JSON.stringify(before)];
      return `worker ${worker} has ${has} after ${had}; health is ${verdict}`;
    }
    // On a full disk nothing can be compacted. Of a device that did not answer within a second,
    // fragments are left out until the repair.
    const mayLack = verdict === 'degraded' && this.#writers.valueBytes === MiB;
    const isFine = verdict === 'healthy' || mayLack || this.#writers.stopAt === 'full-disk';
    return isFine ? null : `health is ${verdict}: ${findings.join(' ')}`;
  }

  #job(acknowledgements: string | null): DiskJob<LedgerJob> {
    const jobAt = (path: string): LedgerJob => ({
      folder: join(path, 'data'),
      ...this.#writers,
      acknowledgements,
    });
    return { disks: this.#disks, program, jobAt };
  }
}
