/** The ways in which processes take a folder. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import {
  acquireFolderLock,
  type FolderLock,
} from '../../../../src/store/core/folder/folder-lock.ts';

/** With the addon, without it, and as Themis 0.1.0a did: by LevelDB's lock alone. */
export const holderKinds = ['addon', 'portable', 'level'] as const;
export type HolderKind = (typeof holderKinds)[number];

export async function takeFolder(kind: HolderKind, folder: string): Promise<FolderLock> {
  if (kind !== 'level') return acquireFolderLock(folder, kind === 'addon' ? undefined : kind);
  const level = new ClassicLevel(join(folder, 'lock'));
  try {
    await level.open();
  } catch (error) {
    throw error instanceof Error ? error.cause : error;
  }
  return { release: () => level.close() };
}

/** Opens and closes every file, as a backup does. */
export function readAllFiles(folder: string): void {
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isDirectory()) readFileSync(join(entry.parentPath, entry.name));
  }
}
