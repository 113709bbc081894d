/** The call with which the meter of a disk tests its reads. */
import { randomInt } from 'node:crypto';
import { open, readdir } from 'node:fs/promises';
import { limits } from '../../config/index.ts';
import { withHandle } from './background-files-node.ts';

/** Reads a random block of a random table or volume in the folder, as a random get would. */
export async function readSample(folder: string): Promise<void> {
  // Closing any descriptor of a lock file would release its lock.
  const names = (await readdir(folder)).filter((name) => /\.(ldb|volume)$/.test(name));
  if (names.length === 0) return;
  await withHandle(open(`${folder}/${names[randomInt(names.length)]}`), async (file) => {
    const position = randomInt(Math.max(1, (await file.stat()).size));
    await file.read(new Uint8Array(limits.blockBytes), { position });
  });
}
