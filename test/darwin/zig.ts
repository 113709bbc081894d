/** Runs zig as the compiler for macOS. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { test } from 'uvu';
import { repository } from '../runner/execute.ts';

export const native = join(repository, 'native');

/** Imports a script of `native/`, which has no types. */
export function importNative(path: string) {
  return import(pathToFileURL(join(native, path)).href);
}

const { findZig, macosTarget, zigAdvice } = await importNative('darwin/zig.mjs');
const zig: string | undefined = findZig();

export type Machine = 'aarch64' | 'x86_64';

/** Rejects with the compiler's messages. */
export async function compileForMacos(
  language: 'cc' | 'c++',
  machine: Machine,
  words: readonly string[],
): Promise<void> {
  await promisify(execFile)(zig ?? 'zig', [language, '-target', macosTarget(machine), ...words]);
}

export function testWithZig(title: string, run: () => Promise<void>): void {
  test(title, () => (zig ? run() : console.log(`skip: ${title}: needs ${zigAdvice}`)));
}
