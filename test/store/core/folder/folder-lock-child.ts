/**
 * A process that takes folders on command, one a line, and answers each with a line:
 *
 *   take KIND FOLDER     `taken` or the code of the refusal; kinds are those of takeFolder
 *   release FOLDER       `released`
 */
import { createInterface } from 'node:readline';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import type { FolderLock } from '../../../../src/store/core/folder/folder-lock.ts';
import { type HolderKind, takeFolder } from './folder-holder.ts';

const locks = new Map<string, FolderLock>();

async function answer(command: string, rest: readonly string[]): Promise<string> {
  if (command === 'take') {
    const [kind, folder] = rest as [HolderKind, string];
    locks.set(folder, await takeFolder(kind, folder));
    return 'taken';
  }
  await locks.get(rest[0] ?? '')?.release();
  return 'released';
}

for await (const line of createInterface({ input: process.stdin })) {
  const [command = '', ...rest] = line.split(' ');
  const said = await answer(command, rest).catch((error: unknown) => codeOf(error));
  process.stdout.write(`${said}\n`);
}
process.exit();
