/** File systems of a few hundred megabytes, mounted for one test. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MiB } from '../../src/runtime/base/index.ts';

/** `quota` is a part of a larger btrfs: statfs shows the space of the whole. */
export type DiskKind = 'tmpfs' | 'btrfs' | 'quota';

/** How much larger the disk is than a quota on it. */
const wholeOfQuota = 4;

/** Runs `use` with the folder where the disk is mounted; false where that is not possible. */
export async function withSmallDisk(
  kind: DiskKind,
  mebibytes: number,
  use: (mount: string) => Promise<void>,
): Promise<boolean> {
  if (process.platform !== 'linux') return false;
  const place = mkdtempSync(join(tmpdir(), 'themis-disk-'));
  const mount = mkdtempSync(join(tmpdir(), 'themis-full-'));
  const isMounted = mountAt(kind, mebibytes, place, mount);
  try {
    if (isMounted) await use(kind === 'quota' ? join(mount, limitedName) : mount);
  } finally {
    if (isMounted) spawnSync('umount', ['-l', mount]);
    rmSync(mount, { recursive: true });
    rmSync(place, { recursive: true });
  }
  return isMounted;
}

const limitedName = 'limited';

function mountAt(kind: DiskKind, mebibytes: number, place: string, mount: string): boolean {
  const succeeds = (command: string, ...args: string[]) => spawnSync(command, args).status === 0;
  if (kind === 'tmpfs')
    return succeeds('mount', '-t', kind, '-o', `size=${mebibytes}m`, kind, mount);
  const image = join(place, 'image');
  writeFileSync(image, '');
  truncateSync(image, mebibytes * MiB * (kind === 'quota' ? wholeOfQuota : 1));
  // btrfs frees what was deleted when it commits, by default after 30 seconds.
  const options = ['-o', 'loop,commit=1'];
  if (!succeeds('mkfs.btrfs', image) || !succeeds('mount', ...options, image, mount)) return false;
  if (kind === 'btrfs') return true;
  const limited = join(mount, limitedName);
  const isLimited =
    succeeds('btrfs', 'quota', 'enable', mount) &&
    succeeds('btrfs', 'subvolume', 'create', limited) &&
    succeeds('btrfs', 'qgroup', 'limit', `${mebibytes}M`, limited);
  if (!isLimited) spawnSync('umount', ['-l', mount]);
  return isLimited;
}
