/**
 * Small disks with real file systems, for tests that run as root.
 *
 * The images lie in memory, in a mount namespace that a process of its own keeps. Mounts, loop
 * devices and images end with that process, and it ends when this one does.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { MiB, must } from '../../src/runtime/base/index.ts';

/** `bytes` is the smallest size for a store that fills it, with the default options of mkfs. */
const kinds = {
  ext4: { bytes: 128 * MiB, package: 'e2fsprogs', options: ',errors=continue' },
  xfs: { bytes: 300 * MiB, package: 'xfsprogs', options: '' },
  btrfs: { bytes: 256 * MiB, package: 'btrfs-progs', options: '' },
} as const;

export type FileSystemKind = keyof typeof kinds;

export const fileSystemKinds = Object.keys(kinds) as readonly FileSystemKind[];

const copyAttemptsMax = 100;

/** Names what this machine lacks for such disks; null when it has everything. */
export function missingFor(kind: FileSystemKind): string | null {
  if (process.getuid?.() !== 0) return 'root';
  try {
    accessSync('/dev/loop-control', constants.W_OK);
  } catch {
    return 'loop devices';
  }
  if (spawnSync(`mkfs.${kind}`, ['-V']).error !== undefined) return kinds[kind].package;
  if (spawnSync('unshare', ['--mount', 'true']).status !== 0) return 'the right to mount';
  return spawnSync('modprobe', ['--quiet', kind]).status === 0 || isKnown(kind) ? null : kind;
}

function isKnown(kind: FileSystemKind): boolean {
  return readFileSync('/proc/filesystems', 'utf8').includes(`\t${kind}\n`);
}

export interface MountedDisk {
  readonly path: string;
  /** Copies the image at one instant. No process may write to the disk meanwhile. */
  copyTo(image: string): Promise<void>;
  /** No process may use the disk any more. */
  unmount(): Promise<void>;
}

export class Disks {
  readonly #kind: FileSystemKind;
  readonly #folder: string;
  readonly #keeper: ChildProcess;

  private constructor(kind: FileSystemKind, folder: string, keeper: ChildProcess) {
    this.#kind = kind;
    this.#folder = folder;
    this.#keeper = keeper;
  }

  static async create(kind: FileSystemKind): Promise<Disks> {
    const folder = mkdtempSync(join(tmpdir(), 'themis-disks-'));
    // `cat` ends when its input does, also when this process is killed.
    const script = 'mount -t tmpfs -o size=1500m,nosuid,nodev none "$0" && echo ready && exec cat';
    const words = ['--mount', '--propagation', 'private', 'sh', '-c', script, folder];
    const keeper = spawn('unshare', words, { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(must(keeper.stdout, 'it is a pipe'), 'data');
    return new Disks(kind, folder, keeper);
  }

  /** The command that runs a program where the disks are mounted. It dies with this process. */
  inside(words: readonly string[]): readonly string[] {
    const namespace = `--mount=/proc/${this.#keeper.pid}/ns/mnt`;
    return ['setpriv', '--pdeathsig', 'KILL', 'nsenter', namespace, ...words];
  }

  /** Makes an image with an empty file system, which may need more than the given size. */
  async format(image: string, bytesMin: number): Promise<void> {
    const path = join(this.#folder, image);
    const bytes = Math.max(bytesMin, kinds[this.#kind].bytes);
    await this.#run(['truncate', '--size', String(bytes), path]);
    await this.#run([`mkfs.${this.#kind}`, '-q', path]);
  }

  /** Mounts an image, which replays the journal. Only one is mounted at a time. */
  async mount(image: string): Promise<MountedDisk> {
    const path = join(this.#folder, 'mounted');
    const source = join(this.#folder, image);
    await this.#run(['mkdir', '-p', path]);
    const device = await this.#run(['losetup', '--find', '--show', source]);
    try {
      // Deleted files take no memory.
      const options = `nosuid,nodev,discard${kinds[this.#kind].options}`;
      await this.#run(['mount', '-t', this.#kind, '-o', options, device, path]);
    } finally {
      // Takes effect when nothing is mounted from it any more.
      await this.#run(['losetup', '--detach', device]);
    }
    return {
      path,
      copyTo: (target) => this.#copy(source, device, join(this.#folder, target)),
      unmount: async () => {
        await this.#run(['umount', path]);
      },
    };
  }

  async rename(image: string, to: string): Promise<void> {
    await this.#run(['mv', join(this.#folder, image), join(this.#folder, to)]);
  }

  async close(): Promise<void> {
    const ended = once(this.#keeper, 'exit');
    this.#keeper.stdin?.end();
    await ended;
    rmSync(this.#folder, { recursive: true });
  }

  /** Linux writes back at any time: a copy counts when the device did nothing during it. */
  async #copy(source: string, device: string, target: string): Promise<void> {
    const counters = (): string => readFileSync(`/sys/block/${basename(device)}/stat`, 'utf8');
    for (let attempt = 0; attempt < copyAttemptsMax; attempt++) {
      const before = counters();
      await this.#run(['cp', '--sparse=always', source, target]);
      if (before === counters() && isIdle(before)) return;
      await setTimeout(10);
    }
    throw new RangeError(`${device} was never idle`);
  }

  /** Runs a program to its end; returns its output. */
  async #run(words: readonly string[]): Promise<string> {
    const [program = '', ...rest] = this.inside(words);
    const child = spawn(program, rest, { stdio: ['ignore', 'pipe', 'pipe'] });
    let [output, errors] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    const [code] = await once(child, 'close');
    if (code !== 0) throw new RangeError(`${words.join(' ')}: ${errors.trim()}`);
    return output.trim();
  }
}

/** Field 9 of Documentation/block/stat.rst: requests in flight. */
function isIdle(counters: string): boolean {
  return counters.trim().split(/\s+/)[8] === '0';
}
