/** Runs programs with Node.js for Windows under Wine, and with this checkout's addon for Windows. */
import { execFile, execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../runner/execute.ts';

const native = join(repository, 'native');
export const wine = join(native, 'windows', 'wine.mjs');
const addon = join(repository, 'prebuilds', 'win32-x64', 'themis.node');

/** Builds the addon unless it is newer than its sources. */
export function buildWindowsAddon(): void {
  const changedMs = (path: string) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const sources = readdirSync(native, { recursive: true, encoding: 'utf8' }).filter((name) => {
    return /\.(cc|h|patch|txt)$/.test(name) && !name.startsWith('test/');
  });
  if (sources.every((name) => changedMs(join(native, name)) < changedMs(addon))) return;
  execFileSync(process.execPath, [join(native, 'prebuild.mjs'), 'win32-x64'], { stdio: 'inherit' });
}

export interface Outcome {
  readonly code: number | null;
  readonly output: string;
}

/** A program that hangs ends before its part does, so that the test can name it. */
const runLimits = { maxBuffer: 2 ** 26, timeout: 180_000 };

export function runOnLinux(...words: readonly string[]): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, words, runLimits, (_, stdout, stderr) => {
      resolve({ code: child.exitCode, output: stdout + stderr });
    });
  });
}

export function runUnderWine(...words: readonly string[]): Promise<Outcome> {
  return runOnLinux(wine, ...words);
}
