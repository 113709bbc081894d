/**
 * Quotas, as free space: statfs counts those of projects, but no limit of a btrfs subvolume, a user
 * or a group. Above such a limit the system refuses every write that takes space.
 */

import * as fs from 'node:fs';
import { unlessRefused } from '../system-failure.ts';
import type { Space } from './file-system.ts';

/** Calls of an open file that only the addon reaches. */
export interface QuotaCalls {
  /** `<file system>/<subvolume>` on btrfs; undefined elsewhere. */
  readonly subvolume: (descriptor: number) => string | undefined;
  /** Limit and use of each quota of this process's user and group, in turn, in bytes. */
  readonly userQuotas: (descriptor: number) => readonly number[];
}

/** The space of a file system, as far as the quotas at `path` allow it. */
export function withinQuotas(space: Space, path: string, calls: QuotaCalls): Space {
  // Refused if it cannot be read, or while all descriptors are in use.
  const descriptor = unlessRefused(() => fs.openSync(path, fs.constants.O_RDONLY));
  if (descriptor === null) return space;
  try {
    const subvolume = space.copiesOnWrite ? calls.subvolume(descriptor) : undefined;
    const quotas =
      subvolume === undefined ? calls.userQuotas(descriptor) : subvolumeQuotas(subvolume);
    let { freeBytes, totalBytes } = space;
    for (let i = 0; i < quotas.length; i += 2) {
      const [limit = 0, used = 0] = quotas.slice(i);
      freeBytes = Math.min(freeBytes, Math.max(0, limit - used));
      totalBytes = Math.min(totalBytes, limit);
    }
    return { ...space, freeBytes, totalBytes };
  } finally {
    fs.closeSync(descriptor);
  }
}

/** Reservations that btrfs counts towards a limit before its next commit. */
const reservations = ['rsv_data', 'rsv_meta_pertrans', 'rsv_meta_prealloc'] as const;

/** Limits of the subvolume's own group; those of groups above it are in no file. */
function subvolumeQuotas(subvolume: string): readonly number[] {
  const [system, id] = subvolume.split('/');
  const folder = `/sys/fs/btrfs/${system}/qgroups/0_${id}`;
  const read = (name: string): number => Number(fs.readFileSync(`${folder}/${name}`, 'latin1'));
  const quotaOf = (count: string): number[] => {
    const limit = read(`max_${count}`);
    if (limit === 0) return [];
    return [limit, reservations.reduce((sum, name) => sum + read(name), read(count))];
  };
  // Refused if quotas are off, or this system does not show them.
  return unlessRefused(() => ['referenced', 'exclusive'].flatMap(quotaOf)) ?? [];
}
