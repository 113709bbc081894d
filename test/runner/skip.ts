/** Tests that cannot run on every machine. The runner names each skipped test with its need. */
import { test } from 'uvu';

export type Register = (title: string, run: () => Promise<void> | void) => void;

/** For a test that finds out what it lacks only as it runs. counts.ts reads the line. */
export function skip(title: string, need: string): void {
  console.log(`skip: ${title}: needs ${need}`);
}

/** Returns `test` if the need is met. */
export function testIf(isMet: boolean, need: string): Register {
  return (title, run) => {
    test(title, isMet ? run : () => skip(title, need));
  };
}

export const testLinux = testIf(process.platform === 'linux', 'Linux');
export const testUnix = testIf(process.platform !== 'win32', 'Unix');
